//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// While pull is connected, the sender gets the answer of the receiver.
func TestWebhookSenderGetsTheReceiversAnswer(t *testing.T) {
	t.Parallel()
	h, path := pulledHook(t, "live")
	for _, tt := range []struct {
		name, query string
		headers     []string // name, value, ...
		body        string
		status      int
		kind, want  string // of the answer; {id} stands for the delivery's id
	}{
		{"an echo", "?echostr=12%2034", nil, "", 200, "text/plain", "12 34"},
		{"a status", "", []string{"Test-Status", "202"}, "x", 202, "application/json", `{"handled":"{id}"}`},
		{"a refusal", "", []string{"X-Line-Signature", "no"}, "x", 401, "text/plain", "who are you?"},
		{"nothing", "", []string{"Test-Status", "204"}, "x", 204, "application/json", ""},
	} {
		got := h.live(t, path+tt.query, tt.body, tt.headers...)
		all := h.receiver.handled(t)
		want := strings.ReplaceAll(tt.want, "{id}", all[len(all)-1].ID)
		if got.Status != tt.status || string(got.Body) != want || got.Header.Get("Content-Type") != tt.kind {
			t.Errorf("%s: answered %d %s %q, want %d %s %q", tt.name, got.Status, got.Header.Get("Content-Type"), got.Body, tt.status, tt.kind, want)
		}
	}
}

// live delivers until the receiver answers, since pull may be between two calls.
// With headers, each try has another query: pull would drop a signed request that
// it has delivered before.
func (h *homeComputer) live(t testing.TB, path, body string, headers ...string) (a answer) {
	t.Helper()
	tries, to := 0, path
	eventually(t, 3*time.Minute, func() (bool, string) {
		h.drained(t)
		if tries++; len(headers) > 0 {
			to = fmt.Sprint(path, "?try=", tries)
		}
		a = h.deliver(t, to, body, headers...)
		kept := a.Status == http.StatusOK && len(a.Body) == 0
		return !kept, "kept, and not answered\n" + h.log.String()
	})
	return a
}

// The sender gets an answer at once, Twilio in the XML that it expects. When pull
// is back, it delivers the queue in order.
func TestWebhookIsQueuedWhilePullIsDown(t *testing.T) {
	t.Parallel()
	h, path := pulledHook(t, "queued")
	h.stop(t)
	for _, tt := range []struct {
		name, body, kind, want string
		headers                []string
	}{
		{"a plain sender", "1", "", "", nil},
		{"Twilio", "2", "text/xml", `<?xml version="1.0" encoding="UTF-8"?><Response></Response>`, []string{"X-Twilio-Signature", "x"}},
	} {
		got := h.deliver(t, path, tt.body, tt.headers...)
		if got.Status != http.StatusOK || string(got.Body) != tt.want || got.Header.Get("Content-Type") != tt.kind {
			t.Errorf("%s: answered %d %s %q, want 200 %s %q", tt.name, got.Status, got.Header.Get("Content-Type"), got.Body, tt.kind, tt.want)
		}
	}
	// An equal request is a new delivery, marked as a repeat, since it has no id.
	h.deliver(t, path, "1")
	h.deliver(t, path, "2", "X-Twilio-Signature", "x")
	h.relay.stop(t)
	h.relay.start(t)
	h.spawn(t)
	all := h.receiver.await(t, 4)
	for i, scheme := range []string{"", "twilio", "", "twilio"} {
		if all[i].Scheme != scheme {
			t.Errorf("the %dth was signed by %q, want %q", i+1, all[i].Scheme, scheme)
		}
	}
	if all[0].Repeat != "" || all[2].Repeat != "true" || all[0].SHA256 != all[2].SHA256 || all[0].ID == all[2].ID {
		t.Errorf("equal words came as %+v and %+v, want the second marked as a repeat", all[0], all[2])
	}
	h.drained(t)
	h.receiver.await(t, 4)
}

// The delivery that a killed pull had handed over comes once more, with the same id, and marked.
func TestKilledPullDeliversAgainUnderTheSameID(t *testing.T) {
	t.Parallel()
	h, path := pulledHook(t, "held")
	h.killWhileHandling(t, path, "true")
}

// killWhileHandling kills the home side while it waits for the receiver's answer, and
// starts it again. repeat is the Holdmail-Repeat that the delivery must have then.
func (h *homeComputer) killWhileHandling(t *testing.T, path, repeat string) {
	t.Helper()
	before := len(h.receiver.handled(t))
	answered := make(chan answer, 1)
	go func() {
		req, _ := http.NewRequest(http.MethodPost, h.relay.URL+path, nil)
		req.Header.Set("Test-Hold", "yes")
		a, _ := h.relay.do(req)
		answered <- a
	}()
	first := h.receiver.await(t, before+1)[before]
	h.kill(t)
	h.spawn(t)
	again := h.receiver.await(t, before+2)[before+1]
	if again.ID != first.ID || again.Repeat != repeat {
		t.Errorf("%q came again as %q, marked %q; want the mark %q", first.ID, again.ID, again.Repeat, repeat)
	}
	if a := <-answered; a.Status != http.StatusOK {
		t.Errorf("its sender was answered %d, want 200", a.Status)
	}
	h.drained(t)
	h.receiver.await(t, before+2)
}
