package sendcmd

import (
	"fmt"
	"time"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
	"github.com/holdmail/holdmail/internal/verdict"
)

const (
	// largeLetter is the size from which an upload is worth avoiding, in bytes.
	largeLetter = 64 << 10
	// The pause of a large letter is half of the time that it has waited, between these limits.
	minUploadPause = time.Minute // unless the relay names another
	maxUploadPause = 4 * time.Hour

	// longSilence is the length from which a failed try is worth avoiding. The pause is then between the two limits.
	longSilence     = 20 * time.Second
	minSilencePause = 5 * time.Minute
	maxSilencePause = time.Hour
)

// nextTry returns when to upload an envelope again after a try that has ended with err, or zero for the next command. A
// relay reads all of an envelope before it finds the mailbox full.
func nextTry(waitsSince time.Time, size int, err error, now time.Time) time.Time {
	refusal := transport.FailureIn(err)
	if refusal.Verdict != verdict.RefusedForNow || size < largeLetter {
		return time.Time{}
	}
	least := minUploadPause
	if refusal.Wait > 0 {
		least = min(refusal.Wait, maxAskedPause)
	}
	return now.Add(min(max(now.Sub(waitsSince)/2, least), maxUploadPause))
}

// nextTryAfterSilence returns when to repeat a failed try that has lasted from start until now, or zero for the next
// command. Tor needs a minute or more to give up on a service that is off.
func nextTryAfterSilence(waitsSince, start, now time.Time) time.Time {
	if now.Sub(start) < longSilence {
		return time.Time{}
	}
	return now.Add(min(max(now.Sub(waitsSince)/2, minSilencePause), maxSilencePause))
}

// checkPause returns an error until the next try of a letter is due. It also is if the clock was set back.
func checkPause(l outbox.Letter, now time.Time) error {
	if left := l.NextTry.Sub(now); left <= 0 || left > maxUploadPause || l.IsExpired() {
		return nil
	}
	why := "its last try has failed after a long wait"
	if l.Size >= largeLetter {
		why = "it is large, and its last try has failed"
	}
	return fmt.Errorf("%s; the next try is after %s, or when you repeat its command", why, dateOf(l.NextTry))
}
