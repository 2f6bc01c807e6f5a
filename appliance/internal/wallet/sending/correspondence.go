package sending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// correspondence finds out who appears in the mail of an identity. It uses no network.
type correspondence struct {
	owner   *identity.Identity
	folders []string
	book    contacts.Book
}

func isSame(a, b did.ID) bool { return a.Canonical() == b.Canonical() }

// didsOf returns the present DID of a contact, and then its former ones, the latest first.
func (c correspondence) didsOf(contact contacts.Contact) []did.ID {
	ids := append(c.book.FormerOf(contact), contact.DID)
	slices.Reverse(ids)
	return ids
}

// correspondents returns the present DIDs of those candidates who have written to the owner, or whom the owner has written
// to other than anonymously.
func (c correspondence) correspondents(ctx context.Context, candidates []contacts.Contact) (map[did.ID]bool, error) {
	found, err := c.writers(ctx, candidates)
	if err != nil {
		return nil, err
	}
	var ids []did.ID
	for _, contact := range candidates {
		ids = append(ids, c.didsOf(contact)...)
	}
	addressed := map[did.ID]bool{}
	for _, folder := range c.folders {
		copies, err := sent.In(folder).List(c.owner.DID(), ids...)
		if err != nil {
			return nil, err
		}
		for _, e := range copies {
			if !slices.Contains([]sent.State{sent.Refused, sent.NotSent, sent.Cancelled}, e.State) {
				addressed[e.To.Canonical()] = true
			}
		}
		// Older releases kept no copies, so check the outbox too. Finished letters are ignored, because they do not record whether
		// they were anonymous.
		for _, e := range (Retrier{mail: folder}).entries() {
			if e.State == outbox.Waiting && !e.Options.Anonymous && e.Identity == c.owner.DID() {
				addressed[e.To.Canonical()] = true
			}
		}
	}
	for _, contact := range candidates {
		if slices.ContainsFunc(c.didsOf(contact), func(id did.ID) bool { return addressed[id.Canonical()] }) {
			found[contact.DID] = true
		}
	}
	return found, nil
}

// writers returns the present DIDs of those candidates who are the proved sender of a message, with any of their DIDs.
func (c correspondence) writers(ctx context.Context, candidates []contacts.Contact) (map[did.ID]bool, error) {
	found := map[did.ID]bool{}
	for _, folder := range c.folders {
		if _, _, err := c.search(ctx, folder, inbox.Position{}, candidates, found); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// search adds to found the candidates who sent a message in folder. It scans the unread messages, and the seen ones from
// position first. It returns the position at which a later search for the remaining candidates can resume, and the number
// of messages between first and that position.
func (c correspondence) search(ctx context.Context, folder string, first inbox.Position, candidates []contacts.Contact,
	found map[did.ID]bool) (next inbox.Position, passed int, err error) {
	if c.owner.AgreementKey() == nil {
		return first, 0, nil
	}
	wanted := map[did.ID][]did.ID{} // maps each canonical DID that is still sought to the contacts' current DIDs
	for _, contact := range candidates {
		for _, id := range c.didsOf(contact) {
			if !found[contact.DID] {
				wanted[id.Canonical()] = append(wanted[id.Canonical()], contact.DID)
			}
		}
	}
	opener := wallet.OfflineOpener(c.owner, inbox.Inbox(folder), c.book)
	waiting, err := opener.Inbox.NewExcept(nil)
	seen, next, seenErr := opener.Inbox.SeenFrom(first)
	if err := cmp.Or(err, seenErr); err != nil {
		return first, 0, fmt.Errorf("reading the mail in %s: %w", folder, err)
	}
	isSettled := true // no message so far needs to be checked again later
	for _, e := range slices.Concat(waiting, seen) {
		if ctx.Err() != nil || len(wanted) == 0 {
			return next, passed, context.Cause(ctx)
		}
		sender, mayOpenLater := provedSender(opener, e, wanted)
		for _, id := range wanted[sender] {
			found[id] = true
		}
		delete(wanted, sender)
		if e.IsNew() {
			continue
		}
		if isSettled = isSettled && !mayOpenLater; isSettled {
			next, passed = next.After(e), passed+1
		}
	}
	return next, passed, nil
}

// provedSender returns the canonical DID of the proved sender of a message, or "". It skips a message that names a sender
// who is not wanted. mayOpenLater means that the file cannot be read now, or that the keys of a wanted sender are missing.
func provedSender(opener *opening.Opener, e inbox.Entry, wanted map[did.ID][]did.ID) (sender did.ID, mayOpenLater bool) {
	if named, err := opener.NamedSender(e); err != nil || named != "" && wanted[named.Canonical()] == nil {
		return "", err != nil
	}
	l := opener.Peek(e)
	if l.Proved {
		return l.From.Canonical(), false
	}
	if unknown, ok := errors.AsType[*didcrypt.SenderError](l.Cause); ok {
		return "", wanted[unknown.Sender.Canonical()] != nil
	}
	_, isUnreadable := errors.AsType[*fs.PathError](l.Cause)
	return "", isUnreadable
}

// minSearchedMessages is how many messages a search must have scanned before it saves its position, since writes wear a disk.
const minSearchedMessages = 50

// hasWritten reports whether a contact is the proved sender of a message. It resumes where the last search stopped.
func (c correspondence) hasWritten(ctx context.Context, contact contacts.Contact) (bool, error) {
	ids, found := c.didsOf(contact), map[did.ID]bool{}
	for _, folder := range c.folders {
		notes := sent.AnnouncementsOf(c.owner.DID(), folder)
		next, passed, err := c.search(ctx, folder, notes.Unsearched(ids...), []contacts.Contact{contact}, found)
		if err != nil || found[contact.DID] {
			return found[contact.DID], err
		}
		if passed >= minSearchedMessages {
			notes.Searched(next, ids...)
		}
	}
	return false, nil
}

// header returns the from_prior for a letter to a contact. It returns "" if the owner's address was never announced to the
// contact, or if the contact has already written to it. It searches the mail, because read does not record a letter that
// came before the announcement or from a later DID of the contact. The result is usable even with an error.
func (c correspondence) header(ctx context.Context, folder string, to contacts.Contact) (string, error) {
	announcements := sent.AnnouncementsOf(c.owner.DID(), folder)
	header, told, err := announcements.Header(c.didsOf(to)...)
	if header == "" {
		return "", err
	}
	hasWritten, err := c.hasWritten(ctx, to)
	if hasWritten {
		return "", announcements.Heard(told)
	}
	return header, err
}

// addHeader adds a from_prior header if the recipient still needs to learn the sender's new address. A failure is only a warning.
func (o *outgoing) addHeader(ctx context.Context) {
	if o.options.Anonymous || o.draft.fromPrior != "" {
		return
	}
	folder := filepath.Dir(string(o.box))
	header, err := correspondence{o.Identity, []string{folder}, o.book}.header(ctx, folder, o.to)
	if err != nil && ctx.Err() == nil {
		o.Notify.Warn("checking whether the recipient knows your new address: %v", err)
	}
	o.draft.fromPrior = header
}
