package sendcmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
)

const (
	// largeLetterBytes is the size from which an upload is worth avoiding.
	largeLetterBytes = 64 << 10
	// The pause of a large letter is half of the time that it has waited, between these limits.
	minUploadPause = time.Minute // it applies unless the relay names another pause
	maxUploadPause = 4 * time.Hour

	// longSilence is the length from which a failed try is worth avoiding. The pause is then between the two limits.
	longSilence     = 20 * time.Second
	minSilencePause = 5 * time.Minute
	maxSilencePause = time.Hour
)

var errNewKeys = errors.New("the recipient has changed their keys, and could not open it")

// try is what one try of a letter has shown, at all routes together.
type try struct {
	err      error // nil if the letter has arrived
	tooLarge bool  // a route has refused its size
	doubtful bool  // a route has refused it without a relay's word
	// delay is how long the try has held up a command, without the pauses and earlier tries of --retry.
	delay time.Duration

	interrupted  bool
	bySend       bool // its sender is present, and has asked for this try
	otherOptions bool // it has repeated a waiting letter with other options
}

// settle returns a letter as a try leaves it: sent, given up, or waiting with its pause. An interrupted try changes nothing.
// It decides for the first try and for all later ones. The caller saves the result, and tells the sender.
func settle(l outbox.Letter, t try, now time.Time) outbox.Letter {
	failure := transport.FailureIn(t.err)
	switch {
	case t.err == nil:
		return ended(l, outbox.Sent, "", now)
	case t.interrupted:
		return l
	case l.State == outbox.Started && !cli.IsTemporary(t.err),
		failure.Verdict == client.RefusedForGood && !t.otherOptions,
		errors.Is(t.err, errNewKeys):
		return ended(l, outbox.GivenUp, t.err.Error(), now)
	case now.After(l.Until()) && !t.bySend && mayBeLast(t.err):
		return ended(l, outbox.GivenUp, fmt.Sprintf("it has waited for seven days, and its last try has failed: %v", t.err), now)
	}
	if t.bySend || t.tooLarge && !l.TooLarge {
		l.Reason = t.err.Error()
	}
	l.State = outbox.Waiting
	l.TooLarge = l.TooLarge || t.tooLarge
	l.NextTry = time.Time{}
	if pause := pauseAfter(failure, l.Size, t.delay, now.Sub(l.Since)); pause > 0 {
		l.NextTry = now.Add(pause)
	}
	return l
}

// ended returns what the outbox remembers of a letter that has ended.
func ended(l outbox.Letter, state outbox.State, reason string, now time.Time) outbox.Letter {
	return outbox.Letter{ID: l.ID, State: state, Since: now, Identity: l.Identity, To: l.To, Name: l.Name, Reason: reason}
}

// mayBeLast reports whether an error may end a letter whose time is over. A certificate that is not valid now does not: a
// wrong clock causes both.
func mayBeLast(err error) bool {
	return !transport.IsOutOfDate(err) && !errors.Is(err, errNoSender)
}

// pauseAfter returns how long other commands leave a letter alone after a failure, or 0. The size is in bytes.
func pauseAfter(f transport.Failure, size int64, held, waited time.Duration) (pause time.Duration) {
	// A relay reads all of an envelope before it finds the mailbox full.
	if f.Verdict == client.RefusedForNow && size >= largeLetterBytes {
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

// checkPause returns an error until the next try of a letter is due. It also is if the clock was set back.
func checkPause(l outbox.Letter, now time.Time) error {
	if left := l.NextTry.Sub(now); left <= 0 || left > maxUploadPause || l.IsExpired() {
		return nil
	}
	why := "its last try has failed after a long wait"
	if l.Size >= largeLetterBytes {
		why = "it is large, and its last try has failed"
	}
	if l.Again {
		return fmt.Errorf("%s; the next try is after %s", why, dateOf(l.NextTry))
	}
	return fmt.Errorf("%s; the next try is after %s, or when you repeat its command", why, dateOf(l.NextTry))
}
