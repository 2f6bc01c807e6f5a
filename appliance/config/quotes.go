package config

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/lazy"
)

// quotedPattern matches a value in quotes, with what may surround it in the line of a file.
var quotedPattern = lazy.Regexp(`^\s*(?:"([^"]*)"|'([^']*)')(?:\s+#.*)?\s*$`)

// Unquoted returns the value of a variable or a flag without the quotes around it, which docker --env-file passes on.
// A path keeps its quotes if something is kept under that name: mail for HOLDMAIL_DATA, and otherwise a file or a
// folder that is not empty.
func Unquoted(name, value string) string {
	inner := quotedPattern().FindStringSubmatch(value)
	if inner == nil || isInUse(name, value) {
		return value
	}
	return inner[1] + inner[2]
}

// isInUse reports whether a value, taken literally, is a path that must stay.
func isInUse(name, path string) bool {
	if s, known := find(name); known && !s.isRelative(path) {
		return false
	}
	stat, err := os.Stat(path)
	switch {
	case err != nil:
		return false
	case name == "HOLDMAIL_DATA":
		return stat.IsDir() && isDataFolder(path)
	case stat.IsDir():
		files, err := os.ReadDir(path)
		return err != nil || len(files) > 0
	}
	return stat.Mode().IsRegular()
}

// isDataFolder reports whether a folder may have a database, or what a relay with Redis keeps there.
func isDataFolder(folder string) bool {
	return slices.ContainsFunc(RelayFiles(), func(f RelayFile) bool {
		_, err := os.Lstat(filepath.Join(folder, f.Name))
		return f.ByRelay && f.Needed && !errors.Is(err, fs.ErrNotExist)
	})
}

// unquotedEnviron is like parseEnviron, and applies Unquoted to the settings.
func unquotedEnviron(environ []string) map[string]string {
	env := parseEnviron(environ)
	for _, name := range Names() {
		if value, ok := env[name]; ok {
			env[name] = Unquoted(name, value)
		}
	}
	return env
}
