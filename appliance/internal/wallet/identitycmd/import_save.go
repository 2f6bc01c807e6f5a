package identitycmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
)

// save saves an identity, and prints its DID. An identity that was set aside comes back as it was, with its mail.
func (i identityImport) save(ctx context.Context, imported *identity.Identity) error {
	file, err := wallet.IdentityFile(i.File)
	if err != nil {
		return err
	}
	earlier := wallet.AsidesWith(imported.DID(), file)
	n := slices.IndexFunc(earlier, func(old wallet.OldIdentity) bool { return old.Includes(imported) })
	if n >= 0 {
		imported = earlier[n].Identity
	}
	replaced := false
	if paths.IsTaken(file) {
		replaced, err = saveOver(imported, file, n >= 0)
	} else {
		err = i.saveAlone(imported, file, earlier)
	}
	if err != nil {
		return err
	}
	if err := wallet.BringBack(earlier, file); err != nil {
		return err
	}
	i.adviseOnMailBeside(file, earlier)
	if replaced {
		adviseOnOldAddresses(ctx, file, "")
	}
	return nil
}

// saveOver sets aside another identity that is in the file. It sets aside one with the same DID only if that lacks the
// encryption key, or any key of an identity that returns.
func saveOver(imported *identity.Identity, file string, returns bool) (replaced bool, err error) {
	present, err := identity.Open(file)
	switch {
	case err != nil, present.DID() != imported.DID():
	case present.AgreementKey() == nil && imported.AgreementKey() != nil:
	case returns && !present.Includes(imported):
	case returns || imported.Phrase() != "":
		cli.Warn("%s has this identity already, and stays as it is", file)
		return false, wallet.PrintLines([]string{string(present.DID())})
	default: // its key may be another
		return false, fmt.Errorf("%s: file exists, and has this DID already: to keep both, choose another file with --file", file)
	}
	return true, wallet.ReplaceIdentity(imported, file)
}

// saveAlone saves an identity where there is none. Mail that another has left there makes room for its own.
func (i identityImport) saveAlone(imported *identity.Identity, file string, earlier []wallet.OldIdentity) error {
	if slices.ContainsFunc(earlier, wallet.OldIdentity.HasMail) {
		if err := wallet.SetAsideMail(file); err != nil {
			return err
		}
	}
	return saveIdentity(imported, i.File)
}

// adviseOnMailBeside names the mail beside an imported file from another place. It may be on another disk, and stays there.
func (i identityImport) adviseOnMailBeside(file string, earlier []wallet.OldIdentity) {
	isImported := func(old wallet.OldIdentity) bool { return paths.Same(old.File, i.Key) }
	mail := wallet.MailOf(i.Key)
	if i.Key == "" || !paths.Exists(mail) || paths.Same(mail, wallet.MailOf(file)) || slices.ContainsFunc(earlier, isImported) {
		return
	}
	cli.Warn("the mail in %s stays there; to see it, run: holdmail read --all --identity %s --mail %s",
		mail, terminal.ShellWord(file), terminal.ShellWord(mail))
}
