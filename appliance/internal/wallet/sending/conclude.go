package sending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

const (
	waitsInOutbox = "the message waits in the outbox for seven days, and each send and read tries it again"
	stillWaits    = "the message still waits in the outbox, as it did before"
	sendAsNew     = "to send the same text as a new message, run the command again; a send or reply with --again is never a repeat"
)

// conclude settles the letter after its last try, updates the outbox, and returns the command's error.
func (o *outgoing) conclude(ctx context.Context, t try) error {
	if errors.Is(t.err, outbox.ErrCancelled) {
		return cmp.Or(holdCancelled(o.slot, o.entry(), o.letter), t.err)
	}
	hasWaited := o.earlier.State == outbox.Waiting
	t.bySend, t.interrupted, t.otherOptions = true, ctx.Err() != nil, hasWaited && !reflect.DeepEqual(o.earlier.Options, o.options)
	next := settle(o.letter, t, time.Now())
	isOver, needsWarning := next.State == outbox.GivenUp, hasWaited || isLost(t.err)
	switch {
	case next.State == outbox.Sent:
		return o.confirm()
	case isOver && needsWarning:
		return o.giveUp(next, t.err)
	case hasWaited:
		return o.stillWaiting(next, t)
	case t.interrupted:
		return o.concludeInterrupted(ctx, t.err)
	case isOver && o.earlier.State != "": // the user may mend the command
		o.leaveAs(o.earlier.State)
		return notice.WithAdvice(t.err, "; this was a repeat of an earlier message, and --again sends a new one")
	case isOver && o.letter.MayHaveArrived() && !o.flags.NoOutbox:
		return o.giveUp(next, t.err)
	case isOver:
		o.leaveToRepeat(sent.Refused)
		return t.err
	case o.flags.NoOutbox && o.letter.Upload.HasBegun() && o.errSave == nil:
		o.leaveAs(o.letter.State)
		return fmt.Errorf("%w; the upload goes on only if you repeat the command %s", t.err, whenAgain(t.err))
	case o.flags.NoOutbox:
		o.leaveToRepeat(sent.NotSent)
		return fmt.Errorf("%w; the message is not put into the outbox, so send it again %s", t.err, whenAgain(t.err))
	}
	return o.wait(next, t)
}

// leaveAs saves the letter in a state in which the outbox does not try it.
func (o *outgoing) leaveAs(state outbox.State) error {
	o.letter.State, o.letter.Resumes = state, false
	return o.update()
}

// leaveToRepeat holds a letter that may have arrived, and removes any other.
func (o *outgoing) leaveToRepeat(state sent.State) {
	switch {
	case !o.letter.MayHaveArrived():
		o.forget(state)
	case o.errSave != nil:
		o.forget(sent.GivenUp)
	default:
		o.leaveAs(outbox.Held) // the saved letter can be repeated too
	}
}

// wait leaves the letter to the outbox.
func (o *outgoing) wait(next outbox.Letter, t try) error {
	err := t.err
	o.letter = next
	errSave := o.errSave
	if errSave == nil {
		errSave = o.slot.SyncParts()
	}
	isKept := errSave == nil && next.Resumes
	if errSave == nil {
		errSave = o.makingRoom(o.update)
	}
	switch {
	case errSave != nil && !isKept:
		o.leaveToRepeat(sent.NotSent)
		return fmt.Errorf("%w; send it again %s, because it cannot wait in the outbox: %v", err, whenAgain(err), errSave)
	case t.doubtful:
		return o.retrier.withCancelAdvice(o.waiting(err), o.entry())
	}
	return o.waiting(err)
}

// concludeInterrupted is conclude for a letter whose first send has got a signal. After Ctrl-C it goes only with a repeat.
func (o *outgoing) concludeInterrupted(ctx context.Context, err error) error {
	saved, mayGoOn := o.letter, o.flags.Again || cli.IsTerminated(ctx)
	switch isStopped := errors.Is(context.Cause(ctx), ErrStopped); {
	case isStopped && saved.MayHaveArrived():
		o.forget(sent.GivenUp)
		return fmt.Errorf("the message may have arrived, although %w", ErrStopped)
	case isStopped:
		o.forget(sent.Cancelled)
		return ErrStopped
	case o.errSave != nil && !saved.MayHaveArrived():
		o.forget(sent.NotSent)
		return fmt.Errorf("%w; the message was not sent", err)
	case o.errSave != nil:
		return fmt.Errorf("%w; the message may have arrived, so a repeat may show it twice: %v", err, o.errSave)
	case saved.Resumes && mayGoOn && o.slot.SyncParts() == nil:
		return cli.Temporary(o.waiting(err))
	}
	if errSave := o.leaveAs(saved.State); errSave != nil && saved.Resumes {
		return cli.Temporary(o.retrier.withCancelAdvice(o.waiting(fmt.Errorf("%w, and that cannot be saved: %v", err, errSave)), o.entry()))
	}
	return fmt.Errorf("%w; the message may not have arrived: repeat the command to send it, and it is shown once", err)
}

// waiting adds to an error that the letter waits, and what sends it.
func (o *outgoing) waiting(err error) error {
	if isLarge(o.letter) {
		return fmt.Errorf("%w; the message and its files wait in the outbox for seven days; to go on with the upload, run: %s", err, o.retrier.sendCommand())
	}
	return fmt.Errorf("%w; %s", err, waitsInOutbox)
}

// giveUp saves that the letter is given up, and adds that to the error.
func (o *outgoing) giveUp(end outbox.Letter, err error) error {
	if o.letter = end; o.errSave == nil {
		finish(o.slot, o.entry(), end)
	} else {
		o.forget(sent.GivenUp)
	}
	switch {
	case isLost(err):
		return fmt.Errorf("the message is given up, because %w; repeat the command to send it anew", err)
	case o.errSave != nil:
		return fmt.Errorf("%w; an earlier post of the message may have arrived", err)
	}
	return fmt.Errorf("%w; the message is given up, and may not have arrived%s", err, o.retrier.revivalAdvice(end))
}

// stillWaiting is conclude for a failed repeat of a waiting letter. The repeat's options replace the saved ones only if a
// first send with them would have been queued.
func (o *outgoing) stillWaiting(next outbox.Letter, t try) error {
	wouldFail := o.flags.NoOutbox || !cli.IsTemporary(t.err) || isUnfit(t.err)
	keepsOptions := t.otherOptions && wouldFail
	if !t.interrupted && !keepsOptions {
		o.letter, o.letter.Options = next, o.options
		o.update() // if saving fails, the letter still waits as it was
	}
	err := fmt.Errorf("%w; %s", t.err, stillWaits)
	switch {
	case t.doubtful:
		return o.retrier.withCancelAdvice(err, o.entry())
	case isLarge(o.letter):
		return fmt.Errorf("%w; to go on with the upload, run: %s", err, o.retrier.sendCommand())
	}
	return err
}

// confirm tells the front that the letter was sent, and only then removes it from the outbox. If the front fails, a repeat
// of the command still finds the envelope.
func (o *outgoing) confirm() error {
	o.letter.State = outbox.Sent
	warnOfLoopback(o.Sender, o.to.DID)
	if err := o.Notify(notice.Notice{Kind: notice.Sent, Text: cmp.Or(o.to.Name, string(o.to.DID))}); err != nil {
		return err
	}
	if o.earlier.State != "" {
		o.Notify.Warn("this was a retry of an earlier message, which the recipient sees only once: %s", sendAsNew)
	}
	o.forget(sent.Sent)
	return nil
}

// forget records the last state of the letter in its copy, and removes it from the outbox.
func (o *outgoing) forget(state sent.State) {
	o.entry().warnOfState(o.entry().copy().Close(state))
	if o.errSave != nil {
		return
	}
	if err := o.slot.Remove(); err != nil {
		o.Notify.Warn("the message stays in the outbox, so the same text would count as a retry of it: %v", err)
	}
}

// whenAgain says when an attempt that has failed with err may succeed.
func whenAgain(err error) string {
	if transport.LacksNode(err) {
		return "once there is a node"
	}
	return "later"
}
