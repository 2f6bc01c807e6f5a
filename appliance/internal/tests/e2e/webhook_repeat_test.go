//go:build slow

package e2e

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// signRepeat returns the headers of the n-th attempt of a sender to deliver a body. The receiver
// checks them with the sender's own library. The secrets are in schemes.mjs.
type signRepeat func(event string, n int, body string) (headers []string)

// GitHub repeats the id, and signs only the body.
func githubSigns(event string, _ int, body string) []string {
	mac := hmacSHA256("It's a Secret to Everybody", body)
	return []string{"X-GitHub-Delivery", event, "X-GitHub-Event", "push", "X-Hub-Signature-256", "sha256=" + hex.EncodeToString(mac)}
}

// Stripe signs the time of each attempt.
func stripeSigns(_ string, n int, body string) []string {
	at := attemptTime(n)
	return []string{"Stripe-Signature", "t=" + at + ",v1=" + hex.EncodeToString(hmacSHA256("whsec_holdmail", at+"."+body))}
}

// Standard Webhooks repeats the id of the message, and signs it with the time of the attempt.
func standardSigns(event string, n int, body string) []string {
	key, _ := base64.StdEncoding.DecodeString("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")
	at := attemptTime(n)
	mac := hmacSHA256(string(key), event+"."+at+"."+body)
	return []string{"Webhook-Id", event, "Webhook-Timestamp", at, "Webhook-Signature", "v1," + base64.StdEncoding.EncodeToString(mac)}
}

func hmacSHA256(key, text string) []byte {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(text))
	return mac.Sum(nil)
}

// attemptTime returns a time in Unix seconds that differs for each attempt.
func attemptTime(n int) string { return strconv.FormatInt(time.Now().Unix()-60+int64(n), 10) }

func TestGitHubRedelivers(t *testing.T) { testRedelivery(t, githubSigns) }

func TestStripeRedelivers(t *testing.T) { testRedelivery(t, stripeSigns) }

func TestStandardWebhooksRedelivers(t *testing.T) { testRedelivery(t, standardSigns) }

// testRedelivery delivers three events twice: one that the receiver refuses, one that is set aside
// because the receiver does not know its address, and one that the receiver accepts. The last
// arrives once.
func testRedelivery(t *testing.T, sign signRepeat) {
	t.Parallel()
	h := newHomeComputer(t)
	h.command = func() *exec.Cmd {
		return h.holdmail(tested, "pull", "--relay", h.relay.URL, "--to", h.receiver.URL+"/{hook}", "--try-for", "0s")
	}
	h.relay.start(t)
	hook := h.addHook(t, "redelivered")
	h.start(t, hook)
	for _, tt := range []struct {
		event  string
		status int    // of the first answer
		log    string // of pull, after that
		want   int    // how often the receiver gets the event
	}{
		{"refused", http.StatusBadRequest, "delivery refused", 2},
		{"set aside", http.StatusNotFound, "delivery set aside", 2},
		{"accepted", http.StatusOK, "", 1},
	} {
		body := fmt.Sprintf(`{"id":%q}`, tt.event)
		h.deliver(t, hook, body, append(sign(tt.event, 1, body), "Test-Number", tt.event, "Test-Status", strconv.Itoa(tt.status))...)
		h.awaitNumber(t, tt.event, 1)
		eventually(t, time.Minute, func() (bool, string) { return strings.Contains(h.log.String(), tt.log), h.log.String() })
		h.deliver(t, hook, body, append(sign(tt.event, 2, body), "Test-Number", tt.event)...)
		h.deliver(t, hook, "after "+tt.event, "Test-Number", "after "+tt.event)
		h.awaitNumber(t, "after "+tt.event, 1) // deliveries come in order
		got := h.awaitNumber(t, tt.event, tt.want)
		if slices.ContainsFunc(got, func(g handled) bool { return !g.Trusted || g.Repeat != "" }) {
			t.Errorf("%s: handled %+v; want valid signatures, and no repeats", tt.event, got)
		}
	}
}

// awaitNumber returns the handled requests with a number, once there are n. More fail the test.
func (h *homeComputer) awaitNumber(t testing.TB, number string, n int) (got []handled) {
	t.Helper()
	eventually(t, 2*time.Minute, func() (bool, string) {
		got = slices.DeleteFunc(slices.Clone(h.receiver.handled(t)), func(g handled) bool { return g.Number != number })
		return len(got) >= n, fmt.Sprintf("%s was handled %d times, want %d\n%s", number, len(got), n, h.log)
	})
	if len(got) > n {
		t.Fatalf("%s was handled %d times, want %d", number, len(got), n)
	}
	return got
}

// A doorbell signs its body, which is always the same, and has no id.
func TestEqualSignedDoorbellsBothArrive(t *testing.T) {
	t.Parallel()
	h, p, hooks := homeWithProgram(t, nil, "door")
	const body = `{"device":"front-door","event":"ring"}`
	for range 2 {
		h.deliver(t, hooks["door"], body, "X-Signature", hex.EncodeToString(hmacSHA256("bell", body)))
	}
	rings := p.await(t, "/door", http.StatusOK, 2)
	if first, second := rings[0].Header.Get("Holdmail-Repeat"), rings[1].Header.Get("Holdmail-Repeat"); first != "" || second != "true" {
		t.Errorf("marked as repeats: %q, %q; want only the second", first, second)
	}
}
