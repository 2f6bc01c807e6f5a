package envfile

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/windows/registry"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

const (
	backslashEscapes = false // it parts the folders of a path
	whatIsExpanded   = `~\ and %NAME%`
)

// doubleQuoted puts a double quote into single ones, because nothing escapes it.
func doubleQuoted(value string) string { return `"` + strings.ReplaceAll(value, `"`, `"'"'"`) + `"` }

// systemName returns a name in capitals, because Windows ignores its case.
func systemName(typed string) string { return strings.ToUpper(typed) }

var percentPattern = lazy.Regexp(`%[A-Za-z_][\w()]*%`)

// expandVariables replaces each %NAME% in a path. Windows leaves one that is not set, which would name another folder.
func expandVariables(path string) (string, error) {
	path, err := registry.ExpandString(path)
	if unset := percentPattern().FindString(path); unset != "" {
		return "", fmt.Errorf("has %s, which the environment does not set: write the full path", unset)
	}
	return path, err
}

// homeOf returns the home folder of this user, because Windows has no files of the machine.
func homeOf(string) string {
	home, _ := os.UserHomeDir() // "" after an error
	return home
}
