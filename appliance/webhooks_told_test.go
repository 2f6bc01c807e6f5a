package appliance

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
)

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
