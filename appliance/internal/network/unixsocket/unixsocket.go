// Package unixsocket opens Unix sockets whose permissions decide who can connect.
//
// It does not know what is said over them.
package unixsocket

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"strconv"
	"syscall"
	"time"
)

// Listen listens on a Unix socket at path with the given permissions and group ("" keeps the
// process's own). It replaces a socket that nothing listens on, for example after a crash. It never
// replaces a socket in use or any other file.
func Listen(path string, mode fs.FileMode, group string) (net.Listener, error) {
	if len(path) > maxPath {
		return nil, fmt.Errorf("the path has %d bytes, and a socket path may have at most %d", len(path), maxPath)
	}
	gid, err := groupID(group)
	if err != nil {
		return nil, err
	}
	if err := removeStale(path); err != nil {
		return nil, err
	}
	l, err := bind(path, mode)
	if err != nil {
		return nil, cause(err)
	}
	if err := setGroup(path, gid); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	if err := completeMode(path, mode); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// completeMode adds the bits that the umask has removed, if any. Not every disk has chmod.
func completeMode(path string, mode fs.FileMode) error {
	if socket, err := os.Stat(path); err == nil && socket.Mode().Perm() == mode {
		return nil
	}
	return os.Chmod(path, mode)
}

// keepGroup tells chown to leave the group as it is.
const keepGroup = -1

// groupID returns the number of a group, given by name or number. For "" it is keepGroup.
func groupID(group string) (int, error) {
	if group == "" {
		return keepGroup, nil
	}
	found, err := user.LookupGroup(group)
	if err != nil {
		found, err = user.LookupGroupId(group)
	}
	if err != nil {
		return 0, fmt.Errorf("this machine has no group %q", group)
	}
	return strconv.Atoi(found.Gid)
}

// setGroup changes the group of the socket. The process must be a member of the group.
func setGroup(path string, gid int) error {
	if gid == keepGroup {
		return nil
	}
	if err := os.Chown(path, -1, gid); err != nil {
		return fmt.Errorf("changing the socket's group to %d (the relay must be a member of it): %w", gid, err)
	}
	return nil
}

// removeStale removes a socket that nothing listens on.
func removeStale(path string) error {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if info.Mode().Type() != fs.ModeSocket {
		return errors.New("the path exists and is not a socket")
	}
	conn, err := net.DialTimeout("unix", path, time.Second)
	if err == nil {
		return errors.Join(errors.New("another process listens on it"), conn.Close())
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Errorf("checking for another listener: %w", cause(err))
	}
	return os.Remove(path)
}

// cause removes the operation and the address from an error of package net, because the caller names
// them.
func cause(err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err
	}
	return err
}
