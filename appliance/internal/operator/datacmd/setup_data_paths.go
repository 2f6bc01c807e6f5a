package datacmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/relay/server/permissions"
)

// checkFolderName returns an error if the relay's user must not own the folder, or if a unit file cannot name it.
func checkFolderName(folder string) error {
	real := withoutLinks(folder)
	switch {
	case !filepath.IsAbs(folder):
		return errors.New("the folder must be an absolute path")
	case !utf8.ValidString(real) || strings.ContainsFunc(real, unicode.IsControl) || strings.ContainsAny(real, `\"'`):
		return fmt.Errorf("systemd cannot mount %q: choose a path without quotes, backslashes and control characters", real)
	case permissions.IsSharedFolder(real):
		return fmt.Errorf("the relay needs a folder of its own, such as %s", filepath.Join(folder, "holdmail"))
	}
	return nil
}

// realFolder returns the path of a data folder without links. It follows none that the relay's user may have made.
func realFolder(folder string) (string, error) {
	folder = filepath.Join("/", folder) // systemd starts the service there
	real := withoutLinks(folder)
	if rest, ok := restBelow(folder, installed.PrivateFolder()); ok && real != filepath.Join(withoutLinks(installed.PrivateFolder()), rest) {
		return "", fmt.Errorf("%s leads through a link in the relay's own folder: name the real folder", folder)
	}
	if stat, err := os.Lstat(real); err == nil && !stat.IsDir() {
		return "", fmt.Errorf("%s is not a folder", folder)
	}
	return real, nil
}

// followStateLink replaces the service's state folder in a path by the private folder, if the link between them is broken.
// The link is broken from the removal of the old folder until the next start.
func followStateLink(path string) string {
	path, state := filepath.Clean(path), installed.StateFolder()
	if _, inside := paths.CutFolder(state, path); (inside || path == state) && !paths.Exists(state) {
		return installed.PrivateFolder() + strings.TrimPrefix(path, state)
	}
	return path
}

// withoutLinks is paths.Resolve for a path in the service's settings.
func withoutLinks(path string) string { return paths.Resolve(followStateLink(path)) }

// restBelow is paths.Below for paths in the service's settings.
func restBelow(path, folder string) (rest string, ok bool) {
	return paths.Below(followStateLink(folder), followStateLink(path))
}

// sameFolder reports whether two paths lead to one folder, which may be missing.
func sameFolder(a, b string) bool { return paths.Same(a, b) || withoutLinks(a) == withoutLinks(b) }

// IsServiceData reports whether the service can write to a folder without a drop-in.
func IsServiceData(folder string) bool {
	_, ok := restBelow(folder, installed.PrivateFolder())
	return ok
}
