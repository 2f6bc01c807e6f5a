//go:build slow

package e2e

import (
	"net/http"
	"strings"
	"testing"
)

func TestSelftestNamesTheAddressThatItCalls(t *testing.T) {
	t.Parallel()
	ca := newCertificateAuthority(t)
	certificate := ca.issue(t)
	r := newRelay(t, "HOLDMAIL_TLS_CERT="+certificate.Chain, "HOLDMAIL_TLS_KEY="+certificate.Key, "HOLDMAIL_PUBLIC_URL=https://relay.invalid")
	r.overTLS(ca.pool(), "")
	r.start(t)
	stdout, stderr, code := outcomeOf(t, r.command("selftest"))
	if code != 0 || !strings.HasPrefix(stdout, "testing "+r.URL+"\n") || !strings.Contains(stderr, "selftest --largest https://relay.invalid/didcomm") {
		t.Errorf("selftest exits with %d, want the local port and a word on the public address:\n%s%s", code, stdout, stderr)
	}
}

func TestTheMarkOfASelftestHidesNoOtherRefusal(t *testing.T) {
	t.Parallel()
	r, ann := startRelay(t, "HOLDMAIL_MAX_RECIPIENT_MESSAGES=1"), newWallet(t)
	for _, text := range []string{"first", "second"} {
		r.send(t, request{http.MethodPost, "/api/v1/messages", header("Holdmail-Selftest", "1"), string(envelope(700, text, ann))})
	}
	if out, _ := r.command("status", "--json").Output(); !strings.Contains(string(out), "mailbox full") {
		t.Errorf("status does not show the full mailbox:\n%s", out)
	}
}
