package sending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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

// conclude settles the letter after attempt t, updates the outbox, and returns the command's error.
func (o *ownLetter) conclude(ctx context.Context, t try) error {
	if o.isLeftToRetrier() || errors.Is(t.err, outbox.ErrCancelled) {
		return t.err
	}
	hasWaited, isInParts := o.earlier.State == outbox.Waiting, o.letter.Upload != nil
	t.bySend, t.interrupted, t.otherOptions = true, ctx.Err() != nil, hasWaited && !hasSameOptions(o.earlier, o.letter)
	o.letter.Size = o.size()
	o.letter = settle(o.letter, t, time.Now())
	switch {
	case o.letter.State == outbox.Sent:
		return o.confirm()
	case hasWaited:
		return o.concludeRepeat(t)
	case o.letter.State == outbox.Started && o.errSave != nil:
		return fmt.Errorf("%w; the message may have arrived, so a repeat may show it twice: %v", t.err, o.errSave)
	case o.letter.State == outbox.Started:
		return o.concludeInterrupted(ctx, t.err)
	case o.letter.State == outbox.GivenUp && isLost(t.err):
		return o.giveUp(t.err)
	case o.letter.State == outbox.GivenUp:
		if o.earlier.State == "" {
			o.forget()
		} else {
			o.holdBack() // after a failure, a later try meets the same refusal
		}
		o.endFirstTry(sent.Refused)
		return t.err
	case o.noOutbox && isInParts && !o.isForgetful():
		return fmt.Errorf("%w; the upload goes on only if you repeat the command %s", t.err, whenAgain(t.err))
	case o.noOutbox:
		o.endFirstTry(sent.NotSent)
		return fmt.Errorf("%w; the message is not put into the outbox, so send it again %s", t.err, whenAgain(t.err))
	}
	isKept := o.errSave == nil && o.letter.Resumes
	if o.save(); o.errSave != nil && !isKept {
		o.endFirstTry(sent.NotSent)
		return notKept(t.err, o.errSave)
	}
	o.unsent().Forget() // the file rarely exists, and expires if this fails
	return o.waiting(t.err)
}

// concludeInterrupted is conclude for a letter whose first send has got a signal. After Ctrl-C it goes only with a repeat.
func (o *ownLetter) concludeInterrupted(ctx context.Context, err error) error {
	if o.letter.Again || (o.letter.Resumes && cli.IsTerminated(ctx)) {
		return cli.Temporary(o.waiting(err))
	}
	if errSave := o.holdBack(); errSave != nil {
		return cli.Temporary(o.retrier.withCancelAdvice(o.waiting(fmt.Errorf("%w, and that cannot be saved: %v", err, errSave)), o.at))
	}
	return fmt.Errorf("%w; the message may not have arrived: repeat the command to send it, and it is shown once", err)
}

// holdBack keeps the outbox from finishing the saved letter by itself.
func (o *ownLetter) holdBack() error {
	if !o.letter.Resumes || o.slot == nil {
		return nil
	}
	return o.slot.Change(func(l *outbox.Letter) { l.Resumes = false })
}

// waiting adds to an error that the letter waits, and what sends it.
func (o *ownLetter) waiting(err error) error {
	if isLarge(o.letter) {
		return fmt.Errorf("%w; the message and its files wait in the outbox for seven days; to go on with the upload, run: %s", err, o.retrier.sendCommand())
	}
	return fmt.Errorf("%w; %s", err, waitsInOutbox)
}

// giveUp saves that the letter is given up, and adds that to the error.
func (o *ownLetter) giveUp(err error) error {
	if !o.isForgetful() {
		finish(o.slot, entry{Letter: o.letter, box: o.at.box, notify: o.Notify}, o.letter, o.envelope)
	}
	if isLost(err) {
		return fmt.Errorf("the message is given up, because %w; repeat the command to send it anew", err)
	}
	return fmt.Errorf("%w; the message is given up%s", err, o.retrier.revivalAdvice(o.letter))
}

// concludeRepeat is conclude for a failed repeat of a waiting letter. The repeat's options replace the saved ones only if
// a first send with them would have been queued.
func (o *ownLetter) concludeRepeat(t try) error {
	if o.letter.State == outbox.GivenUp {
		return o.giveUp(t.err)
	}
	keepsOptions := t.otherOptions && (o.noOutbox || !cli.IsTemporary(t.err) || isUnfit(t.err))
	if !t.interrupted && !keepsOptions && o.envelope != nil {
		o.save() // if saving fails, the previously saved letter still waits
	}
	if isLarge(o.letter) {
		return fmt.Errorf("%w; %s; to go on with the upload, run: %s", t.err, stillWaits, o.retrier.sendCommand())
	}
	return fmt.Errorf("%w; %s", t.err, stillWaits)
}

// confirm tells the front that the letter was sent, and only then removes it from the outbox. If the front fails, a repeat
// of the command still finds the envelope.
func (o *ownLetter) confirm() error {
	o.at.copy().End(sent.Sent) // Close reports a failure
	warnOfLoopback(o.Sender, o.to.DID)
	if err := o.Notify(notice.Notice{Kind: notice.Sent, Text: cmp.Or(o.to.Name, string(o.to.DID))}); err != nil {
		return err
	}
	if o.earlier.State != "" {
		o.Notify.Warn("this was a retry of an earlier message, which the recipient sees only once: %s", sendAsNew)
	}
	if o.forget() {
		o.at.warnOfState(o.at.copy().Close(sent.Sent))
	}
	return nil
}

// forget removes the letter from the outbox, and reports whether it is gone.
func (o *ownLetter) forget() bool {
	o.unsent().Forget() // the file rarely exists, and expires if this fails
	if o.slot == nil {
		return true
	}
	err := o.slot.Remove()
	if err != nil {
		o.Notify.Warn("the message stays in the outbox, so the same text would count as a retry of it: %v", err)
	}
	return err == nil
}

// notKept adds to err that the letter could not be queued, and why, so the user must send it again.
func notKept(err, why error) error {
	return fmt.Errorf("%w; send it again %s, because it cannot wait in the outbox: %v", err, whenAgain(err), why)
}

// whenAgain says when an attempt that has failed with err may succeed.
func whenAgain(err error) string {
	if transport.LacksNode(err) {
		return "once there is a node"
	}
	return "later"
}
