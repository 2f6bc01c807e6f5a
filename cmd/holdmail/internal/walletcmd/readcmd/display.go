package readcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/contacts"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/letter"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sent"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// display prints messages. A message whose sender is slow to look up lets the others pass, and a later pass prints it.
type display struct {
	flags   Read
	out     *printer
	inbox   inbox.Inbox
	opener  letter.Opener
	senders *lookups
	cursors *cursors

	book     paths.Cache[contacts.Book]
	unopened paths.Cache[[]inbox.Unopened]

	rotations             *rotations
	announcements         sent.Announcements
	lastHeard             did.ID   // The announcements know that this sender has written.
	warnedOfAnnouncements bool     // The user was told that the announcements cannot be changed.
	remarks               []string // These wait for tell.

	asker            *asker        // the asker of the last pass
	earlier          []inbox.Entry // the earlier entries that the flags ask for, until they are printed
	sequence         *sequence     // nil without --after
	failed           []failure     // the letters that have not opened since the last warning
	contactsStale    bool          // the contacts may have changed
	warnedOfReadable bool          // the user was warned of an attachment that other users can read
	listFailed       bool          // the unopened messages cannot be listed, which the user was told
	advised          bool          // the user was told which flags the numbers need
	shown            int
	unsaved          error // the first error of saving a part of a message
}

// newDisplay returns the display of a read. The caller must call finish.
func (r Read) newDisplay(ctx context.Context, c collector, earlier []inbox.Entry) *display {
	d := &display{flags: r, out: r.newPrinter(), inbox: c.inbox, opener: c.opener(), senders: c.senders, cursors: c.cursors, earlier: earlier}
	d.rotations = newRotations(ctx, r, c.directory)
	d.announcements = sent.AnnouncementsOf(c.owner.DID(), string(c.inbox))
	d.opener.Folder = r.Attachments
	d.opener.AllFiles = len(r.numbers()) > 0
	if r.After != nil {
		d.sequence = &sequence{printed: int(*r.After), fresh: map[string]bool{}}
	}
	var err error
	if d.opener.Contacts, err = r.ReadBook(); err != nil {
		r.Warnings.Warn("%s: %v", missingText(d.opener.Contacts), err)
	}
	return d
}

// missingText says what is missing from a book that was read with an error.
func missingText(b contacts.Book) string {
	if len(b.List) > 0 {
		return "former addresses of contacts may not be recognized"
	}
	return "senders are shown without their names"
}

// tell prints the notices that are ready. They follow the mail, which would push them off the screen.
func (d *display) tell() {
	for _, remark := range d.remarks {
		d.flags.Warnings.Tell("%s", remark)
	}
	d.remarks, d.lastHeard = nil, ""
	if flags := d.flags.folderFlags(); flags != "" && d.shown > 0 && !d.advised {
		d.advised = true
		d.flags.Warnings.Tell("these numbers belong to this mail folder: to use one with read, reply or contact add, also give%s", flags)
	}
	d.rotations.tell(d.opener.Contacts)
}

// remindOfMove warns of a contact's open announcement, unless this read has a notice of it.
func (d *display) remindOfMove(c contacts.Contact) {
	if d.rotations.counts[topic{c.Name, announced}] == 0 {
		d.flags.RemindOfMove(c, d.flags.Warnings)
	}
}

// finish prints the remaining notices, once their lookups have ended.
func (d *display) finish(ctx context.Context) {
	defer d.rotations.close()
	d.out.finish()
	for d.tell(); d.rotations.wait(ctx); {
		d.tell()
	}
}

// opener returns an Opener for the owner's mail, without contacts and without a Lookup.
func (c collector) opener() letter.Opener {
	return letter.Opener{Inbox: c.inbox, Secrets: wallet.SecretsOf(c.owner), MaxBytes: c.maxAnswer}
}

// showEarlier begins a pass, and prints the earlier messages.
func (d *display) showEarlier(ctx context.Context) error {
	d.asker = d.senders.asker(maxMailDelay)
	if d.sequence != nil {
		return d.showSequence(ctx)
	}
	var late []inbox.Entry
	for len(d.earlier) > 0 {
		switch err := d.show(ctx, d.earlier[0]); {
		case errors.Is(err, inbox.ErrLater):
			late = append(late, d.earlier[0])
		case err != nil:
			return err
		}
		d.earlier = d.earlier[1:]
	}
	d.earlier = late
	return nil
}

// showAll makes a pass over the earlier and the new messages.
func (d *display) showAll(ctx context.Context) error {
	if err := d.showEarlier(ctx); err != nil {
		return err
	}
	if d.sequence != nil {
		return cmp.Or(d.numberNew(ctx), d.showSequence(ctx))
	}
	return d.inbox.ShowNew(ctx, func(e inbox.Entry) error { return d.show(ctx, e) })
}

// showNumbers prints the earlier messages in their order, however long their lookups take.
func (d *display) showNumbers(ctx context.Context) error {
	for _, e := range d.earlier {
		err := inbox.ErrLater
		for errors.Is(err, inbox.ErrLater) {
			d.senders.wait(ctx)
			d.asker = d.senders.asker(0)
			err = d.show(ctx, e)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isWaiting reports whether the last pass has left messages for another.
func (d *display) isWaiting() bool { return len(d.asker.late) > 0 }

// show prints one message, and marks it if it may open later. It returns inbox.ErrLater while its sender is looked up.
func (d *display) show(ctx context.Context, e inbox.Entry) error {
	return d.present(ctx, e, d.open(e, d.asker))
}

// present is like show for an entry that is open.
func (d *display) present(ctx context.Context, e inbox.Entry, l letter.Letter) error {
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(l.Cause, errRunning):
		return inbox.ErrLater
	case isTemporary(l.Cause):
		d.mark(e, l)
		return d.print(e, l)
	case errors.Is(l.Cause, letter.ErrNotLookedUp) || !d.inbox.IsUnopened(e):
		return d.print(e, l)
	}
	l.New = l.New || l.Cause == nil
	if err := d.print(e, l); err != nil {
		return err
	}
	if err := d.inbox.Unmark(e); err != nil {
		d.unsaved = cmp.Or(d.unsaved, fmt.Errorf("message %d may be printed again: %w", e.Number, err))
	}
	return nil
}

// mark has a later read try a letter again.
func (d *display) mark(e inbox.Entry, l letter.Letter) {
	if !e.IsNew() && errors.Is(l.Cause, errPostponed) {
		return // nothing was learned that could change the earlier result
	}
	sender := did.ID(l.Claimed)
	if err := d.inbox.MarkUnopened(e, sender); err != nil {
		d.flags.Warnings.Warn("message %d is not tried again, because that cannot be saved: %v; %s", e.Number, err, tryByHand(e.Number, sender))
		return
	}
	d.failed = append(d.failed, failure{inbox.Unopened{Entry: e, Sender: sender, Since: time.Now()}, l.Cause})
}

// open opens one message, and saves its attachments.
func (d *display) open(e inbox.Entry, senders *asker) letter.Letter {
	d.opener.OnlyFirst = d.savesOnlyFirst(e)
	l, err := d.openerWith(senders).Open(e)
	d.noteUnsaved(e, err)
	return l
}

// errorMark stands for an entry that was listed with an error, and has not opened since. Its mark causes no retry.
func errorMark(e inbox.Entry) inbox.Entry { return inbox.Entry{ID: e.ID + ".error"} }

// noteError sets or removes the errorMark of an entry. After a failure, read NUMBER still saves the attachments.
func (d *display) noteError(e inbox.Entry, l letter.Letter) {
	switch {
	case l.Error == "" && !e.IsNew():
		d.inbox.Unmark(errorMark(e))
	case l.Error != "" && (e.IsNew() || d.inbox.IsUnopened(e)):
		d.inbox.MarkUnopened(errorMark(e), "")
	}
}

// savesOnlyFirst returns Opener.OnlyFirst for an entry.
func (d *display) savesOnlyFirst(e inbox.Entry) bool {
	r := d.flags
	return len(r.numbers()) == 0 && r.After == nil && r.Attachments == "" && !r.JSON && !d.inbox.IsUnopened(errorMark(e))
}

// openerWith returns the opener with the present contacts, and with an asker for its lookups.
func (d *display) openerWith(senders *asker) *letter.Opener {
	if d.contactsStale {
		d.reloadContacts()
	}
	d.opener.Lookup = senders.party
	return &d.opener
}

// reloadContacts keeps the contacts that it has if their file cannot be read.
func (d *display) reloadContacts() {
	if book, err := d.book.Get(d.flags.ReadBook, d.bookFiles()...); err == nil || len(book.List) > 0 {
		d.opener.Contacts = book
	}
	d.contactsStale = false
}

func (d *display) bookFiles() []string {
	file, _ := d.flags.ContactsFile() // ReadBook has the same error
	return contacts.BookFiles(file)
}

// hasLookups reports whether a later pass has to use the results of lookups.
func (d *display) hasLookups() bool {
	return d.asker != nil && d.isWaiting() || len(d.rotations.waiting) > 0 || !d.senders.isEmpty()
}

// noteUnsaved keeps an error of opening an entry, which may be nil, for the end of the command.
func (d *display) noteUnsaved(e inbox.Entry, err error) {
	if err != nil {
		d.unsaved = cmp.Or(d.unsaved, fmt.Errorf("part of message %d was not saved; run \"holdmail read %[1]d\" to retry: %w", e.Number, err))
	}
}

// learn takes from a letter what it says about its sender, whether or not it is printed.
func (d *display) learn(l letter.Letter, afterChange bool) {
	d.rotations.check(d.opener.Contacts, l, afterChange)
	if !l.Proved || l.From == d.lastHeard {
		return
	}
	d.lastHeard = l.From
	ids := []did.ID{l.From}
	if c, ok := d.opener.Contacts.Of(l.From); ok { // The contact may have been told at a former address.
		ids = append(ids, d.opener.Contacts.FormerOf(c)...)
	}
	for _, id := range ids {
		if err := d.announcements.Heard(id); err != nil && !d.warnedOfAnnouncements {
			d.warnedOfAnnouncements = true
			d.flags.Warnings.Warn("your messages go on announcing your address to a contact who has answered, because the record of that answer cannot be saved: %v", err)
		}
	}
}

// formerOwner returns the contact that had the DID of a letter's proved sender, if the letter was first read after the
// contact's change. It marks a new letter, so that later reads tell it from the earlier ones. A letter that lacks the key
// of its sender gets the mark too, because it is no longer new when it opens.
func (d *display) formerOwner(e inbox.Entry, l letter.Letter) (contacts.Contact, bool) {
	sender := l.From
	if l.Error != "" {
		sender = did.ID(l.Claimed)
	}
	c, ok := d.opener.Contacts.ByFormer(sender)
	if !ok || !l.New {
		return c, ok && l.Proved && d.inbox.IsFormer(e)
	}
	if err := d.inbox.MarkFormer(e); err != nil {
		d.flags.Warnings.Warn("a later read cannot tell that message %d was first read after the change of %s: %v", e.Number, c.Name, err)
	}
	return c, l.Proved
}

func (d *display) print(e inbox.Entry, l letter.Letter) error {
	d.noteError(e, l)
	c, afterChange := d.formerOwner(e, l)
	l.AfterChange = afterChange && l.Former != ""
	for _, a := range l.Attachments {
		d.warnedOfReadable = d.warnedOfReadable || a.Path != "" && cli.WarnIfReadable(a.Path)
	}
	d.shown++
	if err := d.out.printLetter(l); err != nil {
		return err
	}
	if afterChange {
		d.flags.Warnings.Warn("message %d is from a former address of %s, and was first read after you changed that contact: somebody else may have its key", l.Number, c.Name)
	}
	d.learn(l, afterChange)
	return nil
}
