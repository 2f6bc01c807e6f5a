package receiving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// Mailbox has the steps of read as separate calls, for a page. It prints no message, and saves no attachment. It is safe
// for concurrent use. Except for Fetch and Watch, the methods that use the mail folder must run inside Hold.
type Mailbox struct {
	c       collector   // its lookups last as long as the Mailbox, and its cursors are for Watch
	hasLeft atomic.Bool // Watch has left mail at a relay since the last Fetch that removes mail

	mu        sync.Mutex // guards the rest, and so keeps only one envelope in memory
	opener    opening.Opener
	rotations *rotations // checks the messages that stay new
}

// OpenMailbox returns the Mailbox of the identity that the flags name. The caller must call Close.
func OpenMailbox(ctx context.Context, f FetchFlags) (*Mailbox, error) {
	owner, err := wallet.OpenAddress(f.Identity, f.Notify)
	if err != nil {
		return nil, err
	}
	folder, err := f.Inbox()
	if err != nil {
		return nil, err
	}
	folder.Prune()
	a := newAccount(f, owner, folder)
	a.command, a.known = "inbox", newKnownFiles()
	c := newCollector(ctx, a)
	m := &Mailbox{c: c, opener: c.opener(), rotations: newRotations(ctx, f, c.directory)}
	m.opener.InMemory = true
	a.convert(ctx)
	return m, nil
}

// Close ends the lookups.
func (m *Mailbox) Close() {
	m.c.senders.close()
	m.rotations.close()
}

// Link returns the link with which others write to the owner.
func (m *Mailbox) Link() string { return wallet.InvitationOf(m.c.owner.DID()) }

// ContactFlags returns the flags with which contact add finds the same messages and contacts.
func (m *Mailbox) ContactFlags() string {
	return m.c.flags.folderFlags() + flag("contacts", m.c.flags.Contacts)
}

// Poll must be called every few seconds. It reports the announcements whose lookups have ended, and returns an error if
// the identity was replaced or removed.
func (m *Mailbox) Poll() error {
	m.mu.Lock()
	m.rotations.tell(m.opener.Contacts)
	m.mu.Unlock()
	_, err := m.c.current()
	return err
}

// Hold calls use, and keeps the identity from being replaced meanwhile. It returns the error of Poll or of use.
func (m *Mailbox) Hold(use func() error) error { return m.c.withInbox(use) }

// Fetch saves and acknowledges the mail at the relays as a plain read does. The mail stays new.
func (m *Mailbox) Fetch(ctx context.Context) error {
	c, err := m.collector(ctx)
	if err != nil {
		return err
	}
	defer c.senders.close()
	takes := m.HasMailToTake()
	if takes {
		m.hasLeft.Store(false)
	}
	if err := c.collect(ctx, func() error { return nil }); err != nil {
		m.hasLeft.CompareAndSwap(false, takes)
		return err
	}
	c.warnOfEmptyArchive()
	return nil
}

// collector returns a collector for the relays that the identity has at present. The caller must close its senders.
func (m *Mailbox) collector(ctx context.Context) (collector, error) {
	owner, err := m.c.current()
	if err != nil {
		return collector{}, err
	}
	a := newAccount(m.c.flags, owner, m.c.inbox)
	a.command, a.known = m.c.command, m.c.known
	c := newCollector(ctx, a)
	c.gatherer, c.warnings = m.c.gatherer, m.c.warnings
	m.c.directory.relays.Store(&a.relays)
	return c, nil
}

// Paths returns the files and folders that change with the entries and the contacts, and those that change with the owner's
// side of a conversation.
func (m *Mailbox) Paths() (received, own []string) {
	file, _ := m.c.flags.ContactsFile() // ReloadContacts warns of the error
	return append(m.c.inbox.Folders(), contacts.BookFiles(file)...), sent.In(string(m.c.inbox)).Folders()
}

// List calls wanted with the ID and the Number of each entry, and returns those that it chooses. An entry that gets its
// number meanwhile may come twice, the second time with the number.
func (m *Mailbox) List(wanted func(inbox.Entry) bool) ([]inbox.Entry, error) {
	fresh, errNew := m.c.inbox.NewIf(wanted)
	seen, errSeen := m.c.inbox.SeenIf(wanted)
	return append(fresh, seen...), cmp.Or(errNew, errSeen)
}

// Unread returns a function that reports whether a plain read would print an entry, which may have a number already.
func (m *Mailbox) Unread() func(inbox.Entry) bool {
	marked, _ := m.c.inbox.Marks().Unopened() // without the marks, each entry is still listed
	isMarked := map[string]bool{}
	for _, u := range marked {
		isMarked[u.ID] = true
	}
	return func(e inbox.Entry) bool { return e.IsNew() || isMarked[e.ID] }
}

// MarkedUnread returns the ids of the entries that MarkUnread has marked.
func (m *Mailbox) MarkedUnread() map[string]bool { return m.c.inbox.Marks().UnreadIDs() }

// MarkUnread marks entries as unread until MarkRead. They keep their numbers, and no read prints them again.
func (m *Mailbox) MarkUnread(_ context.Context, entries []inbox.Entry) (err error) {
	for _, e := range entries {
		err = cmp.Or(err, m.c.inbox.Marks().Set(e, inbox.Unread))
	}
	return err
}

// ReloadContacts reads and returns the contacts that Open uses.
func (m *Mailbox) ReloadContacts() contacts.Book {
	m.mu.Lock()
	defer m.mu.Unlock()
	book, err := m.c.flags.ReadBook()
	var texts []string
	if err != nil {
		texts = []string{fmt.Sprintf("%s: %v", missingText(book), err)}
	}
	m.c.warnings.update("contacts", texts, true)
	m.opener.Contacts = book
	return book
}

// NamedSender returns the sender that the header of an entry claims, or "". It costs much less than Open.
func (m *Mailbox) NamedSender(e inbox.Entry) did.ID {
	named, _ := m.opener.NamedSender(e) // Open has the same error
	return named
}

// Open returns the message in an entry, which stays new. It waits for no lookup: while one runs, the message has an error,
// and lookup is closed when another call can do better. Otherwise lookup is nil.
func (m *Mailbox) Open(e inbox.Entry) (msg opening.Message, lookup <-chan struct{}) {
	return m.openWith(m.opener.Open, e)
}

// Outline is like Open for a row or a turn. It may use a summary, and has only the names of the attachments.
func (m *Mailbox) Outline(e inbox.Entry) (msg opening.Message, lookup <-chan struct{}) {
	return m.openWith(m.opener.Outline, e)
}

func (m *Mailbox) openWith(open func(inbox.Entry) (opening.Message, error), e inbox.Entry) (msg opening.Message, lookup <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.opener.Lookup = func(id did.ID) (did.Party, error) {
		a := m.c.senders.start(id)
		party, err := a.result()
		if errors.Is(err, errRunning) {
			lookup = a.done
		}
		return party, err
	}
	msg, _ = open(e) // MarkRead tries again to save the sender's keys, and reports the error
	if c, ok := m.opener.Contacts.ByFormer(msg.From); ok && msg.Proved {
		msg.Former, msg.AfterChange = c.Name, msg.New || m.c.inbox.Marks().Has(e, inbox.Former)
	}
	if msg.New { // the owner may write to the old address, or delete this message, without ever opening it
		m.rotations.check(m.opener.Contacts, msg, msg.AfterChange)
		m.rotations.tell(m.opener.Contacts)
	}
	return msg, lookup
}

// Shard is like opening.Opener.Shard.
func (m *Mailbox) Shard(s inbox.Shard, version string, maxBytes int64) string {
	return m.opener.Shard(s, version, maxBytes)
}

// KeepShard is like opening.Opener.KeepShard.
func (m *Mailbox) KeepShard(s inbox.Shard, version string, text []byte, sources []string) {
	m.opener.KeepShard(s, version, text, sources)
}

// Copies returns the owner's copies of the messages to these DIDs, oldest first. It opens none.
func (m *Mailbox) Copies(to ...did.ID) ([]sent.Entry, error) {
	return sent.In(string(m.c.inbox)).List(m.c.owner.DID(), to...)
}

// OpenCopy opens a copy. One that does not open has an error.
func (m *Mailbox) OpenCopy(e sent.Entry) opening.Copy {
	return openCopy(e, wallet.SecretsOf(m.c.owner))
}

// ForgetLookups makes Open look up senders again, because nodes recover and senders change their keys.
func (m *Mailbox) ForgetLookups() { m.c.senders.forget(nil) }

// MarkRead does for the entries that the owner has seen what read does when it prints them. It numbers the new ones,
// oldest first, and warns of what they announce. An entry that may open later stays new, so that it keeps its order.
func (m *Mailbox) MarkRead(ctx context.Context, entries []inbox.Entry) error {
	marks := newMarker(ctx, m.c.account, m.c.directory)
	defer marks.close(ctx)
	marks.opener.Lookup = m.c.senders.asker(0).party
	var sender contacts.Contact
	mark := func(e inbox.Entry) error {
		m.mu.Lock()
		msg, err := marks.opener.ForMarking(e)
		m.mu.Unlock()
		marks.noteUnsaved(e, err)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case isTemporary(msg.Cause), errors.Is(msg.Cause, errRunning):
			return inbox.ErrLater
		}
		sender, _ = marks.opener.Contacts.Of(msg.From)
		marks.end(marks.begin(e, msg))
		return nil
	}
	var errUnread error
	for _, e := range entries {
		errUnread = cmp.Or(errUnread, m.c.inbox.Marks().Remove(e, inbox.Unread))
		if !e.IsNew() {
			mark(e) // it fails only with ErrLater, or when ctx ends
		}
	}
	err := m.number(ctx, entries, mark)
	marks.remindOfMove(sender)
	if errors.Is(err, inbox.ErrBusy) {
		return errors.New("the message stays new, because a read is still printing: stop it, and open the message again")
	}
	return marks.withUnsaved(cmp.Or(err, errUnread))
}

// number calls Inbox.ShowNew for the new ones among the entries.
func (m *Mailbox) number(ctx context.Context, entries []inbox.Entry, show func(inbox.Entry) error) error {
	if !slices.ContainsFunc(entries, inbox.Entry.IsNew) {
		return nil
	}
	isChosen := inbox.OneOf(entries)
	return m.c.inbox.ShowNew(ctx, func(e inbox.Entry) error {
		if !isChosen(e) {
			return inbox.ErrLater
		}
		return show(e)
	})
}

// Delete removes entries as the command delete does. They may be new.
func (m *Mailbox) Delete(ctx context.Context, entries []inbox.Entry) error {
	book, _ := m.c.flags.ReadBook() // ReloadContacts warns of the error
	_, err := wallet.OfflineOpener(m.c.owner, m.c.inbox, book).Delete(ctx, entries)
	if errors.Is(err, inbox.ErrBusy) {
		return inbox.ErrNotDeleted
	}
	if err == nil {
		m.c.inbox.Files().TellOfKept(entries, m.c.Notify.Warn)
	}
	return err
}

// DeleteCopies is like sent.Folder.Delete.
func (m *Mailbox) DeleteCopies(ctx context.Context, names []string) error {
	_, err := sent.In(string(m.c.inbox)).Delete(ctx, names)
	return err
}

// StateOf returns the state of the owner's recent message with this id, or sent.Unknown.
func (m *Mailbox) StateOf(id string) sent.State {
	return sent.In(string(m.c.inbox)).StateOfRecent(id, wallet.SecretsOf(m.c.owner))
}
