package sendcmd

import (
	"errors"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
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
	refused := func(asked time.Duration) error {
		return transport.Failure{Verdict: client.RefusedForNow, Wait: asked}
	}
	silent := errors.New("no answer")
	for _, tt := range []struct {
		err                error
		waited, held, want time.Duration
	}{
		{refused(0), 0, 0, time.Minute},
		{refused(5 * time.Second), 0, 0, 5 * time.Second},
		{refused(time.Minute), time.Hour, 0, 30 * time.Minute},
		{refused(1000 * time.Hour), 0, 0, time.Hour},
		{refused(0), 72 * time.Hour, time.Minute, 4 * time.Hour},
		{refused(0), 0, time.Minute, 5 * time.Minute},
		{silent, time.Hour, 19 * time.Second, 0},
		{silent, time.Minute, time.Minute, 5 * time.Minute},
		{silent, time.Hour, time.Minute, 30 * time.Minute},
		{silent, 72 * time.Hour, time.Minute, time.Hour},
	} {
		l := settle(outbox.Letter{State: outbox.Waiting, Since: now.Add(-tt.waited), Size: largeLetter}, try{err: tt.err, held: tt.held}, now)
		if got := max(l.NextTry.Sub(now), 0); got != tt.want {
			t.Errorf("after %v, a try of %v that has asked for %v gives a pause of %v, want %v", tt.waited, tt.held, transport.FailureIn(tt.err).Wait, got, tt.want)
		}
	}
}

func TestASlowLookupPausesTheLetterOfASend(t *testing.T) {
	p := newPenPals(t, relayOff)
	s := p.letter(1)
	to, _ := s.recipient()
	c, err := s.letterSender(t.Context(), to)
	wallettest.WantError(t, err, "")
	o := outgoing{letterSender: c, to: to, draft: draft{text: "hello"}, mail: inbox.Inbox(s.Mail), lookupTime: longSilence}
	o.party, o.unknown = c.party(to.DID)
	wallettest.WantTemporary(t, o.send(t.Context(), p.retrier()), true)
	p.theirs.takePosts()
	p.read(t)
	p.wantPosts(t)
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
