// Package folder packs a folder into one ZIP, and unpacks such a ZIP.
//
// The names in the ZIP are relative to the folder, whose own name and time travel beside it. The package knows nothing of
// messages, nor of who may be trusted.
package folder

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Limits of a folder. An empty folder costs a block of the reader's disk, and almost nothing in a ZIP.
const (
	MaxEntries = 20_000 // files and folders together, including the folders that a path implies
	MaxLevels  = 32     // names in one path
)

// Errors for a folder above the limits.
var (
	ErrTooMany = errors.New("it has more than 20,000 files and folders")
	ErrTooDeep = errors.New("it has more than 32 levels of folders")
)

// CheckName returns an error for a path that is not unpacked on any system. The path has slashes, and none at its end. A
// system may refuse further paths, as filepath.Localize tells.
func CheckName(path string) error {
	switch {
	case !utf8.ValidString(path):
		return fmt.Errorf("the name %q is not in UTF-8", path)
	case !fs.ValidPath(path) || path == ".":
		return fmt.Errorf("the name %q is not a path inside the folder", path)
	case strings.ContainsFunc(path, func(c rune) bool { return unicode.In(c, unicode.Cc, unicode.Bidi_Control) }):
		return fmt.Errorf("the name %q has a control character", path)
	case levelsOf(path) > MaxLevels:
		return ErrTooDeep
	}
	return nil
}

func levelsOf(path string) int { return strings.Count(path, "/") + 1 }
