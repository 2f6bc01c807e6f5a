package wallet

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/storage/filelock"
)

const (
	// mailLockTimeout is how long --replace waits for a read that is saving or printing.
	mailLockTimeout = 10 * time.Second
	mailLockPause   = 2 * time.Millisecond
)

// ShareMail keeps a mail folder from being set aside until unlock is called. It does nothing if the folder is missing,
// or its file system has no locks.
func ShareMail(folder string) (unlock func()) {
	f, err := filelock.OpenMovableFolder(folder)
	if err != nil {
		return func() {}
	}
	_ = filelock.Wait(f, filelock.Shared) // some file systems have no locks
	return func() { f.Close() }
}

// lockMail waits up to timeout until no process shares a mail folder, and makes ShareMail wait until unlock is called.
func lockMail(folder string, timeout time.Duration) (unlock func(), err error) {
	f, err := filelock.OpenMovableFolder(folder)
	if err != nil {
		return func() {}, nil // no read can use it either
	}
	for start := time.Now(); errors.Is(filelock.Try(f, filelock.Exclusive), filelock.ErrBusy); {
		if time.Since(start) >= timeout {
			f.Close()
			return nil, cli.Temporary(fmt.Errorf("%s in %s: stop it, and run this command again", mailInUse, folder))
		}
		time.Sleep(mailLockPause)
	}
	return func() { f.Close() }, nil
}
