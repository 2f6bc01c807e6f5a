package relaydoctor

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/status"
)

func TestDoctorSaysHowToEndOnlyAFurtherDomain(t *testing.T) {
	s := status.Snapshot{Endpoint: "https://new.example/didcomm", Certificates: []status.Certificate{{Domain: "new.example"}, {Domain: "a.example"}, {Domain: "b.example"}}}
	var f findings
	f.certificates(s)
	f.fails(s, status.Address{Kind: status.Domain, URL: "https://b.example/didcomm"}, doctor.Cause{Why: "no answer", Do: "check it"})
	for i, want := range []string{"", "new.example,b.example", "new.example,a.example", "new.example,a.example"} {
		if _, got, _ := strings.Cut(f.Findings[i].Do, "config set HOLDMAIL_ACME_DOMAIN="); got != want {
			t.Errorf("%s: the remedy leaves %q, want %q", f.Findings[i].Text, got, want)
		}
	}
}

func TestAFailedOrderNamesCloudflare(t *testing.T) {
	var f findings
	f.certificates(status.Snapshot{Certificates: []status.Certificate{{Failure: "refused"}, {}, {Failure: "no route", Unreached: true}, {Failure: "damaged", File: "cert.pem"}}})
	for i, got := range f.Findings {
		if strings.Contains(got.Do, "Cloudflare") != (i == 0) {
			t.Errorf("certificate %d: got %+v, want Cloudflare only for the first", i, got)
		}
	}
}

func TestAnExpiredCertificateOfTheRelayIsOneProblem(t *testing.T) {
	old := &x509.Certificate{NotBefore: time.Now().Add(-100 * time.Hour), NotAfter: time.Now().Add(-52 * time.Hour)}
	expired := &tls.CertificateVerificationError{UnverifiedCertificates: []*x509.Certificate{old}, Err: x509.CertificateInvalidError{Cert: old, Reason: x509.Expired}}
	s := status.Snapshot{Time: time.Now(), Endpoint: "https://a.example", Certificates: []status.Certificate{{Domain: "a.example", File: "c.pem", Expires: &old.NotAfter}}}
	var f findings
	f.certificates(s)
	f.unreached(s, addressesOf(s)[0], expired)
	if !f.Findings[0].Wrong() || f.Findings[1].Hint == "" {
		t.Errorf("got %+v, want a problem and a hint", f.Findings)
	}
}
