package wallet

import (
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
)

// AsidesWith is like AsidesOf for the identities with one DID.
func AsidesWith(id did.ID, file string) []OldIdentity {
	return slices.DeleteFunc(AsidesOf(file), func(old OldIdentity) bool { return old.DID() != id })
}

// BringBack gives the identity in file the mail that was set aside with it, and removes the old files that it replaces.
// It says where mail stays that needs another key, or that finds the folder in use. It can be interrupted, and run again.
func BringBack(earlier []OldIdentity, file string) error {
	for _, old := range earlier {
		present, err := identity.Open(file)
		if err != nil {
			return err
		}
		if present.Includes(old.Identity) {
			if err := old.giveWay(present, file); err != nil {
				return err
			}
		}
		if old.HasMail() {
			cli.Warn("earlier mail of this DID stays in %s; to see it, run: holdmail read --all --identity %s",
				MailOf(old.File), terminal.ShellWord(old.File))
		}
	}
	return nil
}

// giveWay moves the mail of an old identity to the present one, unless that has mail. The old file goes last, because it
// alone tells whose mail it is.
func (old OldIdentity) giveWay(present *identity.Identity, file string) error {
	unlock, err := lockMail(MailOf(old.File), mailLockTimeout)
	if err != nil {
		return err
	}
	defer unlock()
	if old.HasMail() && !paths.IsTaken(MailOf(file)) {
		if err := moveMail(old.File, file); err != nil {
			return err
		}
		cli.Warn("the mail that was set aside with this identity is back in %s", MailOf(file))
	}
	if old.HasMail() || !slices.Equal(old.Relays(), present.Relays()) || paths.Same(old.File, file) {
		return nil // it is still needed, perhaps as the target of a link
	}
	return durable.Remove(old.File)
}

// moveMail gives the mail folder of one identity file to another in the same folder.
func moveMail(from, to string) error {
	if err := renameAll([]move{{MailOf(from), MailOf(to)}}); err != nil {
		return err
	}
	return paths.SyncFolder(filepath.Dir(to))
}
