package sendcmd

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

func TestLettersToOthersGoDuringASend(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second) // a letter that waits for the other
	defer cancel()
	var posts atomic.Int32
	both := make(chan struct{})
	theirs := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if posts.Add(1) == 2 {
			close(both)
		}
		select {
		case <-both:
			w.WriteHeader(http.StatusAccepted)
		case <-ctx.Done():
		}
	}))
	defer theirs.Close()
	s := newSend(t, onionEndpoint, theirs.URL)
	other, _ := wallettest.SavedIdentity(t, theirs.URL)
	p := NewRetrier(s.CorrespondentFlags)
	putLetter(t, p, waitingFor(other.DID()))
	wallettest.Printed(t, func() error { return s.Run(ctx) })
	if statesIn(p) != outbox.Sent {
		t.Errorf("the outbox has %q, want the other letter as sent", statesIn(p))
	}
}

func TestALateLetterDoesNotFollowAFailedTry(t *testing.T) {
	for name, tt := range map[string]struct {
		letters, want int32
		oneRecipient  bool
	}{
		"more recipients than turns": {maxQueues + 1, maxQueues, false},
		"two ways to a recipient":    {2, 1, true},
	} {
		p := Retrier{mail: t.TempDir(), until: time.Now().Add(-time.Second)}
		theirs := newStandIn(t, relayOff)
		to, _ := wallettest.SavedIdentity(t, theirs.URL)
		for i := range tt.letters {
			if !tt.oneRecipient {
				to, _ = wallettest.SavedIdentity(t, theirs.URL)
			}
			l := waitingFor(to.DID())
			l.Way.Gatekeeper = strings.Repeat("g", int(i))
			slot, err := outbox.In(p.mail).Lock(outbox.ID([32]byte{byte(i)}))
			if err != nil {
				t.Fatal(err)
			}
			wallettest.WantError(t, slot.Save(l, []byte("{}")), "")
			slot.Unlock()
		}
		_, said := wallettest.Printed(t, func() error { p.RetryAll(t.Context(), false); return nil })
		tries := int32(len(theirs.takePosts()))
		if tries != tt.want || !strings.Contains(said, errLate.Error()) || strings.Count(string(statesIn(p)), "waiting") != int(tt.letters) {
			t.Errorf("%s: %d tries leave %q and say %q; want %d tries, and all letters waiting", name, tries, statesIn(p), said, tt.want)
		}
	}
}
