package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/durable"
)

// Run runs a program. If it fails, the error contains its output.
func Run(ctx context.Context, name string, args ...string) error {
	if out, err := exec.CommandContext(ctx, name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, out)
	}
	return nil
}

// Replace replaces the text of a file, if it differs from old, and prints what it did.
func Replace(f durable.TextFile, old, text string) (changed bool, err error) {
	changed = old != text
	if changed {
		if err := f.Replace(text); err != nil {
			return false, err
		}
	}
	PrintWritten(f.Path, changed)
	return changed, nil
}

// PrintWritten says whether a command has changed a file.
func PrintWritten(path string, changed bool) {
	if changed {
		PrintDetail("wrote " + path)
	} else {
		PrintDetail("unchanged " + path)
	}
}

// AsRoot adds the advice to use root to err, if permission was denied. A container gets advice about its mounts instead.
func AsRoot(err error) error {
	if !errors.Is(err, fs.ErrPermission) {
		return err
	}
	path := ""
	if denied, ok := errors.AsType[*fs.PathError](err); ok {
		path = denied.Path
	}
	return fmt.Errorf("%w: %s", err, installed.How().Permit(path))
}

// mountAdvice returns the remedy for a text that ends with a container's error about permissions, and otherwise "".
func mountAdvice(text string, err error) string {
	denied, ok := errors.AsType[*fs.PathError](err)
	if ok && errors.Is(denied, fs.ErrPermission) && strings.HasSuffix(text, denied.Err.Error()) && installed.How() == status.Container {
		return ": " + status.Container.Permit(denied.Path)
	}
	return ""
}

// DefaultFile returns path. If path is "", it returns the file with that name in the
// user's configuration folder, such as ~/.config/holdmail.
func DefaultFile(path, name string) (string, error) {
	if path != "" {
		return path, nil
	}
	folder, err := userFolder()
	if err != nil {
		return "", fmt.Errorf("%s has no default path here, so set one: %w", name, err)
	}
	return installed.InVolume(filepath.Join(folder, "holdmail", name), filepath.Join("config", name)), nil
}

// SudoCaller returns the user who has become root with sudo, or "".
func SudoCaller() string {
	if caller := os.Getenv("SUDO_USER"); os.Geteuid() == 0 && caller != "root" {
		return caller
	}
	return ""
}

// WatchRootsFile is for a command that may create DefaultFile(path, name). Call warn when the command ends: it warns if the
// command has created root's default file because of sudo.
func WatchRootsFile(path, name string) (warn func()) {
	caller := SudoCaller()
	file, err := DefaultFile(path, name)
	if caller == "" || path != "" || err != nil || paths.IsTaken(file) {
		return func() {}
	}
	return func() {
		account, err := user.Lookup(caller)
		isCallers := err == nil && strings.HasPrefix(file, filepath.Clean(account.HomeDir)+"/") // sudo may keep HOME
		if paths.IsTaken(file) && !isCallers {
			Warn("because of sudo, this has created %s for root; the commands of %s do not use that file, so repeat this without sudo unless you meant root",
				file, terminal.Text(caller))
		}
	}
}
