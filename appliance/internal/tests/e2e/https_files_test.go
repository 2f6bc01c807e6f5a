package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"
)

// The relay serves HTTPS with a certificate from files, and takes a new one without
// a restart. It keeps the old one when the new file is broken.
func TestCertificateFilesAreReloaded(t *testing.T) {
	t.Parallel()
	ca := newCertificateAuthority(t)
	used, next := ca.issue(t), ca.issue(t)
	r := newRelay(t, "HOLDMAIL_TLS_CERT="+used.Chain, "HOLDMAIL_TLS_KEY="+used.Key)
	r.overTLS(ca.pool(), "127.0.0.1")
	r.start(t)

	selftest := exec.CommandContext(t.Context(), binary, "selftest", r.URL+"/didcomm")
	selftest.Env = []string{"SSL_CERT_FILE=" + ca.File}
	if out, err := selftest.CombinedOutput(); err != nil || !strings.HasSuffix(string(out), "PASS\n") {
		t.Errorf("selftest by https: %v\n%s\n%s", err, out, r.log)
	}
	resp, err := r.client.Get(r.URL + "/health")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.ProtoMajor != 2 {
		t.Errorf("answered by %s, want HTTP/2", resp.Proto)
	}

	want := used.leaf.SerialNumber.String()
	if got, err := r.serial(); got != want {
		t.Fatalf("certificate %s (%v), want %s", got, err, want)
	}
	move(t, next.Chain, used.Chain)
	move(t, next.Key, used.Key)
	want = next.leaf.SerialNumber.String()
	eventually(t, time.Minute, func() (bool, string) {
		got, err := r.serial()
		if err != nil {
			t.Fatalf("a handshake failed amid the change: %v\n%s", err, r.log)
		}
		return got == want, "the certificate is still " + got
	})

	if err := os.WriteFile(used.Chain, []byte("half a certif"), 0o600); err != nil {
		t.Fatal(err)
	}
	warning := regexp.MustCompile(`level=WARN .*certificate`)
	warnings := func() int { return len(warning.FindAllString(r.log.String(), -1)) }
	before := warnings() // the relay may have looked between the two moves
	eventually(t, time.Minute, func() (bool, string) {
		if got, err := r.serial(); got != want {
			t.Fatalf("with a broken file: certificate %s (%v), want the old %s", got, err, want)
		}
		return warnings() > before, "the log has no warning\n" + r.log.String()
	})
}

// A client that speaks plain HTTP on the HTTPS port gets an answer.
func TestPlainHTTPOnATLSPortIsRefused(t *testing.T) {
	t.Parallel()
	ca := newCertificateAuthority(t)
	p := ca.issue(t)
	r := newRelay(t, "HOLDMAIL_TLS_CERT="+p.Chain, "HOLDMAIL_TLS_KEY="+p.Key)
	plain := r.URL
	r.overTLS(ca.pool(), "127.0.0.1")
	r.start(t)
	resp, err := http.Get(plain + "/health")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusBadRequest {
		t.Errorf("plain HTTP gets %d, want 400", resp.StatusCode)
	}
}

// move replaces a file atomically.
func move(t testing.TB, from, to string) {
	t.Helper()
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
}
