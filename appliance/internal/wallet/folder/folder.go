// Package folder packs a folder into one ZIP, and unpacks such a ZIP.
//
// The names in the ZIP are relative to the folder, whose own name and time travel beside it. The package knows nothing of
// messages, nor of who may be trusted.
package folder

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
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

// CheckName returns an error for a path that is not unpacked on any system. The path has slashes, and none at its end.
func CheckName(path string) error {
	switch path = UnpackedName(path); {
	case !fs.ValidPath(path) || path == ".":
		return fmt.Errorf("the name %q is not a path inside the folder", path)
	case levelsOf(path) > MaxLevels:
		return ErrTooDeep
	}
	return nil
}

// UnpackedName returns a path with _ for each control character and direction mark, and for what is not UTF-8.
func UnpackedName(path string) string {
	return strings.Map(func(c rune) rune {
		if unicode.In(c, unicode.Cc, unicode.Bidi_Control) {
			return '_'
		}
		return c
	}, strings.ToValidUTF8(path, "_"))
}

// isRefusedOnWindows reports whether Windows takes a name in a path for anything but an ordinary file of that name.
func isRefusedOnWindows(path string) bool {
	return slices.ContainsFunc(strings.Split(path, "/"), func(name string) bool {
		return paths.IsWindowsDevice(name) || strings.TrimRight(name, ". ") != name || strings.ContainsAny(name, `<>:"\|?*`)
	})
}

func levelsOf(path string) int { return strings.Count(path, "/") + 1 }
