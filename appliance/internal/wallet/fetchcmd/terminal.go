package fetchcmd

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
)

// copier is the pickup.Store of one relay when fetch prints to a terminal, which keeps nothing. It saves each envelope in
// the inbox of read, and then passes it on. An envelope that it cannot save is passed on too, and stays at the relay.
type copier struct {
	folder inbox.Inbox
	inbox  *inbox.Store
	next   pickup.Store

	unsynced int   // messages since the last Sync
	saved    bool  // a message is on the disk
	failed   error // of the first message that is not saved
}

// saveForRead puts a copier before the store of each pickup. Call the result when they have ended: it says where the
// mail is. A script at a terminal gets that text mixed with the lines, so it comes after the last.
func (f Fetch) saveForRead(pickups []pickup.Pickup) (tell func()) {
	file, _ := wallet.IdentityFile(f.Identity) // it has been opened
	owner := pickups[0].Owner
	copiers := make([]*copier, len(pickups))
	for i, p := range pickups {
		store := receiving.StoreForFetch(owner, file, f.Socks)
		if err := checkOwnerOfMail(file); err != nil {
			store.Guard = func(func() error) error { return err }
		}
		copiers[i] = &copier{folder: inbox.Inbox(wallet.MailOf(file)), inbox: store, next: p.Store}
		pickups[i].Store = copiers[i]
	}
	return func() {
		if slices.ContainsFunc(copiers, func(c *copier) bool { return c.saved }) {
			isNew := slices.ContainsFunc(copiers, func(c *copier) bool { return c.inbox.Used() })
			cli.Tell("a terminal keeps nothing, so the mail is saved in %s; %s", wallet.MailOf(file), f.howToRead(owner, isNew))
		}
	}
}

// howToRead says how to get at the saved mail. isNew is false if the inbox had all of it before.
func (f Fetch) howToRead(owner *identity.Identity, isNew bool) string {
	if owner.AgreementKey() == nil {
		return "this identity has no key to open it, and each envelope is a file in new/ there"
	}
	command := "holdmail read"
	if !isNew {
		command += " --all"
	}
	if f.Identity != "" {
		command += " --identity " + terminal.ShellWord(f.Identity)
	}
	if f.Socks != "" {
		command += " --socks " + terminal.ShellWord(f.Socks)
	}
	return "to see it, run: " + command
}

// Save implements pickup.Store.
func (c *copier) Save(m client.Message) error {
	if c.failed == nil {
		c.unsynced++
		c.failed = c.inbox.Save(m)
	}
	if err := c.next.Save(m); err != nil {
		return err
	}
	if c.failed != nil {
		return pickup.ErrLeave
	}
	return nil
}

// Sync implements pickup.Store.
func (c *copier) Sync() error {
	err := c.inbox.Sync()
	if err == nil {
		err = c.failed // the inbox was not readable, so it has taken no message
	}
	unsaved, isPartial := errors.AsType[*pickup.UnsavedError](err)
	c.saved = c.saved || err == nil && c.unsynced > 0 || isPartial && c.unsynced > len(unsaved.IDs)
	c.unsynced = 0
	if errNext := c.next.Sync(); errNext != nil || err == nil {
		return errNext
	}
	return fmt.Errorf("mail stays at the relay, because it cannot be saved, and a terminal keeps nothing; --out names another folder: %w", c.folder.Loose().Explain(err))
}
