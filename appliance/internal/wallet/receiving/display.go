package receiving

import (
	"cmp"
	"context"
	"errors"
	"io/fs"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
)

// display prints messages. A message whose sender is slow to look up lets the others pass, and a later pass prints it.
type display struct {
	*marker
	read     Reading
	screen   Screen
	senders  *lookups
	cursors  *cursors
	unopened paths.Cache[[]inbox.Unopened]
	remarks  []string // These wait for tell.

	asker      *asker        // the asker of the last pass
	earlier    []inbox.Entry // the earlier entries that the flags ask for, until they are printed
	sequence   *sequence     // nil without --after
	listFailed bool          // the unopened messages cannot be listed, which the user was told
	advised    bool          // the user was told which flags the numbers need
	shown      int
}

// newDisplay returns the display of a read. The caller must call finish.
func (r Reading) newDisplay(ctx context.Context, c collector, screen Screen, earlier []inbox.Entry) *display {
	d := &display{marker: newMarker(ctx, c.account, c.directory), read: r, screen: screen, senders: c.senders, cursors: c.cursors, earlier: earlier}
	d.opener.Folder = r.Attachments
	d.opener.AllFiles = len(r.Numbers) > 0
	if r.After != nil {
		d.sequence = &sequence{printed: int(*r.After), fresh: map[string]bool{}}
	}
	return d
}

// tell gives the notices that are ready. They follow the mail, which would push them off the screen.
func (d *display) tell() {
	for _, remark := range d.remarks {
		d.flags.Notify.Tell("%s", remark)
	}
	d.remarks, d.lastHeard = nil, ""
	if flags := d.flags.folderFlags(); flags != "" && d.shown > 0 && !d.advised {
		d.advised = true
		d.flags.Notify.Tell("these numbers belong to this mail folder: to use one with read, reply or contact add, also give%s", flags)
	}
	d.rotations.tell(d.opener.Contacts)
}

// finish gives the remaining notices, once their lookups have ended.
func (d *display) finish(ctx context.Context) {
	d.screen.Finish()
	d.tell()
	d.marker.close(ctx)
}

// readOnce prints the earlier and the new messages, then those whose senders were slow to look up, and last those that an
// earlier read could not open.
func (d *display) readOnce(ctx context.Context, c collector) error {
	retries := d.startRound(ctx)
	defer retries.close()
	err := d.showEarlier(ctx)
	if err != nil {
		return err
	}
	show := func() error { err = d.showAll(ctx); return err }
	var unfetched error // a relay that fails holds up no mail that is saved
	if d.read.Offline {
		c.collectOffline(ctx)
	} else {
		unfetched = c.collect(ctx, show)
	}
	for again := d.read.Offline || c.unsorted != nil || d.isWaiting(); again && err == nil; again = d.isWaiting() {
		c.senders.wait(ctx)
		err = cmp.Or(context.Cause(ctx), c.withInbox(show))
	}
	if err == nil {
		retries.addCompleted()
		err = retries.finish(ctx, func() error { return c.withInbox(func() error { return retries.show(ctx) }) })
	}
	if err == nil {
		d.warnOfUnopened(append(retries.failed, d.failed...))
	}
	return cmp.Or(err, unfetched)
}

// showEarlier begins a pass, and prints the earlier messages.
func (d *display) showEarlier(ctx context.Context) error {
	d.asker = d.senders.asker(maxMailDelay)
	if d.sequence != nil {
		return d.showSequence(ctx)
	}
	var late []inbox.Entry
	for len(d.earlier) > 0 {
		e := d.earlier[0]
		if msg := d.open(e, d.asker); !isGone(e, msg) {
			switch err := d.present(ctx, e, msg); {
			case errors.Is(err, inbox.ErrLater):
				late = append(late, e)
			case err != nil:
				return err
			}
		}
		d.earlier = d.earlier[1:]
	}
	d.earlier = late
	return nil
}

// isGone reports whether an entry was deleted since it was listed, or was a part that a message has claimed.
func isGone(e inbox.Entry, msg opening.Message) bool {
	return errors.Is(msg.Cause, fs.ErrNotExist) && !paths.IsTaken(e.Path)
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
func (d *display) present(ctx context.Context, e inbox.Entry, msg opening.Message) error {
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(msg.Cause, errRunning):
		return inbox.ErrLater
	case d.staysNew == e.ID:
		return inbox.ErrLater
	}
	return d.print(d.begin(e, msg))
}

// open opens one message, and saves its attachments.
func (d *display) open(e inbox.Entry, senders *asker) opening.Message {
	d.opener.OnlyFirst = d.savesOnlyFirst(e)
	msg, err := d.openerWith(senders).Open(e)
	d.noteUnsaved(e, err)
	return msg
}

// savesOnlyFirst returns Opener.OnlyFirst for an entry.
func (d *display) savesOnlyFirst(e inbox.Entry) bool {
	r := d.read
	return len(r.Numbers) == 0 && r.After == nil && r.Attachments == "" && !r.JSON && !d.inbox.Marks().Has(e, inbox.Failed)
}

// hasLookups reports whether a later pass has to use the results of lookups.
func (d *display) hasLookups() bool {
	return d.asker != nil && d.isWaiting() || len(d.rotations.waiting) > 0 || !d.senders.isEmpty()
}

// print prints a message, and then ends its marking.
func (d *display) print(k marking) error {
	d.shown++
	if err := d.screen.Show(k.Message); err != nil {
		return err
	}
	d.end(k)
	return nil
}
