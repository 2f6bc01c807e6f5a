//go:build slow

package e2e

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
)

// alertFeatures returns the calls to a push service.
func alertFeatures() []feature {
	return append(sized(nil, []feature{{"alert of a running relay", callsInternet, alertOfRunningRelay}}), // it takes 45 seconds
		feature{"heartbeat", callsInternet, heartbeatOfRelay},
		feature{"alert of a failed start", callsInternet, alertOfFailedStart},
		feature{"alert of pull", callsOnion, alertOfPull}, // HOLDMAIL_HIDE_IP is no setting of pull
		feature{"notification of a listed owner", callsInternet, notificationOfListedOwner},
		feature{"notification of a wallet", callsInternet, notificationOfWallet},
	)
}

func (h *household) wantPush(t testing.TB, pushes <-chan push, want string) {
	t.Helper()
	if got := awaitPush(t, h.relay, pushes).all; !strings.Contains(got, want) {
		t.Errorf("the push service gets %q, want %q in it", got, want)
	}
}

func heartbeatOfRelay(t *testing.T, h *household) {
	topic, pushes := h.outside.newTopic()
	h.start(t, "HOLDMAIL_HEARTBEAT_URL="+topic)
	h.causesCall(t, func() {}) // the first heartbeat is due after 15 seconds
	if h.state == torStopped {
		h.relay.logs(t, "heartbeat")
		return // the next one is due in five minutes
	}
	h.wantPush(t, pushes, http.MethodGet)
}

func alertOfRunningRelay(t *testing.T, h *household) {
	topic, pushes := h.outside.newTopic()
	r := h.start(t, "HOLDMAIL_ALERT_URL="+topic, "HOLDMAIL_MAX_MESSAGES=1")
	h.causesCall(t, func() { mustDeposit(t, r, envelope(700, "fills the relay", newWallet(t))) })
	h.wantPush(t, pushes, h.onion)
}

func alertOfFailedStart(t *testing.T, h *household) {
	topic, pushes := h.outside.newTopic()
	h.relay.Env = append(h.relay.Env, "HOLDMAIL_ALERT_URL="+topic, "HOLDMAIL_LOG_LEVEL=loud")
	fail := func() {
		if _, stderr, code := outcomeOf(t, h.relay.command("serve")); code != 78 {
			t.Fatalf("serve exits with %d, want 78: %s", code, stderr)
		}
	}
	h.duringOutage(t, fail)
	fail()
	h.wantPush(t, pushes, h.onion)
}

// The problem is that nothing listens at the URL of the program.
func alertOfPull(t *testing.T, h *household) {
	topic, pushes := h.outside.newTopic()
	desk := h.newDesk(t)
	desk.must(t, "hook", "new", "door")
	h.runs(t, desk, "pull", "--once", "--to", "http://127.0.0.1:1/", "--alert-url", topic)
	h.wantPush(t, pushes, "holdmail")
}

func notificationOfListedOwner(t *testing.T, h *household) {
	topic, pushes := h.outside.newTopic()
	ann, owners := newWallet(t), filepath.Join(t.TempDir(), "owners")
	h.newUser(t).must(t, "mailbox", "allow", ann.DID, "--notify", topic, "--file", owners)
	r := h.start(t, "HOLDMAIL_MAILBOXES="+owners, "HOLDMAIL_NOTIFY_INTERVAL=3")
	h.causesCall(t, func() { mustDeposit(t, r, envelope(700, "news", ann)) })
	h.wantPush(t, pushes, "You have mail.")
}

func notificationOfWallet(t *testing.T, h *household) {
	topic, pushes := h.outside.newTopic()
	ann, r := newWallet(t), h.start(t, "HOLDMAIL_NOTIFY_INTERVAL=3")
	wantType(t, r.notify(t, ann, extra{"url": topic}), http.StatusAccepted)
	code, _, _ := strings.Cut(awaitPush(t, r, pushes).text, " ")
	wantType(t, r.notify(t, ann, extra{"url": topic, "code": code}), http.StatusOK)
	h.causesCall(t, func() { mustDeposit(t, r, envelope(700, "news", ann)) })
	h.wantPush(t, pushes, "You have mail.")
}
