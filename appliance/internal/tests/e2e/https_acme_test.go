//go:build slow

package e2e

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

const domain = "mail.example.org"

// newACMERelay returns a relay, not started yet, that gets its certificate by ACME.
func newACMERelay(t testing.TB, env ...string) *relay {
	t.Helper()
	return newRelay(t, append([]string{"HOLDMAIL_ACME_DOMAIN=" + domain, "HOLDMAIL_ACME_ACCEPT_TERMS=yes", "HOLDMAIL_ACME_EMAIL=ann@example.org"}, env...)...)
}

// useACMEServer makes r order its certificate from s, and makes the calls of the test trust
// it.
func (r *relay) useACMEServer(t testing.TB, s *acmeServer) {
	t.Helper()
	r.Env = append(r.Env, "HOLDMAIL_ACME_DIRECTORY="+s.Directory, "HOLDMAIL_ACME_CA="+s.CA)
	r.overTLS(s.pool(t), domain)
}

// The relay gets a certificate by each kind of challenge. After a restart it still
// has it, although the ACME server is down.
func TestACMECertificateSurvivesARestart(t *testing.T) {
	for _, kind := range []string{"tls-alpn-01", "http-01"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			http := porttest.Reserved(t)
			r := newACMERelay(t)
			o := acmeOptions{tlsPort: portOf(t, r), httpPort: http, life: usualLife}
			if kind == "http-01" {
				r.Env = append(r.Env, "HOLDMAIL_ACME_HTTP_PORT="+http)
				o.tlsPort = porttest.Reserved(t) // no server there
			}
			s := startACME(t, o)
			r.useACMEServer(t, s)
			r.start(t)
			first, err := r.serial()
			if err != nil {
				t.Fatal(err)
			}
			w := newWallet(t)
			if _, err := r.deposit(envelope(1000, kind, w)); err != nil {
				t.Errorf("deposit by https: %v", err)
			}
			s.stop()
			r.stop(t)
			r.start(t)
			if got, err := r.serial(); got != first {
				t.Errorf("after a restart: certificate %s (%v), want the kept %s\n%s", got, err, first, r.log)
			}
			if mail, err := r.fetch(w); err != nil || len(mail) != 1 {
				t.Errorf("fetch by https: %d messages, %v; want one", len(mail), err)
			}
			stat, err := os.Stat(filepath.Join(r.Dir, "acme"))
			if err != nil || stat.Mode().Perm() != 0o700 {
				t.Errorf("the folder of certificates is %v (%v), want 0700", stat.Mode(), err)
			}
			r.stop(t)
		})
	}
}

// The router does not forward the port at first. A restart makes no new order, and the owner's command does.
func TestAFailedOrderIsShownAndRepeatedOnDemand(t *testing.T) {
	t.Parallel()
	r, outside := newACMERelay(t, "HOLDMAIL_CONTROL="+filepath.Join(t.TempDir(), "s")), porttest.Reserved(t)
	r.useACMEServer(t, startACME(t, acmeOptions{tlsPort: outside, httpPort: porttest.Reserved(t), life: usualLife}))
	r.spawn(t)
	r.logs(t, "ordering a certificate failed")
	r.stop(t)
	r.spawn(t)
	r.logs(t, "the next order of a certificate waits")
	eventually(t, time.Minute, func() (bool, string) {
		out, _ := r.command("status").CombinedOutput()
		return strings.Contains(string(out), "the last order failed") && strings.Contains(string(out), "next try in"), string(out)
	})
	if out, err := r.command("status", "--renew").CombinedOutput(); err == nil || !strings.Contains(string(out), "has failed again") {
		t.Errorf("with the port still closed: %v\n%s", err, out)
	}
	forwardPort(t, outside, portOf(t, r))
	if out := mustRun(t, r.command("status", "--renew")); !strings.Contains(out, " left") || strings.Contains(out, "failed") {
		t.Errorf("with the port open:\n%s", out)
	}
	r.stop(t)
}

// forwardPort does the work of a router until the test ends.
func forwardPort(t testing.TB, from, to string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:"+from)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			outer, err := l.Accept()
			if err != nil {
				return
			}
			if inner, err := net.Dial("tcp", "127.0.0.1:"+to); err == nil {
				go func() { io.Copy(inner, outer); inner.Close() }()
				go func() { io.Copy(outer, inner); outer.Close() }()
			}
		}
	}()
}

// The certificate is renewed while the relay runs, and every handshake succeeds.
func TestACMECertificateIsRenewed(t *testing.T) {
	t.Parallel()
	r := newACMERelay(t)
	s := startACME(t, acmeOptions{tlsPort: portOf(t, r), httpPort: porttest.Reserved(t), life: 30 * time.Second})
	r.useACMEServer(t, s)
	r.start(t)
	first, err := r.serial()
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, time.Minute, func() (bool, string) {
		got, err := r.serial()
		if err != nil {
			t.Fatalf("a handshake failed: %v\n%s", err, r.log)
		}
		return got != first, "it was not renewed\n" + r.log.String()
	})
	r.stop(t)
}
