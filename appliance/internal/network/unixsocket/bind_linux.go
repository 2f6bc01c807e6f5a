package unixsocket

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"syscall"
)

// maxPath is the maximum length of a socket's path, in bytes.
const maxPath = 107

// bind sets the mode before the socket has a name, so that it is never more open than mode.
func bind(path string, mode fs.FileMode) (net.Listener, error) {
	config := net.ListenConfig{
		Control: func(_, _ string, raw syscall.RawConn) error {
			var set error
			err := raw.Control(func(fd uintptr) { set = syscall.Fchmod(int(fd), uint32(mode.Perm())) })
			return errors.Join(err, set)
		},
	}
	return config.Listen(context.Background(), "unix", path)
}
