//go:build slow

package e2e

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// usualLife puts Pebble's window for renewal, which has two days, far from the start of a certificate.
const usualLife = 90 * 24 * time.Hour

// advise sets the server's renewal information for the certificate that a relay serves.
func (s *acmeServer) advise(t testing.TB, r *relay, answer string) {
	t.Helper()
	conn, err := tls.Dial("tcp", strings.TrimPrefix(r.URL, "https://"), r.trust)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	leaf := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: conn.ConnectionState().PeerCertificates[0].Raw})
	body, err := json.Marshal(map[string]string{"Certificate": string(leaf), "ARIResponse": answer})
	if err != nil {
		t.Fatal(err)
	}
	res, err := s.client.Post(strings.TrimSuffix(s.root, "roots/0")+"set-renewal-info/", "application/json", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	res.Body.Close()
	if res.StatusCode != http.StatusOK {
		t.Fatalf("setting the renewal information: %s", res.Status)
	}
}

func TestRenewAsksTheACMEServerAndForceReplaces(t *testing.T) {
	t.Parallel()
	const now = `{"suggestedWindow":{"start":"2020-01-01T00:00:00Z","end":"2020-01-02T00:00:00Z"}}`
	r := newACMERelay(t, "HOLDMAIL_CONTROL="+filepath.Join(t.TempDir(), "s"))
	s := startACME(t, acmeOptions{tlsPort: portOf(t, r), httpPort: porttest.Reserved(t), life: usualLife})
	r.useACMEServer(t, s)
	r.start(t)
	renew := func(want string, fails, replaces bool, flags ...string) {
		t.Helper()
		before, errBefore := r.serial()
		out, err := r.command(append([]string{"status", "--renew"}, flags...)...).CombinedOutput()
		after, errAfter := r.serial()
		if errBefore != nil || errAfter != nil || !strings.Contains(string(out), want) || fails != (err != nil) || replaces != (before != after) {
			t.Fatalf("want %q; got %v, and the certificates %s (%v) and %s (%v)\n%s\n%s", want, err, before, errBefore, after, errAfter, out, r.log)
		}
	}
	renew("does not want it replaced yet", false, false)
	s.advise(t, r, "{}")
	renew("not valid", true, false)
	s.advise(t, r, now)
	renew("has a new certificate", false, true)
	eventually(t, time.Minute, func() (bool, string) {
		return strings.Contains(s.log.String(), "is a replacement of"), s.log.String()
	})
	s.advise(t, r, now)
	renew("itself ordered on that advice", false, false)

	// The server refuses that a new account names the old certificate.
	accounts, err := filepath.Glob(filepath.Join(r.Dir, "acme", "*", "account.key"))
	if err != nil || len(accounts) != 1 {
		t.Fatalf("the accounts are %v (%v), want one", accounts, err)
	}
	if err := os.Remove(accounts[0]); err != nil {
		t.Fatal(err)
	}
	renew("has a new certificate", false, true, "--force")
	s.stop()
	renew("the certificate stays", true, false)
	renew("has failed;", true, false, "--force")
	r.stop(t)
}
