package doctor

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

// issue returns a certificate that is valid for two days from start. It signs itself if issuer is nil.
func issue(t testing.TB, name string, issuer *x509.Certificate, start time.Duration) *x509.Certificate {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	c := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(start), NotAfter: time.Now().Add(start + 48*time.Hour),
	}
	if issuer == nil {
		issuer = c
	}
	der, err := x509.CreateCertificate(rand.Reader, c, issuer, key.Public(), key)
	if err == nil {
		c, err = x509.ParseCertificate(der)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// verify returns the error of a client that trusts root, and gets these certificates from a.example.
func verify(root *x509.Certificate, sent ...*x509.Certificate) error {
	o := x509.VerifyOptions{DNSName: "a.example", Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	o.Roots.AddCert(root)
	for _, c := range sent[1:] {
		o.Intermediates.AddCert(c)
	}
	_, err := sent[0].Verify(o)
	return &tls.CertificateVerificationError{UnverifiedCertificates: sent, Err: err}
}

func TestACauseIsStatedOnlyOnEvidence(t *testing.T) {
	const valid, expired, early = -time.Hour, -100 * time.Hour, 100 * time.Hour
	root, stranger := issue(t, "root", nil, valid), issue(t, "stranger", nil, valid)
	middle, oldMiddle := issue(t, "middle", root, valid), issue(t, "middle", root, expired)
	leaf := issue(t, "a.example", middle, valid)
	for _, tt := range []struct {
		why, do, never string
		unconnected    bool
		err            error
	}{
		{"without its chain", "full chain", "renew", false, verify(root, leaf)},
		{"without its chain", "full chain", "renew", false, verify(root, leaf, stranger)},
		{"does not trust the authority", trustedCertificates, " chain", false, verify(stranger, leaf, middle, root)},
		{`ends at an issuer that this machine does not know, "CN=root"`, "test authority, or an intermediate", "renew", false, verify(stranger, leaf, middle)},
		{"self-signed", trustedCertificates, " chain", false, verify(root, issue(t, "a.example", nil, valid))},
		{"the certificate there expired", "renewed", "chain", false, verify(root, issue(t, "a.example", middle, expired), middle)},
		{"in the chain there expired", "renewed", trustedCertificates, false, verify(root, leaf, oldMiddle)},
		{"is not valid before", "clock", "renew", false, verify(root, issue(t, "a.example", middle, early), middle)},
		{"is for b.example, not for a.example", "if another server answers", "chain", false, verify(root, issue(t, "b.example", middle, valid), middle)},
		{"connection refused", "connect", "timed out", true, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}},
		{"timed out", "connect", "refused", true, &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}},
		{"no answer in time", "may hang", "refused", false, context.DeadlineExceeded},
		{"finds no address for a.example", "DNS record", "name server", false, &net.DNSError{Name: "a.example", IsNotFound: true}},
		{"looking up a.example has failed", "name server", "DNS record", true, &net.DNSError{Name: "a.example", IsTimeout: true}},
	} {
		c := Route{Kind: status.Domain, Connect: "connect"}.Explain(fmt.Errorf("calling: %w", tt.err))
		if !strings.Contains(c.Why, tt.why) || !strings.Contains(c.Do, tt.do) || strings.Contains(c.Why+c.Do, tt.never) || c.Unconnected != tt.unconnected {
			t.Errorf("%v: got %+v\nwant %q and %q without %q, unconnected = %v", tt.err, c, tt.why, tt.do, tt.never, tt.unconnected)
		}
	}
}
