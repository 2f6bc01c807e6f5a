package config

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/lazy"
	"github.com/holdmail/holdmail/appliance/internal/spelling"
)

// maxSocketPath is the maximum length of a Unix socket's path on Linux, in bytes.
const maxSocketPath = 107

var groupPattern = lazy.Regexp(`^[A-Za-z0-9_][A-Za-z0-9_.-]{0,63}$`)

// folder accepts the path of a folder.
func folder(field *string) parser {
	return parser{want: "a folder", set: func(text string) bool { return setPath(field, text) }}
}

// pemFile accepts the path of a file.
func pemFile(field *string) parser {
	return parser{want: "a file in PEM", set: func(text string) bool { return setPath(field, text) }}
}

// socketPath accepts a path that is short enough for a Unix socket.
func socketPath(field *string) parser {
	return parser{want: fmt.Sprintf("a path of at most %d bytes", maxSocketPath), set: func(text string) bool {
		return setPath(field, text) && len(*field) <= maxSocketPath
	}}
}

// controlSocket accepts the path of a Unix socket, auto and off.
func controlSocket(field *string) parser {
	path := socketPath(field)
	return parser{want: fmt.Sprintf("auto, off, or an absolute path of at most %d bytes", maxSocketPath), set: func(text string) bool {
		switch {
		case spelling.Word(text) == autoListen:
			*field = autoListen
			return true
		case spelling.IsOff(text):
			*field = ""
			return true
		}
		return filepath.IsAbs(text) && path.set(text)
	}}
}

// setPath sets field to the absolute form of a path, and reports whether the path is valid.
// The file need not exist.
func setPath(field *string, path string) bool {
	absolute, err := filepath.Abs(path)
	*field = absolute
	return err == nil && path != "" && !strings.ContainsRune(path, 0)
}

// fileMode accepts the permissions of a file in octal.
func fileMode(field *fs.FileMode) parser {
	return parser{want: "permissions from 0600 to 0777, in octal", set: func(text string) bool {
		n, err := strconv.ParseUint(text, 8, 32)
		*field = fs.FileMode(n)
		return err == nil && 0o600 <= n && n <= 0o777
	}}
}

// groupName accepts the name or the number of a group, which need not exist.
func groupName(field *string) parser {
	return parser{want: "the name or number of a group", set: func(text string) bool {
		*field = text
		return groupPattern().MatchString(text)
	}}
}
