package envfile

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
)

var (
	homePattern     = lazy.Regexp(`^(~|\$HOME|\$\{HOME\})(/|$)`)
	variablePattern = lazy.Regexp(`^[~$%]`)
)

// BeginsWithHome reports whether a path begins with ~ or $HOME.
func BeginsWithHome(path string) bool { return homePattern().MatchString(path) }

// BeginsWithVariable reports whether a shell or a unit would replace the start of a path.
func BeginsWithVariable(path string) bool { return variablePattern().MatchString(path) }

// Path returns the value of an entry that is a path, with the home folder for ~ or $HOME at its start. That is the home
// folder in which the file is, whoever reads it. The error says why another file cannot use them. On Windows it also replaces
// each %NAME%.
func (f File) Path(e Entry) (string, error) {
	path, err := Expand(e.Value, f.home)
	if err != nil {
		return e.Value, fmt.Errorf("%s: %s %w", f.Place(e.Line), e.Name, err)
	}
	return path, nil
}

// StartFolder returns the folder in which systemd starts the service of this file.
func (f File) StartFolder() string { return cmp.Or(f.home, "/") }

// Expand is like File.Path, for any path and home folder.
func Expand(path, home string) (string, error) {
	path, err := expandVariables(path)
	if err != nil {
		return "", err
	}
	switch start := homePattern().FindString(filepath.ToSlash(path)); {
	case start != "" && home != "":
		return filepath.Join(home, path[len(start):]), nil
	case start != "":
		return "", fmt.Errorf("begins with %s, but a system service has no home folder: write the full path", strings.TrimSuffix(start, "/"))
	case BeginsWithVariable(path):
		return "", fmt.Errorf("is %q, but only %s are expanded: write the full path", spelling.WithoutPassword(path), whatIsExpanded)
	}
	return path, nil
}
