package sending

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
)

// goesBefore reports whether e must be sent before newer. A letter less than half as large may overtake e, because a full
// mailbox may still have room for it. If e was refused as too large, any smaller letter may, and so may one that
// can go in parts while e cannot.
func (e entry) goesBefore(newer entry) bool {
	if e.TooLarge {
		hasAnotherShape := newer.mayGoInParts() && !e.mayGoInParts()
		return newer.Size >= e.Size && !hasAnotherShape
	}
	return newer.Size >= e.Size/2
}

func (e entry) mayGoInParts() bool { return e.Upload != nil || e.Draft }

// delaysAll reports whether an unsent letter waits for a reason that may affect any letter to this recipient. A size limit
// or a doubtful refusal may concern one letter only, and a letter that was left to another command has not failed.
func (left queue) delaysAll() bool {
	return slices.ContainsFunc(left, func(e entry) bool { return !e.TooLarge && !e.doubtful && !errors.Is(e.cause, errLeft) })
}

// blockerOf returns the first unsent letter that newer must wait behind. A letter that just failed blocks only letters
// with the same options, since other options may work. A letter in backoff was not attempted, so it blocks regardless of
// options. A doubtful refusal blocks nothing.
func (left queue) blockerOf(newer entry) (entry, bool) {
	for _, e := range left {
		pauses := checkPause(e.Letter, time.Now()) != nil
		if !e.doubtful && e.goesBefore(newer) && (pauses || hasSameOptions(e.Letter, newer.Letter)) {
			return e, true
		}
	}
	return entry{}, false
}

// makeWayFor marks the letters in q that must go before newer, the letter being sent now. If there is one, it clears the
// backoff of all. A backoff would save little, because this send is about to upload a similar amount anyway.
func (q queue) makeWayFor(newer entry) {
	followers := queue{newer}
	for i, e := range slices.Backward(q) {
		if q[i].isAwaited = slices.ContainsFunc(followers, e.goesBefore); q[i].isAwaited {
			followers = append(followers, e)
		}
	}
	if len(followers) > 1 {
		for i := range q {
			q[i].NextTry = time.Time{}
		}
	}
}

var errLeft = errors.New("this command leaves large files alone")

// isLarge reports whether the upload of a letter would hold up a command that has other work.
func isLarge(l outbox.Letter) bool { return l.Upload != nil && l.Upload.Bytes > MaxWholeBytes }

// isLong reports whether a letter is an upload that takes so long that a page does not wait for it, and that texts overtake it.
func isLong(l outbox.Letter) bool { return l.Upload != nil && l.Upload.Bytes > usualWholeBytes }

// uploadsAll reports whether the command is there to send what waits, however long that takes.
func (p Retrier) uploadsAll() bool { return p.follows || p.onlySends }

// leftToOthers returns an error if a letter is too large for this command, or for the time of an upload.
func (p Retrier) leftToOthers(e entry) error {
	switch {
	case p.during != nil && (e.Upload != nil || e.Draft || p.during.goesBefore(e)):
		return errLeft
	case p.uploadsAll() || e.isAwaited || !isLarge(e.Letter):
		return nil
	case p.besideFollow || e.box.IsBusy(e.ID):
		return cli.Temporary(outbox.ErrBusy)
	}
	return fmt.Errorf("%w; to upload them, run: %s", errLeft, p.sendCommand())
}

// letOvertake tries the letters that need not follow an upload, also those that begin to wait meanwhile, until stop is
// called. Their failures are left to the command's next look at them.
func (p Retrier) letOvertake(ctx context.Context, upload entry) (stop func()) {
	p.during = &upload
	stopped, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		var plans map[string]*schedule
		for ended := error(nil); ended == nil; ended = times.Sleep(stopped, outboxInterval) {
			queues, _ := p.pruneAndQueue(func(l outbox.Letter) bool {
				return l.ID != upload.ID && l.To.Canonical() == upload.To.Canonical()
			})
			plans = plansFor(queues, plans)
			for _, q := range queues {
				if plan := plans[q[0].queueName()]; plan.isDue(time.Now()) {
					plan.failed(delayOf(p.tryQueue(ctx, q)), time.Now())
				}
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
