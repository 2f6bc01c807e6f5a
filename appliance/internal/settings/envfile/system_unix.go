//go:build unix

package envfile

import (
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

const (
	backslashEscapes = true
	whatIsExpanded   = "~/ and $HOME/"
)

// doubleQuoted returns a value in a form that this package, systemd and a shell read alike.
func doubleQuoted(value string) string {
	return `"` + strings.NewReplacer(`"`, `\"`, `\`, `\\`, "`", "\\`", "$", `\$`).Replace(value) + `"`
}

func systemName(typed string) string { return typed }

func expandVariables(path string) (string, error) { return path, nil }

// homeOf returns the home folder of the user whose own file this is, or "" for a file of the machine.
func homeOf(path string) string {
	path, err := filepath.Abs(path)
	if err != nil {
		return ""
	}
	if home := os.Getenv("HOME"); isIn(path, home) || filepath.IsAbs(home) && isIn(path, os.Getenv("XDG_CONFIG_HOME")) && !isIn(path, "/etc") {
		return home
	}
	if stat, err := os.Stat(path); err == nil {
		owner, err := user.LookupId(strconv.FormatUint(uint64(stat.Sys().(*syscall.Stat_t).Uid), 10))
		if err == nil && isIn(path, owner.HomeDir) {
			return owner.HomeDir
		}
	}
	return ""
}

// isIn reports whether a path is below a folder other than the root.
func isIn(path, folder string) bool {
	return filepath.IsAbs(folder) && strings.HasPrefix(path, filepath.Clean(folder)+"/")
}
