// Package filelock locks open files and folders against other processes, with flock(2).
//
// A lock ends with Unlock, or when the file is closed. Each caller decides what to do on a file system without locks.
package filelock

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// Mode says who else may have a lock.
type Mode int

// The modes of a lock.
const (
	Shared    Mode = syscall.LOCK_SH // others may have a shared lock too
	Exclusive Mode = syscall.LOCK_EX // nobody else may have any
)

var (
	// ErrBusy means that another open file has a lock that conflicts.
	ErrBusy = errors.New("another process has locked it")
	// ErrUnsupported means that the file system cannot lock the file.
	ErrUnsupported = errors.New("the file system has no locks")
)

// Wait returns once it has the lock.
func Wait(f *os.File, m Mode) error { return flock(f, int(m)) }

// Try is like Wait, but returns ErrBusy instead of waiting.
func Try(f *os.File, m Mode) error { return flock(f, int(m)|syscall.LOCK_NB) }

// Unlock ends a lock. Closing the file is not enough while it is mapped into memory.
func Unlock(f *os.File) error { return flock(f, syscall.LOCK_UN) }

func flock(f *os.File, how int) error {
	for {
		if err := syscall.Flock(int(f.Fd()), how); err != syscall.EINTR {
			return translate(err)
		}
	}
}

// translate keeps the number of an error in its chain.
func translate(err error) error {
	switch {
	case errors.Is(err, syscall.EWOULDBLOCK):
		return fmt.Errorf("%w: %w", ErrBusy, err)
	case errors.Is(err, syscall.ENOLCK), errors.Is(err, errors.ErrUnsupported):
		return fmt.Errorf("%w: %w", ErrUnsupported, err)
	}
	return err
}
