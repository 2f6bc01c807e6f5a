//go:build unix

package localserver

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"syscall"

	"github.com/holdmail/holdmail/appliance/internal/network/unixsocket"
)

func listen(path, group string) (net.Listener, error) {
	mode := fs.FileMode(0o600)
	if group != "" {
		mode = 0o660
	}
	return unixsocket.Listen(path, mode, group)
}

// reach returns a connection to the program at a socket, without waiting for it if it is stuck.
func reach(path string) (net.Conn, error) { return net.Dial("unix", path) }

// dial returns fs.ErrNotExist for a missing socket, even if its path is too long for one.
func dial(_ context.Context, path string) (net.Conn, error) {
	conn, err := net.Dial("unix", path)
	if errors.Is(err, syscall.EINVAL) {
		if _, missing := os.Stat(path); errors.Is(missing, fs.ErrNotExist) {
			return nil, missing
		}
	}
	return conn, err
}
