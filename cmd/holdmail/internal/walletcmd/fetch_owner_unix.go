//go:build unix

package walletcmd

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"syscall"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// asOwnerOfMail returns a function that runs writes to the mail folder of an identity file as the user who has that
// folder, or else the file. That user's read could not open what another has saved. Only root can act as another user,
// so for others the function fails, and writes nothing. It is safe for concurrent use.
func asOwnerOfMail(file string) func(write func() error) error {
	path, owner := ownerOfMail(file)
	if owner == nil || int(owner.Uid) == os.Geteuid() {
		return func(write func() error) error { return write() }
	}
	var mu sync.Mutex // held while the whole process is the other user
	return func(write func() error) error {
		mu.Lock()
		defer mu.Unlock()
		user, group := os.Geteuid(), os.Getegid()
		if user != 0 {
			return fmt.Errorf("%s belongs to another user, who could not read what you save", path)
		}
		err := syscall.Setegid(int(owner.Gid))
		if err == nil {
			err = syscall.Seteuid(int(owner.Uid))
		}
		if err == nil {
			err = write()
		}
		if err != nil {
			err = fmt.Errorf("writing as the owner of %s: %w", path, err)
		}
		return errors.Join(err, syscall.Seteuid(user), syscall.Setegid(group))
	}
}

// isOwnMail reports whether this user has the mail folder of an identity file, or else the file, which must be no pipe.
func isOwnMail(file string) bool {
	_, owner := ownerOfMail(file)
	stat, err := os.Stat(file)
	return err == nil && stat.Mode().IsRegular() && owner != nil && int(owner.Uid) == os.Geteuid()
}

// ownerOfMail returns the path that decides who has the mail, and its status, which is nil if there is none.
func ownerOfMail(file string) (path string, owner *syscall.Stat_t) {
	folder := wallet.MailOf(file)
	// Another user's link must not make root write to where it leads.
	if link, err := os.Lstat(folder); err == nil && os.Geteuid() == 0 && link.Sys().(*syscall.Stat_t).Uid != 0 {
		return folder, link.Sys().(*syscall.Stat_t)
	}
	for _, path := range []string{folder, file} {
		if stat, err := os.Stat(path); err == nil {
			return path, stat.Sys().(*syscall.Stat_t)
		}
	}
	return "", nil
}
