package sendcmd

import (
	"errors"
	"testing"
	"time"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
	"github.com/holdmail/holdmail/internal/verdict"
)

func TestOnlyALargeLetterThatIsRefusedForNowPauses(t *testing.T) {
	for _, tt := range []struct {
		name         string
		status, size int
		want         int32 // uploads
	}{
		{"a large one for a full mailbox", 429, largeLetter, 1},
		{"a small one", 429, largeLetter - 1, 3},
		{"the relay is off", 502, largeLetter, 3},
	} {
		to, posts := answering(t, tt.status, "")
		p := Retrier{mail: t.TempDir()}
		slot, err := outbox.In(p.mail).Lock(outbox.ID([32]byte{1}))
		if err != nil {
			t.Fatal(err)
		}
		wallettest.WantError(t, slot.Save(waitingFor(to), make([]byte, tt.size)), "")
		slot.Unlock()
		for range 3 {
			p.RetryAll(t.Context(), false)
		}
		if posts.Load() != tt.want || statesIn(p) != outbox.Waiting {
			t.Errorf("%s: %q after %d uploads, want it to wait after %d", tt.name, statesIn(p), posts.Load(), tt.want)
		}
	}
}

func TestThePauseGrowsWithTheWait(t *testing.T) {
	now := time.Now()
	for _, tt := range []struct{ waited, asked, want time.Duration }{
		{0, 0, time.Minute},
		{0, 5 * time.Second, 5 * time.Second},
		{time.Hour, time.Minute, 30 * time.Minute},
		{0, 1000 * time.Hour, time.Hour},
		{72 * time.Hour, 0, 4 * time.Hour},
	} {
		if got := nextTry(now.Add(-tt.waited), largeLetter, transport.Failure{Verdict: verdict.RefusedForNow, Wait: tt.asked}, now).Sub(now); got != tt.want {
			t.Errorf("after %v, and asked for %v, the pause is %v, want %v", tt.waited, tt.asked, got, tt.want)
		}
	}
	if got := nextTry(now, largeLetter, errors.New("no route"), now); !got.IsZero() {
		t.Errorf("an outage gives a pause until %v", got)
	}
}

func TestAPauseEnds(t *testing.T) {
	now := time.Now()
	for name, l := range map[string]outbox.Letter{
		"at its time":                {Since: now, NextTry: now},
		"when the clock is set back": {Since: now, NextTry: now.Add(maxUploadPause + time.Minute)},
		"for the last try":           {Since: now.Add(-outbox.TTL - time.Minute), NextTry: now.Add(time.Hour)},
	} {
		if err := checkPause(l, now); err != nil {
			t.Errorf("not %s: %v", name, err)
		}
	}
}
