// Package torhost checks whether Tor can serve the relay on this machine, and explains in one sentence
// what is wrong.
//
// It changes nothing, starts no program, and does not know what a torrc means.
package torhost

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/onion"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

// ErrNoName means that Tor has not created the onion service yet.
var ErrNoName = errors.New("the service has no name yet: Tor creates the onion address once it has read its configuration")

// ServiceName returns the onion name in a HiddenServiceDir. It returns ErrNoName if Tor
// has not written the name yet, and another error if Tor will reject the folder because
// of its owner or mode. It skips the check of the owner if tor is the zero User.
func ServiceName(folder string, tor User) (string, error) {
	stat, err := os.Stat(folder)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", ErrNoName
	case errors.Is(err, fs.ErrPermission):
		return "", errNeedsRoot(folder)
	case err != nil:
		return "", err
	case !stat.IsDir():
		return "", fmt.Errorf("%s is not a folder: move it away, and Tor creates the folder", folder)
	case tor.Name != "" && stat.Sys().(*syscall.Stat_t).Uid != tor.uid:
		return "", fmt.Errorf("%s must belong to Tor's user: sudo chown -R %s: %s, then restart Tor", folder, tor.Name, folder)
	case stat.Mode().Perm()&0o077 != 0:
		return "", fmt.Errorf("%s is accessible to other users, so Tor rejects it: sudo chmod 700 %s, then restart Tor", folder, folder)
	}
	text, err := os.ReadFile(filepath.Join(folder, "hostname"))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", ErrNoName
	case errors.Is(err, fs.ErrPermission):
		return "", errNeedsRoot(folder)
	case err != nil:
		return "", err
	}
	name := strings.TrimSpace(string(text))
	if !onion.Valid(name) {
		return "", fmt.Errorf("%s/hostname does not contain an onion name of version 3", folder)
	}
	return name, nil
}

func errNeedsRoot(folder string) error {
	return fmt.Errorf("only Tor may read %s: run this as root (sudo)", folder)
}

const dialTimeout = 5 * time.Second // on this machine

// CheckSocks returns nil if Tor listens on its SOCKS port.
func CheckSocks(address string) error {
	c, err := outgoing.Dialer{Timeout: dialTimeout}.DialContext(context.Background(), "tcp", address)
	if err != nil {
		return fmt.Errorf("no program listens at %s, Tor's SOCKS port", address)
	}
	return c.Close()
}

// CheckTarget returns nil if the relay listens at the target of the onion service, a
// socket's path or host:port, and Tor may connect to it. If nothing listens there, the error wraps a *net.OpError.
func CheckTarget(target string, tor User) error {
	network := "tcp"
	if filepath.IsAbs(target) {
		network = "unix"
	}
	c, err := outgoing.Dialer{Timeout: dialTimeout}.DialContext(context.Background(), network, target)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return tor.mayConnect(target) // the socket exists, but this process may not use it
	case err != nil:
		return fmt.Errorf("the relay does not listen at %s, the target of the onion service (%w)", target, err)
	}
	c.Close()
	if network == "unix" {
		return tor.mayConnect(target)
	}
	return nil
}

// OpenedSince reports whether the relay was started after the last change of the files.
// It compares their times with the time of the relay's socket, which is created at each
// start. It ignores missing files. If target is a port, it returns true.
func OpenedSince(target string, files ...string) bool {
	if !filepath.IsAbs(target) {
		return true
	}
	socket, err := os.Stat(target)
	if err != nil {
		return false
	}
	return !slices.ContainsFunc(files, func(file string) bool {
		stat, err := os.Stat(file)
		return err == nil && stat.ModTime().After(socket.ModTime())
	})
}
