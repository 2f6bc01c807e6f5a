package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
)

// IsPath reports whether the value of the setting with the given variable may be the path of a file or a folder.
func IsPath(name string) bool {
	s, _ := find(name)
	return s.isPath()
}

func (s setting) isPath() bool { return s.holds.has(anyPath | absolutePath) }

// IsRelative reports whether the value of a setting is a path that depends on the current folder.
func IsRelative(name, value string) bool {
	s, _ := find(name)
	return s.isRelative(value)
}

func (s setting) isRelative(value string) bool {
	return s.holds.has(anyPath) && value != "" && !filepath.IsAbs(value) && !envfile.BeginsWithVariable(value)
}

var commentPattern = lazy.Regexp(`\s#`)

// environmentPath returns the path that a flag or a variable means, and a warning if it is probably a mistake. A ~ stays
// if an earlier version has made a folder of that name.
func (s setting) environmentPath(text, home string) (path, warning string) {
	if filepath.IsAbs(home) && home != "/" && envfile.BeginsWithHome(text) { // other paths may be on a disk that hangs
		if _, err := os.Lstat(text); err != nil {
			text, _ = envfile.Expand(text, home)
		}
	}
	shown := text
	if s.holds.has(password | secret) {
		shown = s.shown(text)
	}
	switch {
	case quotedPattern().MatchString(text):
		warning = fmt.Sprintf("%s is %q: the quotes are part of the path, because files are kept under that name in the working folder; "+
			"to use the path inside the quotes, stop the relay and move the files there", s, shown)
	case strings.Trim(text, `"'`) != text:
		warning = fmt.Sprintf("%s is %q: the quote is part of the path", s, shown)
	case commentPattern().MatchString(text):
		warning = fmt.Sprintf("%s is %q: the # and everything after it are part of the path, not a comment", s, shown)
	case envfile.BeginsWithVariable(text):
		warning = fmt.Sprintf("%s is %q: its %s is part of the name, and is not expanded", s, shown, text[:1])
	case text != strings.TrimSpace(text):
		warning = fmt.Sprintf("%s is %q: the white space around it is part of the path", s, shown)
	}
	return text, warning
}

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
	return slices.ContainsFunc(relayfile.All(), func(f relayfile.File) bool {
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
