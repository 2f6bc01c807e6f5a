//go:build slow

package e2e

import (
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestOpenPayloadOverSeveralRelays(t *testing.T) {
	t.Parallel()
	outer, relays := t, startNetwork(t, withOpenPayload)
	a, b, c := relays[0], relays[1], relays[2]
	everywhere := func(t *testing.T, services ...extra) payloadOwner {
		o := newPayloadOwner()
		for _, r := range relays {
			wantType(t, o.register(t, r, services...), http.StatusAccepted)
		}
		return o
	}
	t.Run("replicas of a set arrive after a kill, and are acknowledged each by itself", func(t *testing.T) {
		ann := everywhere(t, payloadService("Cache", a, b), payloadService("Archive", c))
		set, _ := ann.chunks(3, 600<<10)
		a.mustRelay(t, "staged", set[:2]...)
		b.cmd.Process.Signal(syscall.SIGSTOP)
		a.mustRelay(t, "chunk_set_delivered", set[2])
		ann.cache(a).acknowledgeAll(t)
		a.kill(t)
		b.cmd.Process.Signal(syscall.SIGCONT)
		a.start(outer)
		ann.cache(b).await(t, set...)
		ann.archive(c).await(t, set...)
		a.awaitPayloadBytes(t, 3<<10, 3<<10) // for the ids
	})
	t.Run("the relay in the document gets the message", func(t *testing.T) {
		ann := everywhere(t, payloadService("Relay", b), payloadService("Cache", b))
		e := ann.envelope(10, nil)
		a.mustRelay(t, "accepted", e)
		ann.cache(b).await(t, e)
	})
	t.Run("a policy forwards once, with its expiry", func(t *testing.T) {
		ann := everywhere(t, payloadService("Cache", a, b))
		ann.setRules(t, a, merged(rule("", plan(step("on", "Forward", b))), extra{"constraint_overrides": extra{"requested_cache_seconds": 600}}))
		ann.setRules(t, b, rule("", plan(step("back", "Forward", a))))
		e := ann.envelope(10, nil)
		a.mustRelay(t, "accepted", e)
		ann.cache(b).await(t, e)
		ann.cache(a).want(t)
		repeat := b.relayEnvelope(t, e)
		repeat.Status = http.StatusOK
		if left := time.Until(decoded[struct {
			At time.Time `json:"expires_at"`
		}](t, repeat).At); left > 10*time.Minute || left <= 0 {
			t.Errorf("the copy expires in %v, want at most ten minutes", left)
		}
	})
	t.Run("a message stays here if no other relay takes it", func(t *testing.T) {
		ann := withCacheAt(t, a)
		ann.setRules(t, a, rule("", plan(step("on", "Forward", c))))
		e := ann.envelope(10, nil)
		a.mustRelay(t, "accepted", e)
		ann.cache(a).await(t, e)
		isDeadLetter := func() bool {
			return strings.Contains(jsonText(a.routes(t).DeadLetters), "404")
		}
		before := isDeadLetter()
		ann.cache(a).acknowledgeAll(t)
		if after := isDeadLetter(); !before || after {
			t.Errorf("the status has a dead letter before the acknowledgement: %v, and after it: %v", before, after)
		}
	})
}
