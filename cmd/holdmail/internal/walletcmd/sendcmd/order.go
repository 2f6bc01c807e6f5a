package sendcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
)

// goesBefore reports whether a letter goes before a newer one. A much smaller one may overtake it, because a full mailbox
// may still have room for that. Any smaller one overtakes a letter that was refused for its size.
func (e entry) goesBefore(newer entry) bool {
	if e.TooLarge {
		return newer.Size >= e.Size
	}
	return newer.Size >= e.Size/2
}

// delaysAll reports whether the letters that are left show more than a refusal of themselves.
func (left queue) delaysAll() bool {
	return slices.ContainsFunc(left, func(e entry) bool { return !e.TooLarge && !e.doubtful })
}

// blockerOf returns the first of the letters that are left after their turn for which a newer one must wait. A failed
// try says nothing about other options, but a letter that pauses has not been tried. A doubtful refusal holds up nothing.
func (left queue) blockerOf(newer entry) (entry, bool) {
	for _, e := range left {
		pauses := checkPause(e.Letter, time.Now()) != nil
		if !e.doubtful && e.goesBefore(newer) && (pauses || hasSameOptions(e.Letter, newer.Letter)) {
			return e, true
		}
	}
	return entry{}, false
}

// endPauses makes all letters due if one of them goes before the letter of a send. That send would upload as much itself.
func (q queue) endPauses(newer entry) {
	if slices.ContainsFunc(q, func(e entry) bool { return e.goesBefore(newer) }) {
		for i := range q {
			q[i].NextTry = time.Time{}
		}
	}
}

// sendOlder tries the chosen letters, which are for the recipient of o, and returns those that are left. While one of
// them holds up o, it retries as for o itself, and in the end returns a temporary error.
func (o *outgoing) sendOlder(ctx context.Context, p Retrier, chosen func(outbox.Letter) bool) (left queue, err error) {
	p, tell := p.withOutage()
	defer tell()
	own := entry{Letter: o.letter}
	own.Size = int64(len(o.envelope))
	var warnings []string
	err = o.Retry(ctx, func() error {
		var queues []queue
		queues, warnings = p.pruneAndQueue(chosen)
		older := slices.Concat(queues...)
		older.endPauses(own)
		left = p.tryQueue(ctx, older)
		p.until = o.Until // from now on, each try is a retry
		// After an error that fails a first send, such as a proxy's size limit, the letter needs an answer of its own.
		delayed := slices.DeleteFunc(slices.Clone(left), func(e entry) bool { return !cli.IsTemporary(e.cause) })
		blocker, found := delayed.blockerOf(own)
		if !found {
			return nil
		}
		o.letter.NoFallback = blocker.NoFallback // it has had no try of its own to decide that
		return blocker.cause
	})
	if ctx.Err() != nil {
		return left, context.Cause(ctx)
	}
	cli.WarnEach(warnings)
	p.outage.report(left)
	if slices.ContainsFunc(left, func(e entry) bool { return e.doubtful }) {
		o.keepOrder(p, chosen, own)
	}
	if err != nil { // the result drops the verdict, which is about the other letter
		why := cmp.Or(cli.ProxyOutage(err), errors.New(err.Error()))
		return left, cli.Temporary(fmt.Errorf("an older letter to this recipient goes first: %w", why))
	}
	return left, nil
}

// keepOrder makes each retry of o begin with the chosen letters, so that they go first if a proxy stops refusing all.
func (o *outgoing) keepOrder(p Retrier, chosen func(outbox.Letter) bool, own entry) {
	pause := o.Pause
	o.Pause = func(ctx context.Context, d time.Duration, why error) error {
		if err := pause(ctx, d, why); err != nil {
			return err
		}
		queues, _ := p.pruneAndQueue(chosen) // the sender has had the warnings
		older := slices.Concat(queues...)
		older.endPauses(own)
		p.tryQueue(ctx, older)
		return context.Cause(ctx)
	}
}
