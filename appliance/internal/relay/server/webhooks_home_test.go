package server

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// After a registration that is refused, the old hooks are still registered.
func TestARegistrationReplacesAllHooksOrNone(t *testing.T) {
	r := startWebhooks(t, memoryConfig(t))
	defer r.stop()
	one := hookHash()
	for _, tt := range []struct {
		name, body string
		status     int
	}{
		{"as many hooks as allowed", marshal(t, map[string]any{"hooks": hashes(10_000)}), 204},
		{"other hooks", marshal(t, map[string]any{"hooks": hashes(10_001)[1:]}), 204},
		{"one hook too many", marshal(t, map[string]any{"hooks": append(hashes(10_001)[1:], "0f"+one[2:])}), 400},
		{"a hash with a digit too few", `{"hooks":["` + one[1:] + `"]}`, 400},
		{"a hash with a digit too many", `{"hooks":["0` + one + `"]}`, 400},
		{"a hash with another letter", `{"hooks":["g` + one[1:] + `"]}`, 400},
		{"a valid hash and an invalid one", `{"hooks":["` + one + `","x"]}`, 400},
		{"hooks are not an array", `{"hooks":"` + one + `"}`, 400},
		{"null", `{"hooks":null}`, 400},
		{"no body", ``, 400},
		{"only an array", `["` + one + `"]`, 400},
		{"two values", `{"hooks":[]}{}`, 400},
		{"a deadline for an unknown hook", `{"hooks":[],"deadlines":{"` + one + `":3}}`, 400},
		{"a body above the size limit", `{"hooks":[]` + strings.Repeat(" ", 2<<20) + `}`, 413},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := r.in(t)
			r.register()
			got := r.call("PUT", "/relay/v1/hooks", tt.body, "Authorization", "Bearer "+r.key.Token())
			if got.StatusCode != tt.status {
				t.Errorf("%s %s, want %d", got.Status, body(got, nil), tt.status)
			}
			want := http.StatusOK
			if tt.name == "other hooks" {
				want = http.StatusNotFound // this hook is not among them
			}
			if got := r.call("GET", "/hooks/"+hookID, ""); got.StatusCode != want {
				t.Errorf("a delivery after the registration: %s, want %d", got.Status, want)
			}
		})
	}
}

// hashes returns the hashes of n hooks, beginning with the one that the tests use.
func hashes(n int) (all []string) {
	all = append(all, hookHash())
	for i := range n - 1 {
		all = append(all, fmt.Sprintf("%064x", i))
	}
	return all
}

func TestAnInvalidCallOfTheHomeComputerChangesNothing(t *testing.T) {
	r := startWebhooks(t, memoryConfig(t))
	defer r.stop()
	r.send("hello")
	batch := r.lease("")
	if len(batch) != 1 {
		t.Fatalf("leased %d deliveries, want 1", len(batch))
	}
	id := batch[0].ID
	ids := func(n int) string { return `"` + id + `"` + strings.Repeat(`,"x"`, n-1) }
	for _, tt := range []struct {
		name, method, path, body string
		status                   int
	}{
		{"half a second to wait", "GET", "/relay/v1/next?wait=0.5", "", 400},
		{"a wait above the limit", "GET", "/relay/v1/next?wait=61", "", 400},
		{"a wait that overflows", "GET", "/relay/v1/next?wait=99999999999999999999", "", 400},
		{"a negative number of deliveries", "GET", "/relay/v1/next?max=-1", "", 400},
		{"no deliveries", "GET", "/relay/v1/next?max=0&wait=60", "", 200},
		{"a malformed query", "GET", "/relay/v1/next?wait=%zz", "", 400},
		{"as many leases to renew as allowed", "GET", "/relay/v1/next?max=0&holding=" + strings.Repeat("x,", 255) + "x", "", 200},
		{"one lease too many", "GET", "/relay/v1/next?max=0&holding=" + strings.Repeat("x,", 256) + "x", "", 400},
		{"the id of a lease is too long", "GET", "/relay/v1/next?max=0&holding=" + strings.Repeat("x", 65), "", 400},
		{"one id too many", "POST", "/relay/v1/ack", `{"ids":[` + ids(1001) + `]}`, 400},
		{"an id that is too long", "POST", "/relay/v1/ack", `{"ids":["` + id + `","` + strings.Repeat("x", 65) + `"]}`, 400},
		{"an id that is a number", "POST", "/relay/v1/ack", `{"ids":["` + id + `",7]}`, 400},
		{"ids are not an array", "POST", "/relay/v1/ack", `{"ids":"` + id + `"}`, 400},
		{"null", "POST", "/relay/v1/ack", `{"ids":null}`, 400},
		{"a valid id and an invalid answer", "POST", "/relay/v1/ack", `{"ids":["` + id + `"],"answers":{"` + id + `":{"status":99}}}`, 400},
		{"answers are not an object", "POST", "/relay/v1/ack", `{"ids":["` + id + `"],"answers":[]}`, 400},
		{"a header on two lines", "POST", "/relay/v1/ack", `{"ids":["` + id + `"],"answers":{"` + id + `":{"status":200,"headers":[["Content-Type","a\r\nB: c"]]}}}`, 400},
		{"no body", "POST", "/relay/v1/ack", ``, 400},
		{"an incomplete body", "POST", "/relay/v1/ack", `{"ids":["` + id, 400},
		{"a body above the size limit", "POST", "/relay/v1/ack", `{"ids":["` + id + `"]` + strings.Repeat(" ", 4<<20) + `}`, 413},
		{"neither ids nor answers", "POST", "/relay/v1/ack", `{}`, 200},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := r.in(t)
			r.callFromHome(tt.method, tt.path, tt.body, tt.status, nil)
		})
	}
	var answer struct{ Acked int }
	r.callFromHome("POST", "/relay/v1/ack", `{"ids":[`+ids(1000)+`]}`, http.StatusOK, &answer)
	if answer.Acked != 1 {
		t.Errorf("%d deliveries acknowledged, want 1", answer.Acked)
	}
	if got := r.call("GET", "/relay/v1/status", "", "Authorization", "Bearer "+strings.Repeat("x", 40<<10)); got.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("a token above the limit of all headers: %s, want 431", got.Status)
	}
}

// The token says which home computer calls. It gets what was sent to its own hooks, and cannot take a hook of another.
func TestEachHomeComputerHasItsOwnQueue(t *testing.T) {
	c := memoryConfig(t)
	first, second := webhookRelay{t: t, key: newKey(t), client: http.DefaultClient}, webhookRelay{t: t, key: newKey(t), client: http.DefaultClient}
	c.Webhook.Setups = []seal.Setup{first.key.Setup(), second.key.Setup()}
	url, stop := start(t, c)
	defer stop()
	first.url, second.url = url, url

	first.register()
	taken := second.call("PUT", "/relay/v1/hooks", `{"hooks":["`+hookHash()+`"]}`, "Authorization", "Bearer "+second.key.Token())
	if text, err := io.ReadAll(taken.Body); taken.StatusCode != http.StatusConflict || !strings.Contains(string(text), hookHash()) || err != nil {
		t.Errorf("registering a hook of another computer: %s %s, %v; want 409 with the hash of the hook", taken.Status, text, err)
	}
	first.wantStatus("a delivery", first.send("hi"), http.StatusOK)
	if got := len(second.lease("")); got != 0 {
		t.Errorf("the other computer got %d deliveries", got)
	}
	if got := first.receive(); string(got.Body) != "hi" {
		t.Errorf("received %q, want hi", got.Body)
	}
	for _, r := range []webhookRelay{first, second} {
		var status struct{ KeyID string }
		r.callFromHome("GET", "/relay/v1/status", "", http.StatusOK, &status)
		if want := r.key.Setup().KeyID(); status.KeyID != want {
			t.Errorf("the key is %s, want %s", status.KeyID, want)
		}
	}
}

// toRegister polls with a digest of the hooks, and reports whether the relay asks for them.
func (r webhookRelay) toRegister(digest [sha256.Size]byte, wait int) bool {
	r.t.Helper()
	var answer struct{ Register bool }
	r.callFromHome("GET", fmt.Sprintf("/relay/v1/next?wait=%d&registered=%x", wait, digest), "", http.StatusOK, &answer)
	return answer.Register
}

// hookDigest returns the digest of a set that has only the hook of the tests.
func hookDigest() [sha256.Size]byte {
	hook := sha256.Sum256([]byte(hookID))
	return sha256.Sum256(hook[:])
}

func TestARelayWithoutTheHooksAsksForThem(t *testing.T) {
	r := webhookRelay{t: t, key: newKey(t), client: http.DefaultClient}.start(memoryConfig(t))
	defer r.stop()
	if !r.toRegister(hookDigest(), 60) {
		t.Error("a relay without the hook does not ask for it")
	}
	r.register()
	if r.toRegister(hookDigest(), 0) {
		t.Error("a relay with the hook asks for it")
	}
	for _, malformed := range []string{"", "00", strings.Repeat("g", 64), strings.Repeat("0", 66)} {
		r.callFromHome("GET", "/relay/v1/next?registered="+malformed, "", http.StatusBadRequest, nil)
	}
}

// wantTurnedAway compares the counts of the hook, by status.
func (r webhookRelay) wantTurnedAway(want map[int]int) {
	r.t.Helper()
	var answer struct {
		TurnedAway []struct {
			Hook          string
			Status, Count int
			Last          int64
		}
	}
	r.callFromHome("GET", "/relay/v1/status", "", http.StatusOK, &answer)
	got := map[int]int{}
	for _, e := range answer.TurnedAway {
		if got[e.Status] = e.Count; e.Hook != hookHash() || time.Since(time.UnixMilli(e.Last)).Abs() > 24*time.Hour {
			r.t.Errorf("%+v, want the hook and the time", e)
		}
	}
	if !maps.Equal(got, want) || len(answer.TurnedAway) != len(want) {
		r.t.Errorf("turned away %+v, want %v", answer.TurnedAway, want)
	}
}

// refusingConfig makes a relay that accepts one small delivery.
func refusingConfig(c config.Config) config.Config {
	c.Webhook.MaxBody, c.Webhook.Caps.HookDeliveries = 10, 1
	return c
}

// sendTooMuch sends a body that is over the limit of refusingConfig.
func (r webhookRelay) sendTooMuch() {
	r.t.Helper()
	if got := r.send("far too large"); got.StatusCode != http.StatusRequestEntityTooLarge {
		r.t.Errorf("a large body: %s, want 413", got.Status)
	}
}

func TestHomeLearnsWhatWasTurnedAwayBeforeARestart(t *testing.T) {
	c := refusingConfig(testConfig(t))
	c.Webhook.RatePerHook = 4
	r := startWebhooks(t, c)
	r.sendTooMuch()
	for _, status := range []int{200, 503, 503, 429, 429, 429} {
		r.wantStatus("a delivery", r.send("x"), status)
	}
	want := map[int]int{413: 1, 503: 2, 429: 3}
	r.wantTurnedAway(want)
	r.stop()
	r = r.start(c)
	defer r.stop()
	r.wantTurnedAway(want)

	r.callFromHome("PUT", "/relay/v1/hooks", `{"hooks":[]}`, http.StatusNoContent, nil)
	var answer struct{ TurnedAway json.RawMessage }
	if r.callFromHome("GET", "/relay/v1/status", "", http.StatusOK, &answer); string(answer.TurnedAway) != "[]" {
		t.Errorf("turned away %s for a hook that was removed, want []", answer.TurnedAway)
	}
}
