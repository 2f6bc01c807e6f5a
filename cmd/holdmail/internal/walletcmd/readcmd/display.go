package readcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/letter"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// display prints messages. A message whose sender is slow to look up lets the others pass, and a later pass prints it.
type display struct {
	flags   Read
	inbox   inbox.Inbox
	opener  letter.Opener
	senders *lookups
	places  *places

	asker   *asker        // of the last pass
	earlier []inbox.Entry // that the flags ask for, and that are not printed yet
	failed  []failure     // since the last warning
	stale   bool          // the contacts may have changed
	warned  bool          // of an attachment that other users can read
	blind   bool          // the unopened messages cannot be listed, which the user was told
	shown   int
	unsaved error // the first error of saving a part of a message
}

func (r Read) newDisplay(c collector, earlier []inbox.Entry) *display {
	d := &display{flags: r, inbox: c.inbox, opener: c.opener(), senders: c.senders, places: c.places, earlier: earlier}
	d.opener.Folder = r.Attachments
	d.opener.AllFiles = len(r.Numbers) > 0
	var err error
	if d.opener.Contacts, err = r.ReadBook(); err != nil {
		cli.Warn("senders are shown without their names: %v", err)
	}
	return d
}

// opener returns an Opener for the owner's mail, without contacts and without a Lookup.
func (c collector) opener() letter.Opener {
	return letter.Opener{Inbox: c.inbox, Secrets: wallet.SecretsOf(c.owner), MaxBytes: c.maxAnswer}
}

// showEarlier begins a pass, and prints the earlier messages.
func (d *display) showEarlier(ctx context.Context) error {
	d.asker = d.senders.asker(patience)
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
	l := d.open(e, d.asker)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(l.Cause, errRunning):
		return inbox.ErrLater
	case mayPass(l.Cause):
		d.mark(e, l)
		return d.print(l)
	case errors.Is(l.Cause, letter.ErrNotLookedUp) || !d.inbox.IsUnopened(e):
		return d.print(l)
	}
	l.New = l.New || l.Cause == nil
	if err := d.print(l); err != nil {
		return err
	}
	if err := d.inbox.Unmark(e); err != nil {
		d.unsaved = cmp.Or(d.unsaved, fmt.Errorf("message %d may be printed again: %w", e.Number, err))
	}
	return nil
}

// mark has a later read try a letter again.
func (d *display) mark(e inbox.Entry, l letter.Letter) {
	if !e.IsNew() && errors.Is(l.Cause, errPutOff) {
		return // nothing was learned that could change the earlier result
	}
	sender := did.ID(l.Claimed)
	if err := d.inbox.MarkUnopened(e, sender); err != nil {
		cli.Warn("message %d is not tried again, because that cannot be saved: %v; %s", e.Number, err, tryByHand(e))
		return
	}
	d.failed = append(d.failed, failure{inbox.Unopened{Entry: e, Sender: sender, Since: time.Now()}, l.Cause})
}

// open opens one message, and saves its attachments.
func (d *display) open(e inbox.Entry, senders *asker) letter.Letter {
	if d.stale {
		if list, err := d.flags.ReadBook(); err == nil {
			d.opener.Contacts = list
		}
		d.stale = false
	}
	d.opener.Lookup = senders.party
	l, err := d.opener.Open(e)
	if err != nil {
		d.unsaved = cmp.Or(d.unsaved, fmt.Errorf("part of message %d was not saved; run \"holdmail read %[1]d\" to retry: %w", e.Number, err))
	}
	return l
}

func (d *display) print(l letter.Letter) error {
	for _, a := range l.Attachments {
		d.warned = d.warned || a.Path != "" && cli.WarnIfReadable(a.Path)
	}
	d.shown++
	defer cli.HideTransfers()()
	if d.flags.JSON {
		return l.WriteJSON(os.Stdout)
	}
	return l.Print(os.Stdout, time.Local, cli.Columns(os.Stdout))
}
