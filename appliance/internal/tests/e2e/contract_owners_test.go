package e2e

import (
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestAClosedRelayKeepsMailOnlyForItsOwners(t *testing.T) {
	t.Parallel()
	ann, eve := newWallet(t), newWallet(t)
	r := startRelay(t, "HOLDMAIL_MAILBOXES="+ann.DID, "HOLDMAIL_PUBLIC_URL=https://relay.invalid")
	both, hers := envelope(900, "both", eve, ann), envelope(900, "hers", eve)

	if ids, err := r.deposit(both); err != nil || len(ids) != 1 {
		t.Errorf("an envelope for an owner and another: %v, %v; want one id", ids, err)
	}
	said := wantRefusal(t, r.post(t, "/api/v1/messages", packedType, string(hers)), http.StatusForbidden)
	if !strings.Contains(said, "only for the owners on its list") {
		t.Errorf("the refusal does not say why: %q", said)
	}
	wantRefusal(t, r.deliver(t, eve, "https://relay.invalid", both), http.StatusForbidden)
	wantRefusal(t, r.deliver(t, ann, "https://relay.invalid", hers), http.StatusForbidden)
	wantType(t, r.deliver(t, ann, "https://relay.invalid", envelope(900, "to herself", ann)), http.StatusOK)
	wantRefusal(t, r.notify(t, eve, extra{"url": "https://push.invalid/"}), http.StatusForbidden)
	wantType(t, r.notify(t, ann, extra{"url": "https://push.invalid/"}), http.StatusAccepted)
	wantMail(t, r, ann, string(both), string(envelope(900, "to herself", ann)))
	wantMail(t, r, eve)

	out, err := exec.Command(binary, "selftest", r.URL).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "a closed relay refuses it") {
		t.Errorf("selftest: %v\n%s", err, out)
	}
}

// The relay notices a change within a second, and a new start reads the same file.
func TestTheMailboxCommandsChangeARunningRelay(t *testing.T) {
	t.Parallel()
	ann, bob := newWallet(t), newWallet(t)
	r := newRelay(t)
	file := filepath.Join(r.Dir, "owners")
	r.Env = append(r.Env, "HOLDMAIL_MAILBOXES="+file)
	mailbox := func(args ...string) {
		t.Helper()
		if out, err := exec.Command(binary, append([]string{"mailbox", args[0], "--file", file}, args[1:]...)...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	accepts := func(w wallet, want bool) {
		t.Helper()
		eventually(t, time.Minute, func() (bool, string) {
			_, err := r.deposit(envelope(700, time.Now().String(), w))
			return (err == nil) == want, r.log.String()
		})
	}
	mailbox("allow", ann.DID)
	r.start(t)
	accepts(ann, true)
	accepts(bob, false)
	mailbox("allow", bob.DID)
	accepts(bob, true)
	mailbox("deny", ann.DID)
	accepts(ann, false)
	r.stop(t)
	r.start(t)
	accepts(bob, true)
	accepts(ann, false)
	if mail, err := r.fetch(ann); err != nil || len(mail) == 0 {
		t.Errorf("ann's old mail: %d messages, %v; want that she can still fetch it", len(mail), err)
	}
}

// It is not cheaper to find out whose mail a relay keeps than to deposit.
func TestAClosedRelayChargesForEachRecipient(t *testing.T) {
	t.Parallel()
	others := make([]wallet, 8)
	for i := range others {
		others[i] = newWallet(t)
	}
	r := startRelayWithBudgets(t, "HOLDMAIL_MAILBOXES="+newWallet(t).DID, "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES=5000",
		"ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES=5000", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=86400")
	packed := string(envelope(1700, "x", others...)) // 512 bytes for each
	wantRefusal(t, r.post(t, "/api/v1/messages", packedType, packed), http.StatusForbidden)
	wantOverBudget(t, r.post(t, "/api/v1/messages", packedType, packed))
}

func TestOwnersKeepMailLonger(t *testing.T) {
	t.Parallel()
	ann, bob := newWallet(t), newWallet(t)
	r := newRelay(t, "ARCHON_DIDCOMM_MESSAGE_TTL_MS=2000", "HOLDMAIL_OWNER_TTL=3600")
	file := filepath.Join(r.Dir, "owners")
	r.Env = append(r.Env, "HOLDMAIL_MAILBOXES="+file)
	if out, err := exec.Command(binary, "mailbox", "allow", ann.DID, "*", "--file", file).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	r.start(t)
	hers := envelope(700, "hers", ann)
	mustDeposit(t, r, hers)
	sent := time.Now()
	mustDeposit(t, r, envelope(700, "his", bob))
	// On a slow board, the message may expire before the fetch.
	if mail, err := r.fetch(bob); err != nil || len(mail) != 1 && time.Since(sent) < 2*time.Second {
		t.Errorf("%d messages wait before they expire, %v; want 1", len(mail), err)
	}
	time.Sleep(2500 * time.Millisecond)
	wantMail(t, r, bob)
	wantMail(t, r, ann, string(hers))
}
