//go:build unix

package fetchcmd

import (
	"fmt"
	"os"
	"syscall"

	"github.com/holdmail/holdmail/appliance/internal/wallet"
)

// checkOwnerOfMail returns an error if another user has the mail folder of an identity file, or else the file. That user's
// read could not open what this one has saved. Root passes, because it gives its files away.
func checkOwnerOfMail(file string) error {
	path, owner := ownerOfMail(file)
	if user := os.Geteuid(); owner == nil || user == 0 || user == int(owner.Uid) {
		return nil
	}
	return fmt.Errorf("%s belongs to another user, who could not read what you save", path)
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
