//go:build long

package e2e

import (
	"fmt"
	"net/http"
	"testing"
	"time"
)

// attempt sends an event as its sender does at a time. Events differ only in their id, which is where the sender has it.
func (h verifiedHome) attempt(t testing.TB, sender, path, id string, at time.Time) {
	t.Helper()
	body, headers := `{"action":"removed"}`, map[string]string{"Content-Type": "application/json"}
	switch sender {
	case "twilio":
		body, headers["Content-Type"], headers["I-Twilio-Idempotency-Token"] = "CallSid=CA1&Digits=1", "application/x-www-form-urlencoded", id
	case "github":
		headers["X-Github-Delivery"] = id
	case "slack":
		body = fmt.Sprintf(`{"event_id":%q}`, id)
	case "stripe":
		body = fmt.Sprintf(`{"id":%q}`, id)
	}
	var list []string
	for _, all := range []map[string]string{h.signAs(t, sender, id, path, body, at).Headers, headers} {
		for name, value := range all {
			list = append(list, name, value)
		}
	}
	if a := h.deliver(t, path, body, list...); a.Status != http.StatusOK {
		t.Errorf("%s, event %s: answered %d, want 200", sender, id, a.Status)
	}
}

// Each sender sends an event, its resend and an equal second event, and Slack its probe: first while pull is stopped, and
// then while it runs. The program has the senders' own verifiers.
func TestSequencesOfSendersWithHomeOffAndOn(t *testing.T) {
	t.Parallel()
	const want = "accepted repeat accepted"
	h, hooks := newVerifiedHome(t), map[string]string{}
	for _, sender := range []string{"stripe", "slack", "standard", "svix", "twilio", "github"} {
		secret := secretFile(t, h.sign(t, sender, "", "{}", time.Now()).Secret)
		hooks[sender] = h.addHook(t, sender, "--verify", sender, "--secret-file", secret, "--relay", examplePublic)
	}
	h.relay.start(t)
	h.run(t, "pull", "--once", "--relay", h.relay.URL)
	sendAll := func(round string) {
		if a := h.deliver(t, hooks["slack"], "ssl_check=1&token=abc", "Content-Type", "application/x-www-form-urlencoded"); a.Status != http.StatusOK {
			t.Errorf("home %s: the probe got %d, want 200", round, a.Status)
		}
		for sender, path := range hooks {
			now := time.Now()
			h.attempt(t, sender, path, round+"1", now)
			h.attempt(t, sender, path, round+"1", now.Add(time.Second))
			h.attempt(t, sender, path, round+"2", now)
		}
	}
	sendAll("off")
	h.spawn(t)
	h.results(t, 3*len(hooks))
	sendAll("on")
	for sender, got := range h.results(t, 6*len(hooks)) {
		if twice := want + " " + want; got != twice {
			t.Errorf("%s: the log has %q, want %q", sender, got, twice)
		}
	}
}
