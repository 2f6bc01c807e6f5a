package receiving

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// sequence is the progress of read --after. Such a read first numbers the new messages, and then prints by number. It thus
// prints only numbers that are on the disk, and a slow script holds up no other command.
type sequence struct {
	printed int             // the highest number that needs no printing
	fresh   map[string]bool // the ids of the entries that this read has numbered, until it prints them
}

// checkAfter returns an error for a number that no message has had, after which a script would miss the next messages.
func checkAfter(folder inbox.Inbox, after int) error {
	highest, err := folder.Highest(after)
	if err == nil && after > highest {
		return fmt.Errorf("--after: no message in %s has had the number %d; the highest is %d", folder, after, highest)
	}
	return err
}

// numberNew gives the new messages their numbers and their marks. A message stays new while its sender is looked up.
func (d *display) numberNew(ctx context.Context) error {
	return d.inbox.ShowNew(ctx, func(e inbox.Entry) error {
		msg := d.openerWith(d.asker).Peek(e)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(msg.Cause, errRunning):
			return inbox.ErrLater
		case isTemporary(msg.Cause):
			d.mark(e, msg)
		case msg.Error == "":
			d.inbox.Marks().Set(e, inbox.Retry) // if this read ends before it prints the message, a plain read does
		}
		d.noteError(e, msg)
		d.formerOwner(e, msg)
		d.sequence.fresh[e.ID] = true
		return nil
	})
}

// showSequence prints the messages with the next numbers, up to one that waits for the lookup of its sender.
func (d *display) showSequence(ctx context.Context) error {
	entries, err := d.inbox.SeenAfter(d.sequence.printed)
	if err != nil {
		return err
	}
	for _, e := range entries {
		msg := d.open(e, d.asker)
		if isGone(e, msg) {
			continue
		}
		msg.New = d.sequence.fresh[e.ID]
		switch err := d.present(ctx, e, msg); {
		case errors.Is(err, inbox.ErrLater):
			return nil
		case err != nil:
			return err
		}
		d.sequence.printed = e.Number
		delete(d.sequence.fresh, e.ID)
	}
	return nil
}

// skipsRetry reports whether read --after leaves a marked entry alone. A higher number waits for its turn, and one that
// only lacks its printing waits for a plain read.
func (d *display) skipsRetry(u inbox.Unopened) bool {
	if d.sequence == nil {
		return false
	}
	onlyUnprinted := u.Sender == "" && !u.IsCompleted && !d.inbox.Marks().Has(u.Entry, inbox.Failed)
	return u.Number > d.sequence.printed || onlyUnprinted
}
