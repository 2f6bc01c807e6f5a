package sending

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

const (
	// largeLetterBytes is the size from which a temporary refusal triggers a backoff, to avoid repeated uploads.
	largeLetterBytes = 64 << 10
	// A large letter's backoff is half its age, clamped to these limits.
	minUploadPause = time.Minute // the relay's Retry-After replaces this minimum
	maxUploadPause = 4 * time.Hour

	// longSilence is how long a failed attempt must block a command to trigger a backoff. That backoff is half the letter's
	// age, clamped to the two limits below.
	longSilence     = 20 * time.Second
	minSilencePause = 5 * time.Minute
	maxSilencePause = time.Hour
)

var errNewKeys = errors.New("the recipient has changed their keys, and could not open it")

// try is the outcome of one attempt to deliver a letter, over all its routes.
type try struct {
	err      error // nil if the letter has arrived
	tooLarge bool  // a route has refused its size
	doubtful bool  // a route's refusal may not have come from a relay
	hasMoved bool  // a relay has confirmed a part
	// delay is how long the attempt blocked the command, excluding the backoffs and earlier rounds of --retry.
	delay time.Duration
	wait  time.Duration // before another attempt of this command; it may be transport.Never

	interrupted  bool
	bySend       bool // made by the letter's own send command, not by the Retrier
	otherOptions bool // a repeat of a waiting letter, with different options
}

// settle returns l in its state after attempt t: sent, given up, or waiting with any backoff. An interrupted
// attempt leaves l as it is. First attempts and retries both use it. The caller saves the result and tells the user.
func settle(l outbox.Letter, t try, now time.Time) outbox.Letter {
	failure := transport.FailureIn(t.err)
	switch {
	case t.err == nil:
		return ended(l, outbox.Sent, nil, now)
	case t.interrupted:
		return l
	case isUseless(t.err):
		return ended(l, outbox.GivenUp, t.err, now)
	case l.State != outbox.Waiting && !cli.IsTemporary(t.err),
		failure.Verdict == verdict.RefusedForGood && !t.otherOptions,
		errors.Is(t.err, errTooLate):
		return givenUp(l, t.err, now)
	case now.After(l.Until()) && !t.bySend && mayBeLast(t.err):
		return givenUp(l, fmt.Errorf("it has waited for seven days, and its last try has failed: %w", t.err), now)
	}
	// Another reason needs a write to the disk, so a try that has only failed as before keeps the first one.
	isNewlyTooLarge := t.tooLarge && !l.TooLarge
	if t.bySend || isUntried(l) || isNewlyTooLarge || t.hasMoved || t.doubtful || isUnfit(t.err) {
		l = withReason(l, t.err)
	}
	l.State = outbox.Waiting
	l.TooLarge = l.TooLarge || t.tooLarge
	l.NextTry = time.Time{}
	switch {
	case l.Upload != nil && failure.RateLimited: // the next try goes on where this one has stopped
		return l
	case errors.Is(t.err, errTooSlow), errors.Is(t.err, transport.ErrPartsLost): // each try costs as much as a refused upload
		failure.Verdict = verdict.RefusedForNow
	}
	if pause := pauseAfter(failure, l.Size, t.delay, now.Sub(l.Since)); pause > 0 {
		l.NextTry = now.Add(pause)
	}
	return l
}

// withReason returns l with err as its reason.
func withReason(l outbox.Letter, err error) outbox.Letter {
	if l.Reason, l.Brief = err.Error(), notice.Brief(err); l.Brief == l.Reason {
		l.Brief = ""
	}
	return l
}

// isUntried reports whether a letter has been left to the Retrier, and has had no attempt yet.
func isUntried(l outbox.Letter) bool { return l.Upload != nil && l.Reason == "" }

// ended returns what the outbox remembers of a letter that has ended, and whose content is of no further use.
func ended(l outbox.Letter, state outbox.State, why error, now time.Time) outbox.Letter {
	l = outbox.Letter{ID: l.ID, State: state, Since: now, Place: l.Place, Identity: l.Identity, To: l.To, Name: l.Name}
	if why == nil {
		return l
	}
	return withReason(l, why)
}

// givenUp returns a letter that has ended, and keeps its content, which may be the only copy of a file. A new try posts all its parts.
func givenUp(l outbox.Letter, why error, now time.Time) outbox.Letter {
	l.State, l.Since, l.NextTry = outbox.GivenUp, now, time.Time{}
	if l.Upload != nil {
		unconfirmed := *l.Upload
		l.Upload, unconfirmed.Progress = &unconfirmed, nil
	}
	return withReason(l, why)
}

// mayBeLast reports whether err may end an expired letter. A missing identity does not. Neither does an out-of-date
// certificate, because a wrong clock would explain both that error and the letter's expiry.
func mayBeLast(err error) bool {
	return !transport.IsOutOfDate(err) && !errors.Is(err, errNoSender)
}

// pauseAfter returns the backoff after a failure, or 0. size is in bytes, held is how long the attempt blocked the
// command, and waited is the letter's age.
func pauseAfter(f transport.Failure, size int64, held, waited time.Duration) (pause time.Duration) {
	// A relay reads all of an envelope before it finds the mailbox full.
	if f.Verdict == verdict.RefusedForNow && size >= largeLetterBytes {
		least := minUploadPause
		if f.Wait > 0 {
			least = min(f.Wait, maxAskedPause)
		}
		pause = min(max(waited/2, least), maxUploadPause)
	}
	// Tor needs a minute or more to give up on a service that is off.
	if held >= longSilence {
		pause = max(pause, min(max(waited/2, minSilencePause), maxSilencePause))
	}
	return pause
}

// checkPause returns an error while l is in backoff. It ignores the backoff if l has expired, or if NextTry is so far
// ahead that the clock must have been set back.
func checkPause(l outbox.Letter, now time.Time) error {
	if left := l.NextTry.Sub(now); left <= 0 || left > maxUploadPause || l.IsExpired() {
		return nil
	}
	why := "its last try has failed after a long wait"
	if l.Size >= largeLetterBytes {
		why = "it is large, and its last try has failed"
	}
	return fmt.Errorf(`%s; the next try is after %s, or when you run "outbox --send" at a terminal`, why, dateOf(l.NextTry))
}
