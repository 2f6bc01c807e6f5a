// Package wallet has what the commands of a mailbox's owner share: the identity file and the old identities beside it,
// the list of relays, the mail folder and their flags.
//
// The commands themselves are in other packages.
package wallet

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
)

// OpenIdentity opens the identity file at path, or the default file if path is "".
func OpenIdentity(path string, notify notice.Func) (*identity.Identity, error) {
	file, err := IdentityFile(path)
	if err := cmp.Or(err, CheckSudo(path)); err != nil {
		return nil, err
	}
	opened, err := identity.Open(file)
	if path == "" && errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w: holdmail identity import recovers an identity, and holdmail identity new creates it", err)
	}
	if err == nil {
		warnOfFile(file, opened, notify)
	}
	return opened, err
}

// CheckSudo returns fs.ErrNotExist, wrapped, if path is "" and sudo has led a user to a default identity that is missing.
func CheckSudo(path string) error {
	caller := cli.SudoCaller()
	if path != "" || caller == "" {
		return nil
	}
	file, err := IdentityFile("")
	if err != nil || paths.IsTaken(file) {
		return nil
	}
	return fmt.Errorf("%s: %w: leave out sudo to use the identity and the contacts of %s", file, fs.ErrNotExist, displayname.Line(caller))
}

// WarnOfSudo is like CheckSudo for a command that works without an identity. named is a path from its flags, or "".
func WarnOfSudo(named string) {
	if err := CheckSudo(named); err != nil {
		cli.Warn("%v", err)
	}
}

// warnOfFile warns if an identity file is open to a group, and of each mistyped DID and URL in it.
func warnOfFile(file string, i *identity.Identity, notify notice.Func) {
	if text := cli.GroupWarning(file); text != "" {
		notify.Give(notice.IdentityFile, "%s", text)
	}
	if err := i.DID().CheckForm(); err != nil {
		notify.Give(notice.IdentityFile, "%s: %v", file, err)
	}
	for _, relay := range i.Relays() {
		if err := spelling.CheckURL(relay); err != nil {
			notify.Give(notice.IdentityFile, "%s: the relay %s is mistyped: %v", file, displayname.Quote(relay), err)
		}
	}
}

// IdentityFile returns path, or the default path if path is "".
func IdentityFile(path string) (string, error) { return cli.DefaultFile(path, "identity.json") }
