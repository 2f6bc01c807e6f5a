package receiving

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/owned"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// errReplaced means that the identity file has another identity than at the start of a read, or is gone.
var errReplaced = errors.New("was replaced or removed")

// source says where a collector has its identity and its relays from. Other commands may change both while it runs.
type source struct {
	file        string      // the identity file; with "", the identity never changes
	socks       string      // the value of --socks
	command     string      // the command that saves the mail; "" means read
	fixedRelays bool        // the relays are from flags, not from the file
	known       *knownFiles // it is nil unless the command runs for long
}

// knownFiles spares --follow the reads of files that have not changed. It is safe for concurrent use.
type knownFiles struct {
	identity paths.Cache[*identity.Identity]
	asides   wallet.KnownAsides
	losses   *sync.Map // maps each mailbox to the last status.Losses that the inbox has recorded
}

// open returns the identity that the file has at present.
func (s source) open() (*identity.Identity, error) {
	read := func() (*identity.Identity, error) { return identity.Open(s.file) }
	if s.known == nil {
		return read()
	}
	return s.known.identity.Get(read, s.file)
}

// asides returns the identities that were set aside for the one in the file.
func (s source) asides() []wallet.OldIdentity {
	if s.known == nil {
		return wallet.AsidesOf(s.file)
	}
	return s.known.asides.Of(s.file)
}

func (r Reading) source() source {
	file, _ := wallet.IdentityFile(r.Identity) // it has been opened
	return source{file: file, socks: r.Socks, fixedRelays: len(r.Relay) > 0}
}

// current returns the owner as its file has it at present, or errReplaced. A file that cannot be read counts as unchanged.
func (c collector) current() (*identity.Identity, error) {
	if c.source.file == "" {
		return c.owner, nil
	}
	saved, err := c.source.open()
	if errors.Is(err, fs.ErrNotExist) { // a --replace that cannot move the mail puts the file back before it unlocks
		wallet.ShareMail(string(c.inbox))()
		saved, err = identity.Open(c.source.file)
	}
	switch {
	case err == nil && saved.DID() == c.owner.DID():
		return saved, nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return c.owner, nil
	}
	advice := "run it again"
	for _, old := range wallet.AsidesOf(c.source.file) {
		if old.DID() == c.owner.DID() {
			advice += " for the new identity; for the previous one, run: " + old.Command("", c.source.socks)
			break
		}
	}
	return nil, cli.Temporary(fmt.Errorf("the identity in %s %w, so this %s ends: %s", c.source.file, errReplaced, cmp.Or(c.source.command, "read"), advice))
}

// withInbox calls use while the inbox belongs to the owner, and otherwise returns errReplaced. The path of the inbox is that
// of the next identity after --replace, which therefore waits for use.
func (c collector) withInbox(use func() error) error {
	defer wallet.ShareMail(string(c.inbox))()
	if _, err := c.current(); err != nil {
		return err
	}
	return use()
}

// withInboxFolder is like withInbox, and first creates the folder of the inbox, without which there is nothing to lock.
func (c collector) withInboxFolder(write func() error) error {
	if _, err := c.current(); err != nil {
		return err
	}
	if err := owned.MakeFolder(string(c.inbox)); err != nil {
		return err
	}
	return c.withInbox(write)
}

// StoreForFetch returns a store with which fetch saves mail where read finds it. file is the owner's identity file, and
// socks the value of --socks. The store saves nothing once the file has another identity.
func StoreForFetch(owner *identity.Identity, file, socks string) *inbox.Store {
	c := collector{owner: owner, inbox: inbox.Inbox(wallet.MailOf(file)), source: source{file: file, socks: socks, command: "fetch"}}
	if stat, err := os.Stat(file); err == nil && !stat.Mode().IsRegular() {
		c.source.file = "" // a pipe can be read only once
	}
	return c.guarded(c.inbox.Store())
}

// guarded returns a store that saves and syncs nothing once the identity is replaced, so that the mail stays at the relay.
func (c collector) guarded(store *inbox.Store) *inbox.Store {
	store.Guard = c.withInboxFolder
	return store
}
