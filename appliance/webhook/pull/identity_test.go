package pull_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
)

// A request comes twice, under two ids of the relay. The target accepts the first. The second is withheld only if a
// well-known header proves that it is the same.
func TestWhatHappensToARepeat(t *testing.T) {
	const (
		dropped = "d1"
		arrives = "d1 d2"
	)
	signature := [2]string{"X-Acme-Signature", "0a1b"}
	for _, tt := range []struct {
		name          string
		first, second webhook.Request
		want          string
		marked        bool // as a repeat
	}{
		{"no signature, no id", post("ring"), post("ring"), arrives, true},
		{"signed, no id", post("ring", signature), post("ring", signature), arrives, true},
		{"a time in the signature", post("x", [2]string{"Stripe-Signature", "t=1533204620,v1=82"}), post("x", [2]string{"Stripe-Signature", "t=1533204620,v1=82"}), dropped, false},
		{"an id of GitHub", post("x", [2]string{"X-Github-Delivery", "1"}), post("x", [2]string{"X-Github-Delivery", "1"}), dropped, false},
		{"a signature of LINE", post("x", [2]string{"X-Line-Signature", "s"}), post("x", [2]string{"X-Line-Signature", "s"}), dropped, false},
		{"the same second, and another event id", post("x", [2]string{"Webhook-Timestamp", "1760000000"}, [2]string{"X-Event-Id", "1"}),
			post("x", [2]string{"Webhook-Timestamp", "1760000000"}, [2]string{"X-Event-Id", "2"}), arrives, true},
		{"an empty key", post("x", [2]string{"Idempotency-Key", ""}), post("x", [2]string{"Idempotency-Key", ""}), arrives, true},
		{"RFC 9421", post("x", [2]string{"Signature-Input", `sig=("@method");created=1618884473`}), post("x", [2]string{"Signature-Input", `sig=("@method");created=1618884473`}), arrives, true},
		{"an event id", post("x", signature, [2]string{"X-Event-Id", "e1"}), post("x", signature, [2]string{"X-Event-Id", "e1"}), arrives, true},
		{"another event id, which is not signed", post("x", signature, [2]string{"X-Event-Id", "e1"}), post("x", signature, [2]string{"X-Event-Id", "e2"}), arrives, false},
		{"a signed time, and a forged id", post("x", signature, [2]string{"X-Acme-Timestamp", "1760000000"}),
			post("x", signature, [2]string{"X-Acme-Timestamp", "1760000000"}, [2]string{"X-Request-Id", "7"}), arrives, true},
		{"an event id without a signature", post("x", [2]string{"X-Event-Id", "e1"}), post("x", [2]string{"X-Event-Id", "e1"}), arrives, true},
		{"the id of a door in the signed body, and another event id", post(`{"id":"gate"}`, signature, [2]string{"X-Event-Id", "1"}),
			post(`{"id":"gate"}`, signature, [2]string{"X-Event-Id", "2"}), arrives, false},
		{"another topic in the same second", post(`{"id":7}`, [2]string{"X-Acme-Signature", "t=1760000000,v1=82"}, [2]string{"X-Topic", "created"}),
			post(`{"id":7}`, [2]string{"X-Acme-Signature", "t=1760000000,v1=82"}, [2]string{"X-Topic", "paid"}), arrives, true},
		{"an id in a signed form", post("From=1&MessageSid=SM1", signature), post("From=1&MessageSid=SM1", signature), arrives, true},
		{"a time in the signed body", post(`{"at":1760000000123}`, signature), post(`{"at":1760000000123}`, signature), arrives, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHome(t)
			h.relay.add(h.seal("d1", h.now, tt.first))
			h.mustPullOnce()
			h.relay.add(h.seal("d2", h.now.Add(time.Second), tt.second))
			h.mustPullOnce()
			h.expect(tt.want, "d1 d2")
			if got := h.handler.got[len(h.handler.got)-1].Repeat; got != tt.marked {
				t.Errorf("marked as a repeat: %v, want %v", got, tt.marked)
			}
		})
	}
}

// A hacked relay can claim any time of the last week for a request that it repeats.
func TestTimeThatTheRelayClaimsHidesNoRepeat(t *testing.T) {
	signature, forged := [2]string{"Stripe-Signature", "t=1760000000,v1=0a1b"}, [2]string{"X-Event-Id", "e1"}
	for name, again := range map[string]webhook.Request{
		"as it was": post(`{"at":1760000000123}`, signature), "with a forged id": post(`{"at":1760000000123}`, signature, forged),
	} {
		for _, late := range [][2]int{{0, 3}, {3, 0}} {
			t.Run(fmt.Sprint(name, late), func(t *testing.T) {
				h := newHome(t)
				start := h.now
				h.now = start.AddDate(0, 0, 4)
				h.relay.add(h.seal("d1", start.AddDate(0, 0, late[0]), post(`{"at":1760000000123}`, signature)))
				h.mustPullOnce()
				h.relay.add(h.seal("d2", start.AddDate(0, 0, late[1]), again))
				h.mustPullOnce()
				h.expect("d1", "d1 d2")
			})
		}
	}
}

// A hacked relay cannot hide a signed time behind more headers than the ledger has room for.
func TestManyIDsHideNoRepeat(t *testing.T) {
	h := newHome(t)
	signed := [][2]string{{"X-Slack-Signature", "v0=0a1b"}, {"X-Slack-Request-Timestamp", "1760000000"}}
	forged := slices.Clone(signed)
	for i := range 50 {
		forged = append(forged, [2]string{fmt.Sprintf("X-%d-Request-Id", i), "1"})
	}
	for i, headers := range [][][2]string{signed, forged, signed} {
		h.relay.add(h.seal(fmt.Sprint("d", i), h.now, post("x", headers...)))
		h.mustPullOnce()
	}
	h.expect("d0", "d0 d1 d2")
	if got := h.states(); got != "d0 accepted, d1 repeat, d2 repeat" {
		t.Error(got)
	}
}
