package home

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/appliance/status"
)

var (
	// schemeStart matches the start of a URL, also a mistyped one. A single letter is a drive of Windows.
	schemeStart = lazy.Regexp(`^(?i)([a-z][a-z0-9+.-]+://|https?(:|//))`)
	// portStart matches a port without a host.
	portStart = lazy.Regexp(`^:?\d+([/?]|$)`)
	// hostStart matches a host with a port, and the hosts that need none to be recognised.
	hostStart = lazy.Regexp(`^(?i)([^/@\s]+@)?(\w[\w.-]*:\d+|(localhost|\d+(\.\d+){3}|\[[^\]]+\])(:\d+)?)([/?]|$)`)
)

var errArguments = errors.New("want a value without spaces, or the path of a file that exists: a program gets no arguments, so put them into a script")

// FullTarget returns a target from the command line in the form of the hooks file, which means the same in every folder.
// A URL, and exec: with a full path, stay as they are, and the caller checks them. Any other program must exist.
func FullTarget(typed string) (string, error) {
	path, isCommand := target.Command(typed)
	switch {
	case path == "":
		return "", errors.New("want a value such as ./deploy, 3000 or http://127.0.0.1:3000/hook")
	case isCommand && filepath.IsAbs(path):
		if _, err := findFile(path); errors.Is(err, errArguments) {
			return "", err
		}
		return typed, nil
	case isCommand:
		return fullCommand(path, true)
	case schemeStart().MatchString(typed):
		return typed, nil
	case portStart().MatchString(typed):
		return fullURL(typed, "127.0.0.1:"+strings.TrimPrefix(typed, ":"))
	case hostStart().MatchString(typed):
		return fullURL(typed, typed)
	}
	return fullCommand(path, false)
}

// fullURL returns the URL for an address without a scheme. It chooses plain HTTP only for the home network.
func fullURL(typed, address string) (string, error) {
	full := "http://" + address
	u, err := url.Parse(full)
	if err != nil {
		return "", errors.New("want an address such as localhost:3000/hook") // the error of Parse may quote a password
	}
	if port, _ := strconv.Atoi(u.Port()); u.Port() != "" && (port < 1 || port > 65535) {
		return "", errors.New("want a port from 1 to 65535")
	}
	if file, err := os.Stat(typed); err == nil && !file.IsDir() {
		return "", fmt.Errorf("%s is an address, and also a file in this folder: write %s or .%c%[1]s", typed, full, filepath.Separator)
	}
	if !status.KindOf(full).IsNear() || u.Port() == "443" || u.Port() == "8443" {
		return "", fmt.Errorf("%s may need https: put https:// or http:// before it", u.Host)
	}
	return full, nil
}

// fullCommand returns the target for the path of a program. After exec:, a name may also be that of an installed program.
func fullCommand(path string, afterExec bool) (string, error) {
	full, err := FullPath(path)
	if err != nil {
		return "", err
	}
	found, err := findFile(full)
	if err == nil {
		return target.OfCommand(found), nil
	}
	if afterExec && filepath.Base(path) == path {
		if installed, err := exec.LookPath(path); err == nil {
			return target.OfCommand(installed), nil
		}
	}
	if !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	if afterExec || filepath.IsAbs(path) || strings.HasPrefix(path, ".") || strings.HasPrefix(path, "~") {
		return "", fmt.Errorf("there is no file %s: create the program first, or write exec: and its full path", full)
	}
	return "", fmt.Errorf("there is no file %s: want a program such as ./deploy, a port such as 3000, or a URL with http:// or https://", full)
}

// FullPath is like filepath.Abs, but replaces a leading ~, and keeps a .. that leads out of a linked folder.
func FullPath(path string) (string, error) {
	if rest, ok := strings.CutPrefix(path, "~"); ok && (rest == "" || os.IsPathSeparator(rest[0])) {
		folder, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("replacing ~: %w; write the full path", err)
		}
		path = folder + rest
	}
	full, err := filepath.Abs(path)
	if err != nil || !paths.Exists(path) || paths.Same(path, full) {
		return full, err
	}
	if filepath.IsAbs(path) {
		return path, nil
	}
	here, err := os.Getwd()
	return here + string(filepath.Separator) + path, err
}

// findFile returns the file at a full path, to which Windows may add an extension.
func findFile(path string) (string, error) {
	if found, err := exec.LookPath(path); err == nil {
		return found, nil
	}
	file, err := os.Stat(path)
	switch {
	case err == nil && file.IsDir():
		return "", fmt.Errorf("%s is a folder: name a program in it", path)
	case err != nil && hasArguments(path):
		return "", errArguments
	}
	return path, err
}

// hasArguments reports whether a path that leads to no file has a space behind its last folder that exists.
func hasArguments(path string) bool {
	_, rest := paths.SplitExisting(path)
	return strings.ContainsFunc(rest, unicode.IsSpace)
}

// CompleteTo replaces the value of --to by its full form if it is on the command line. HOLDMAIL_PULL_TO stays as it is,
// because a service reads it in another folder.
func CompleteTo(s settings.Settings, to *string) (err error) {
	if *to == "" || !s.Typed("HOLDMAIL_PULL_TO") {
		return nil
	}
	if *to, err = FullTarget(*to); err != nil {
		return fmt.Errorf("--to: %w", err)
	}
	return nil
}
