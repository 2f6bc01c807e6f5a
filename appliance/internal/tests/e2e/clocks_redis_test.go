//go:build slow

package e2e

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

// allLosses returns what holdmail status says about losses.
func (r *relay) allLosses(t testing.TB) status.AllLosses {
	t.Helper()
	out, _ := r.command("status", "--json").Output() // its exit code reports problems of the relay
	var s struct{ Losses status.AllLosses }
	if err := json.Unmarshal(out, &s); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	return s.Losses
}

func TestMailInRedisIsAnnouncedAndCountedByItsClockAfterAPowerCut(t *testing.T) {
	t.Parallel()
	server, ann := startRedis(t), newWallet(t)
	r, clock := newBoard(t, append(onRedisAt(server.URL), "HOLDMAIL_MAILBOXES="+ann.DID)...)
	clock.set(t, time.Now(), true)
	r.start(t)
	wantDeposit(t, r, envelope(700, "unread", ann), http.StatusOK)
	var off time.Duration
	cutPower := func(d time.Duration) {
		r.kill(t)
		server.Pass(t, d)
		off += d
		clock.reboot(t, time.Now().Add(off))
		r.start(t)
	}

	cutPower(156 * time.Hour)
	if e := r.allLosses(t).ExpiringMail; e.Count != 1 || e.SecondsLeft > 12*3600 {
		t.Errorf("about to expire: %+v; want one message, within 12 hours", e)
	}
	if out, _ := r.command("doctor", "relay").Output(); !strings.Contains(string(out), "about to expire") {
		t.Errorf("doctor says:\n%s\nwant mail that is about to expire", out)
	}

	cutPower(13 * time.Hour)
	if l := r.allLosses(t); l.Listed.Expired.Count != 1 || l.ExpiringMail.Count != 0 {
		t.Errorf("the losses are %+v; want one expired message, and none about to expire", l)
	}
}
