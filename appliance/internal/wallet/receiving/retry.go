package receiving

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
)

const (
	// retryFor is how long an unopened message is tried. After that it gets one last try, which needs a lookup.
	retryFor = 30 * 24 * time.Hour
	// maxRoundFailures ends the lookups of a round, so that a node that is down gets few requests for any number of messages.
	maxRoundFailures = 8
	// longWaitInterval is the time between two reads that wait for a node that hangs.
	longWaitInterval = 5 * time.Minute
	// maxRoundPause limits the time between two rounds of --follow.
	maxRoundPause = time.Minute
)

// failure is a message that stays unopened for now.
type failure struct {
	inbox.Unopened
	cause error
}

// round is one try of all messages that earlier passes have left unopened. It has its own lookups, so that those of new
// mail never queue behind them.
type round struct {
	display  *display
	senders  *lookups
	started  time.Time
	messages []inbox.Unopened // the messages that are not decided yet
	failed   []failure
}

// startRound begins the lookups for the unopened messages. The caller must call close.
func (d *display) startRound(ctx context.Context) *round {
	messages, err := d.unopened.Get(d.inbox.Marks().Unopened, d.inbox.Folders()...)
	if err != nil && !d.listFailed {
		d.flags.Notify.Warn("messages that have not opened cannot be tried again: %v", err)
	}
	d.listFailed = err != nil
	r := &round{display: d, senders: newLookups(ctx, d.senders.finder, maxRoundFailures), started: time.Now(), messages: slices.Clone(messages)}
	// Contacts come first and the others by chance, so that senders whose lookups always fail cannot use up each round.
	var contacts, strangers []did.ID
	for _, i := range rand.Perm(len(messages)) {
		id := messages[i].Sender
		if _, ok := d.opener.Contacts.Of(id); ok {
			contacts = append(contacts, id)
		} else if id != "" {
			strangers = append(strangers, id)
		}
	}
	for _, id := range slices.Concat(contacts, strangers) {
		r.senders.start(id)
	}
	return r
}

// addCompleted adds the messages that late parts have completed since the start of the round.
func (r *round) addCompleted() {
	marked, _ := r.display.inbox.Marks().Unopened() // startRound has warned of the error
	for _, u := range marked {
		if u.IsCompleted { // the round may know it by an earlier mark
			r.messages = append(slices.DeleteFunc(r.messages, func(known inbox.Unopened) bool { return known.ID == u.ID }), u)
		}
	}
}

func (r *round) close() { r.senders.close() }

// show prints the messages that open with the answers so far. It waits for no lookup.
func (r *round) show(ctx context.Context) error {
	senders := r.senders.asker(0)
	messages := r.messages
	r.messages = nil
	// The envelope of a message is read only when there is news of its sender.
	due := slices.DeleteFunc(messages, func(u inbox.Unopened) bool {
		if r.display.skipsRetry(u) {
			return true
		}
		if u.Sender == "" {
			return false
		}
		_, err := senders.party(u.Sender)
		return r.keeps(u, err)
	})
	return r.display.inbox.Marks().ShowUnopened(ctx, due, func(u inbox.Unopened) error {
		msg := r.display.open(u.Entry, senders)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case r.keeps(u, msg.Cause):
			return inbox.ErrLater
		case msg.Cause != nil:
			return r.display.flags.Notify.WarnEach([]string{fmt.Sprintf("message %d is not tried again: %s", u.Number, whyGivenUp(u, msg.Cause))})
		}
		r.display.cursors.expire(time.Now())
		k := r.display.begin(u.Entry, msg)
		k.unmarks = false // ShowUnopened removes the mark
		return r.display.print(k)
	})
}

// keeps reports whether a message stays unopened after err, and notes it for this round or the next.
func (r *round) keeps(u inbox.Unopened, err error) bool {
	switch {
	case errors.Is(err, errRunning):
		r.messages = append(r.messages, u)
	case !isTemporary(err) && !errors.Is(err, opening.ErrNotLookedUp):
		return false
	case isDueForLastTry(u) && !r.display.flags.Offline && !errors.Is(err, opening.ErrNotLookedUp):
		return false
	default:
		r.failed = append(r.failed, failure{u, err})
	}
	return true
}

func isDueForLastTry(u inbox.Unopened) bool { return time.Since(u.Since).Abs() > retryFor }

// finish calls show until each message is decided, or a read may wait no longer.
func (r *round) finish(ctx context.Context, show func() error) error {
	isLong := r.mayWaitLong()
	limited := ctx
	if !isLong {
		var cancel func()
		limited, cancel = context.WithDeadline(ctx, r.started.Add(maxMailDelay))
		defer cancel()
	}
	for inTime := true; inTime && len(r.messages) > 0; {
		inTime = r.senders.wait(limited)
		if err := show(); err != nil {
			return err
		}
	}
	if isLong && len(r.failed) > 0 && r.senders.wereSlow() {
		r.display.inbox.Marks().NoteWait() // after a failure, the next read waits again
	}
	for _, u := range r.messages {
		r.failed = append(r.failed, failure{u, errors.New("its lookup is slow")})
	}
	return context.Cause(ctx)
}

// mayWaitLong reports whether a read waits until the lookups end. Some must, because a node may be slow and work. A read
// with mail for its caller leaves that to another, unless a message has waited for long.
func (r *round) mayWaitLong() bool {
	isLongAgo := func(t time.Time) bool { return time.Since(t).Abs() > longWaitInterval }
	isOverdue := slices.ContainsFunc(r.messages, func(u inbox.Unopened) bool { return isLongAgo(u.Since) })
	return isLongAgo(r.display.inbox.Marks().Waited()) && (r.display.shown == 0 || isOverdue)
}

// pauseAfter returns the time until the next round of --follow: a quarter of the time that the latest message has waited.
func pauseAfter(failed []failure) time.Duration {
	if len(failed) == 0 {
		return 0
	}
	pause := maxRoundPause
	for _, f := range failed {
		pause = min(pause, time.Since(f.Since).Abs()/4)
	}
	return pause
}

// follower makes the passes and the rounds of --follow.
type follower struct {
	*display
	round *round // nil during a pause
	next  time.Time
	began bool // a round has ended

	files       paths.Watch
	isComplete  bool // the last call of show has left nothing for the next
	hasUnopened bool // the last round has left messages for the next
}

// isDue reports whether show has work. It reads no file.
func (f *follower) isDue() bool {
	return f.files.Changed(f.inbox.Folders()...) || !f.isComplete || f.hasLookups() || f.hasUnopened && !time.Now().Before(f.next)
}

// show prints what can be printed by now.
func (f *follower) show(ctx context.Context) error {
	defer f.tell()
	f.contactsStale, f.isComplete = true, false
	wasWaiting := f.isWaiting()
	err := f.showAll(ctx)
	f.senders.forget(f.asker.late)
	if wasWaiting {
		f.cursors.expire(time.Now())
	}
	if len(f.failed) > 0 {
		f.warnOfUnopened(f.failed)
		f.failed, f.next = nil, time.Time{}
		return err // the next call tries them again
	}
	if err != nil {
		return err
	}
	err = f.retry(ctx)
	f.isComplete = err == nil && f.round == nil
	return err
}

// retry goes on with the round, or begins one if that is due.
func (f *follower) retry(ctx context.Context) error {
	if f.round == nil {
		if time.Now().Before(f.next) {
			return nil
		}
		f.round = f.startRound(ctx)
	}
	err := f.round.show(ctx)
	if len(f.round.messages) == 0 {
		if !f.began {
			f.warnOfUnopened(f.round.failed)
		}
		f.hasUnopened = len(f.round.failed) > 0 || f.listFailed
		f.began, f.next = true, time.Now().Add(pauseAfter(f.round.failed))
		f.close()
	}
	return err
}

// close ends the round, if there is one.
func (f *follower) close() {
	if f.round != nil {
		f.round.close()
		f.round = nil
	}
}

// warnOfUnopened says which messages wait for another try, in at most two lines.
func (d *display) warnOfUnopened(failed []failure) {
	var byAnyRead, byLookUp []failure
	counted := map[string]bool{}
	for _, f := range failed {
		switch {
		case counted[f.ID]:
		case isDueForLastTry(f.Unopened) && f.Sender != "" && f.Sender.Method() != "cid": // its owner may never want the lookup
		case f.Sender != "" && f.Sender.Method() != "cid", errors.Is(f.cause, opening.ErrNotLookedUp) && !isTemporary(f.cause):
			byLookUp = append(byLookUp, f)
		default:
			byAnyRead = append(byAnyRead, f)
		}
		counted[f.ID] = true
	}
	d.warnOfWaiting(byAnyRead, "holdmail read")
	d.warnOfWaiting(byLookUp, "holdmail read --look-up")
}

func (d *display) warnOfWaiting(failed []failure, command string) {
	if len(failed) == 0 {
		return
	}
	first := failed[max(0, slices.IndexFunc(failed, func(f failure) bool { return !errors.Is(f.cause, errPostponed) }))]
	subject := fmt.Sprintf("message %d waits", first.Number)
	if len(failed) > 1 {
		subject = fmt.Sprintf("message %d and %d more wait", first.Number, len(failed)-1)
	}
	d.flags.Notify.Warn("%s for another try by %q: %v", subject, command, reasonOf(first.cause))
}

// reasonOf returns the error of the lookup if that is why a message has not opened.
func reasonOf(cause error) error {
	if unknown, ok := errors.AsType[*didcrypt.SenderError](cause); ok {
		return unknown.Err
	}
	return cause
}

// whyGivenUp says why a message has not opened, and what may open it.
func whyGivenUp(u inbox.Unopened, cause error) string {
	if unknown, ok := errors.AsType[*didcrypt.SenderError](cause); ok {
		return opening.WhyUnopened(u.Number, unknown.Sender, unknown.Err)
	}
	return fmt.Sprintf("%v; %s", cause, tryByHand(u.Number, u.Sender))
}

func tryByHand(number int, sender did.ID) string {
	return fmt.Sprintf("%q tries it once more", opening.CommandFor(number, sender))
}
