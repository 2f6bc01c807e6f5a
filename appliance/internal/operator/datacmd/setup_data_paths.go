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
	real := paths.Resolve(folder)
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
	real := paths.Resolve(folder)
	if rest, ok := paths.Below(installed.RealStateFolder(), folder); ok && real != filepath.Join(paths.Resolve(installed.RealStateFolder()), rest) {
		return "", fmt.Errorf("%s leads through a link in the relay's own folder: name the real folder", folder)
	}
	if stat, err := os.Lstat(real); err == nil && !stat.IsDir() {
		return "", fmt.Errorf("%s is not a folder", folder)
	}
	return real, nil
}

// sameFolder reports whether two paths lead to one folder, which may be missing.
func sameFolder(a, b string) bool { return paths.Same(a, b) || paths.Resolve(a) == paths.Resolve(b) }

// IsServiceData reports whether the service can write to a folder without a drop-in.
func IsServiceData(folder string) bool {
	_, ok := paths.Below(installed.RealStateFolder(), folder)
	return ok
}
