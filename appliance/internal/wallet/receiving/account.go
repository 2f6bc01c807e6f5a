package receiving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// errReplaced means that the identity file has another identity than at the start of a read, or is gone.
var errReplaced = errors.New("was replaced or removed")

// account is an identity with its mail folder and its relays. Other commands may change the identity's file while it is in
// use. A copy is independent of the original, except for known.
type account struct {
	transport.Network
	flags  FetchFlags
	owner  *identity.Identity
	inbox  inbox.Inbox
	relays []string // none means the relay of this machine

	file    string      // the identity file; with "", the identity never changes
	command string      // the command that saves the mail; "" means read
	known   *knownFiles // it is nil unless the command runs for long
}

// knownFiles spares a long command the reads of files that have not changed. It is safe for concurrent use.
type knownFiles struct {
	identity paths.Cache[*identity.Identity]
	asides   wallet.KnownAsides
	losses   *sync.Map // maps each mailbox to the last status.Losses that the inbox has recorded
}

func newKnownFiles() *knownFiles { return &knownFiles{losses: new(sync.Map)} }

// newAccount returns the account of an owner whose identity file the flags name.
func newAccount(f FetchFlags, owner *identity.Identity, folder inbox.Inbox) account {
	a := account{Network: wallet.NetworkOf(owner, f.Socks), flags: f, owner: owner, inbox: folder, relays: f.Relay}
	a.Notify = f.Notify
	a.file, _ = wallet.IdentityFile(f.Identity) // it has been opened
	if len(a.relays) == 0 {
		a.relays = wallet.RelaysOf(owner)
	}
	return a
}

// hasFixedRelays reports whether the relays are from flags, and not from the identity file.
func (a account) hasFixedRelays() bool { return len(a.flags.Relay) > 0 }

// addresses returns the URL of each relay. "" stands for the relay of this machine.
func (a account) addresses() ([]string, error) {
	if len(a.relays) == 0 {
		return []string{""}, nil
	}
	return a.relays, wallet.CheckRelays(a.relays)
}

// mailboxAt returns a name for the owner's mailbox at a relay.
func (a account) mailboxAt(relay *client.Client) string {
	return string(a.owner.DID()) + " " + relay.URL()
}

func relayName(address string) string { return cmp.Or(address, "the relay of this machine") }

func (a account) connect(ctx context.Context, address string) (relay *client.Client, err error) {
	if address == "" {
		relay, err = cli.RelayFlags{}.Client()
	} else {
		relay, err = a.Relay(ctx, address)
	}
	if err == nil {
		relay.MaxAnswer = int64(a.flags.MaxAnswer)
		relay.RawParts = !isOfWallet(a.owner) // no other wallet opens them
		wallet.OneOf(max(1, len(a.relays)), relay, address)
	}
	return relay, err
}

// opener returns an Opener for the owner's mail, without contacts and without a Lookup.
func (a account) opener() opening.Opener {
	return opening.Opener{Inbox: a.inbox, Secrets: wallet.SecretsOf(a.owner), MaxBytes: int64(a.flags.MaxAnswer), OfArchive: a.flags.Archive}
}

// convert converts the inbox if an older release has written it. If the identity is replaced, the next step reports that.
func (a account) convert(ctx context.Context) {
	a.withInbox(func() error { a.offlineOpener().Convert(ctx, a.Notify.Warn); return nil })
}

// oldIdentities returns the identities that were set aside for the owner.
func (a account) oldIdentities() []wallet.OldIdentity {
	if a.file == "" {
		return nil
	}
	asidesOf := wallet.AsidesOf
	if a.known != nil {
		asidesOf = a.known.asides.Of
	}
	return slices.DeleteFunc(asidesOf(a.file), func(old wallet.OldIdentity) bool { return old.DID() == a.owner.DID() })
}

// savedIdentity returns the identity that the file has at present.
func (a account) savedIdentity() (*identity.Identity, error) {
	read := func() (*identity.Identity, error) { return identity.Open(a.file) }
	if a.known == nil {
		return read()
	}
	return a.known.identity.Get(read, a.file)
}

// current returns the owner as its file has it at present, or errReplaced. A file that cannot be read counts as unchanged.
func (a account) current() (*identity.Identity, error) {
	if a.file == "" {
		return a.owner, nil
	}
	saved, err := a.savedIdentity()
	if errors.Is(err, fs.ErrNotExist) { // a --replace that cannot move the mail puts the file back before it unlocks
		wallet.ShareMail(string(a.inbox))()
		saved, err = identity.Open(a.file)
	}
	switch {
	case err == nil && saved.DID() == a.owner.DID():
		return saved, nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return a.owner, nil
	}
	var advice strings.Builder
	advice.WriteString("run it again")
	for _, old := range wallet.AsidesOf(a.file) {
		if old.DID() == a.owner.DID() {
			advice.WriteString(" for the new identity; for the previous one, run: " + old.Command("", a.flags.Socks))
			break
		}
	}
	return nil, cli.Temporary(fmt.Errorf("the identity in %s %w, so this %s ends: %s", a.file, errReplaced, cmp.Or(a.command, "read"), advice.String()))
}

// withInbox calls use while the inbox belongs to the owner, and otherwise returns errReplaced. The path of the inbox is that
// of the next identity after --replace, which therefore waits for use.
func (a account) withInbox(use func() error) error {
	defer wallet.ShareMail(string(a.inbox))()
	if _, err := a.current(); err != nil {
		return err
	}
	return use()
}

// withInboxFolder is like withInbox, and first creates the folder of the inbox, without which there is nothing to lock.
func (a account) withInboxFolder(write func() error) error {
	if _, err := a.current(); err != nil {
		return err
	}
	if err := owned.MakeFolder(string(a.inbox)); err != nil {
		return err
	}
	return a.withInbox(write)
}

// StoreForFetch returns a store with which fetch saves mail where read finds it. file is the owner's identity file, and
// socks the value of --socks. The store saves nothing once the file has another identity.
func StoreForFetch(owner *identity.Identity, file, socks string) *inbox.Store {
	a := account{owner: owner, inbox: inbox.Inbox(wallet.MailOf(file)), file: file, command: "fetch"}
	a.flags.Socks = socks
	if stat, err := os.Stat(file); err == nil && !stat.Mode().IsRegular() {
		a.file = "" // a pipe can be read only once
	}
	return a.guarded(a.inbox.Store())
}

// guarded returns a store that saves and syncs nothing once the identity is replaced, so that the mail stays at the relay.
func (a account) guarded(store *inbox.Store) *inbox.Store {
	store.Guard = a.withInboxFolder
	return store
}
