package receiving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// marker records what follows from a message that its owner sees: whether it needs another try, whether it is from a former
// address, and what it announces. It shows no message.
type marker struct {
	flags  FetchFlags
	inbox  inbox.Inbox
	opener opening.Opener
	book   paths.Cache[contacts.Book]

	rotations             *rotations
	announcements         sent.Announcements
	lastHeard             did.ID // The announcements know that this sender has written.
	warnedOfAnnouncements bool   // The user was told that the announcements cannot be changed.

	failed        []failure // the messages that have not opened since the last warning
	staysNew      string    // the id of the entry that was last opened, if only staying new keeps it from a deletion by age
	contactsStale bool      // the contacts may have changed
	unsaved       error     // the first error of saving a part of a message
}

// newMarker returns a marker that the caller must close.
func newMarker(ctx context.Context, a account, parties finder) *marker {
	f := a.flags
	m := &marker{flags: f, inbox: a.inbox, opener: a.opener(), rotations: newRotations(ctx, f, parties)}
	m.announcements = sent.AnnouncementsOf(a.owner.DID(), string(a.inbox))
	var err error
	if m.opener.Contacts, err = f.ReadBook(); err != nil {
		f.Notify.Warn("%s: %v", missingText(m.opener.Contacts), err)
	}
	return m
}

// close tells of the remaining announcements, once their lookups have ended.
func (m *marker) close(ctx context.Context) {
	defer m.rotations.close()
	for m.rotations.tell(m.opener.Contacts); m.rotations.wait(ctx); {
		m.rotations.tell(m.opener.Contacts)
	}
}

// marking is a message between begin and end, as its owner is to see it.
type marking struct {
	opening.Message
	entry       inbox.Entry
	formerOwner string // the contact that had left the sender's DID when the message was first read, or ""
	unmarks     bool   // the entry has the mark inbox.Retry, and needs no further try
}

// begin saves the marks that an entry needs before it is shown.
func (m *marker) begin(e inbox.Entry, msg opening.Message) marking {
	k := marking{Message: msg, entry: e}
	switch {
	case isTemporary(msg.Cause):
		m.mark(e, msg)
	case !errors.Is(msg.Cause, opening.ErrNotLookedUp) && m.inbox.Marks().Has(e, inbox.Retry):
		k.New, k.unmarks = msg.New || msg.Cause == nil, true
	}
	m.noteError(e, k.Message)
	if c, afterChange := m.formerOwner(e, k.Message); afterChange {
		k.formerOwner = c.Name
	}
	k.AfterChange = k.formerOwner != "" && msg.Former != ""
	return k
}

// end records that a message was shown.
func (m *marker) end(k marking) {
	if k.formerOwner != "" {
		m.flags.Notify.Warn("message %d is from a former address of %s, and was first read after you changed that contact: somebody else may have its key", k.Number, k.formerOwner)
	}
	m.learn(k.Message, k.formerOwner != "")
	if !k.unmarks {
		return
	}
	if err := m.inbox.Marks().Remove(k.entry, inbox.Retry); err != nil {
		m.unsaved = cmp.Or(m.unsaved, fmt.Errorf("message %d may be printed again: %w", k.Number, err))
	}
}

// missingText says what is missing from a book that was read with an error.
func missingText(b contacts.Book) string {
	if len(b.List) > 0 {
		return "former addresses of contacts may not be recognized"
	}
	return "senders are shown without their names"
}

// remindOfMove warns of a contact's open announcement, unless this read has a notice of it.
func (m *marker) remindOfMove(c contacts.Contact) {
	if m.rotations.counts[topic{c.Name, announced}] == 0 {
		m.flags.RemindOfMove(c, m.flags.Notify)
	}
}

// mark has a later read try a message again.
func (m *marker) mark(e inbox.Entry, msg opening.Message) {
	if !e.IsNew() && errors.Is(msg.Cause, errPostponed) {
		return // nothing was learned that could change the earlier result
	}
	sender := did.ID(msg.Claimed)
	if err := m.inbox.Marks().SetUnopened(e, sender); err != nil {
		m.flags.Notify.Warn("message %d is not tried again, because that cannot be saved: %v; %s", e.Number, err, tryByHand(e.Number, sender))
		return
	}
	m.failed = append(m.failed, failure{inbox.Unopened{Entry: e, Sender: sender, Since: time.Now()}, msg.Cause})
}

// noteError sets or removes the mark inbox.Failed of an entry. After a failure, read NUMBER still saves the attachments.
func (m *marker) noteError(e inbox.Entry, msg opening.Message) {
	switch {
	case msg.Error == "" && !e.IsNew():
		m.inbox.Marks().Remove(e, inbox.Failed)
	case msg.Error != "" && (e.IsNew() || m.inbox.Marks().Has(e, inbox.Retry)):
		m.inbox.Marks().Set(e, inbox.Failed)
	}
}

// openerWith returns the opener with the present contacts, and with an asker for its lookups.
func (m *marker) openerWith(senders *asker) *opening.Opener {
	if m.contactsStale {
		m.reloadContacts()
	}
	m.opener.Lookup = senders.party
	return &m.opener
}

// reloadContacts keeps the contacts that it has if their file cannot be read.
func (m *marker) reloadContacts() {
	if book, err := m.book.Get(m.flags.ReadBook, m.bookFiles()...); err == nil || len(book.List) > 0 {
		m.opener.Contacts = book
	}
	m.contactsStale = false
}

func (m *marker) bookFiles() []string {
	file, _ := m.flags.ContactsFile() // ReadBook has the same error
	return contacts.BookFiles(file)
}

// noteUnsaved keeps an error of opening an entry, which may be nil, for the end of the command.
func (m *marker) noteUnsaved(e inbox.Entry, err error) {
	m.staysNew = ""
	if e.IsNew() && errors.Is(err, opening.ErrUnmarked) {
		m.staysNew = e.ID
		m.flags.Notify.Warn("a message stays new: %v", err)
		m.unsaved = cmp.Or(m.unsaved, errors.New("a message is not shown, because its files cannot be saved"))
	} else if err != nil {
		m.unsaved = cmp.Or(m.unsaved, fmt.Errorf("part of message %d was not saved; run \"holdmail read %[1]d\" to retry: %w", e.Number, err))
	}
}

// learn takes from a message what it says about its sender, whether or not it is printed.
func (m *marker) learn(msg opening.Message, afterChange bool) {
	m.rotations.check(m.opener.Contacts, msg, afterChange)
	if !msg.Proved || msg.From == m.lastHeard {
		return
	}
	m.lastHeard = msg.From
	ids := []did.ID{msg.From}
	if c, ok := m.opener.Contacts.Of(msg.From); ok { // The contact may have been told at a former address.
		ids = append(ids, m.opener.Contacts.FormerOf(c)...)
	}
	for _, id := range ids {
		if err := m.announcements.Heard(id); err != nil && !m.warnedOfAnnouncements {
			m.warnedOfAnnouncements = true
			m.flags.Notify.Warn("your messages go on announcing your address to a contact who has answered, because the record of that answer cannot be saved: %v", err)
		}
	}
}

// formerOwner returns the contact that had the DID of a message's proved sender, if the message was first read after the
// contact's change. It marks a new message, so that later reads tell it from the earlier ones. A message that lacks the key
// of its sender gets the mark too, because it is no longer new when it opens.
func (m *marker) formerOwner(e inbox.Entry, msg opening.Message) (contacts.Contact, bool) {
	sender := msg.From
	if msg.Error != "" {
		sender = did.ID(msg.Claimed)
	}
	c, ok := m.opener.Contacts.ByFormer(sender)
	if !ok || !msg.New {
		return c, ok && msg.Proved && m.inbox.Marks().Has(e, inbox.Former)
	}
	if err := m.inbox.Marks().Set(e, inbox.Former); err != nil {
		m.flags.Notify.Warn("a later read cannot tell that message %d was first read after the change of %s: %v", e.Number, c.Name, err)
	}
	return c, msg.Proved
}

// withUnsaved returns the error of a read. An attachment that cannot be saved decides its exit code, whatever a relay does.
func (m *marker) withUnsaved(err error) error {
	if err != nil && m.unsaved != nil {
		return fmt.Errorf("%v; %w", err, m.unsaved)
	}
	return cmp.Or(err, m.unsaved)
}
