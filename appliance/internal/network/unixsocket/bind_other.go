//go:build !linux

package unixsocket

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
)

// maxPath is the maximum length of a socket's path, in bytes. macOS allows 103, and the path in the private folder is
// up to 11 longer.
const maxPath = 92

// bind makes the socket in a private folder, and moves it to path once it has its mode. macOS cannot set that earlier.
func bind(path string, mode fs.FileMode) (net.Listener, error) {
	folder, err := os.MkdirTemp(filepath.Dir(path), "")
	if err != nil {
		return nil, err
	}
	defer os.Remove(folder)
	private := filepath.Join(folder, "s")
	l, err := net.Listen("unix", private)
	if err != nil {
		return nil, err
	}
	if err = os.Chmod(private, mode); err == nil {
		err = os.Rename(private, path)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return moved{l, path}, nil
}

// moved is a listener whose socket has a name that package net does not know.
type moved struct {
	net.Listener
	path string
}

func (l moved) Close() error {
	if err := l.Listener.Close(); err != nil {
		return err // after an earlier Close, the socket may be that of another listener
	}
	return os.Remove(l.path)
}
