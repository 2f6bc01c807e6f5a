package relaydoctor

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"regexp"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestAdviceFitsTheKindOfAddress(t *testing.T) {
	failures := []error{
		&net.OpError{Op: "dial", Err: errors.New("down")}, &net.DNSError{Name: "pi", IsNotFound: true}, http.ErrSchemeMismatch,
		&tls.CertificateVerificationError{Err: errors.New("bad")}, wrongAnswer{response: &http.Response{StatusCode: 404}},
	}
	for _, tt := range []struct{ endpoint, refused, never string }{
		{"http://abc.onion/didcomm", "holdmail tor", `router|forward|DNS|firewall|ACME`},
		{"https://mail.example.org", "router", `\b[Tt]or\b|onion`},
		{"https://9.9.9.9:4236", "router", `\b[Tt]or\b|onion|DNS|ACME`},
		{"http://192.168.1.5:4236", "firewall", `\b[Tt]or\b|onion|DNS|ACME|router|another network`},
		{"https://Pi.local:4236", "firewall", `\b[Tt]or\b|onion|DNS|ACME|router|another network`},
		{"http://localhost:4236", "listens at", `\b[Tt]or\b|onion|DNS|ACME|router|firewall`},
	} {
		for _, certificates := range [][]status.Certificate{nil, {{File: "/etc/c.pem", Expires: &time.Time{}}}} {
			// The service always has a socket for Tor.
			s := status.Snapshot{Endpoint: tt.endpoint, Address: "0.0.0.0:4236", Certificates: certificates, Tor: &status.Tor{Listen: "/run/onion.sock"}}
			s.Addresses = []status.Address{{Kind: status.KindOf(tt.endpoint), URL: tt.endpoint}}
			f := findings{Check(s)}
			for _, err := range failures {
				f.unreached(s, s.Addresses[0], err)
			}
			for _, found := range f.Findings {
				if word := regexp.MustCompile(tt.never).FindString(found.Text + found.Do); word != "" {
					t.Errorf("%s: %+v speaks of %s", tt.endpoint, found, word)
				}
			}
			if got := connectionAdvice(s, s.Addresses[0]); !regexp.MustCompile(tt.refused).MatchString(got) {
				t.Errorf("%s: the advice is %q, want %q in it", tt.endpoint, got, tt.refused)
			}
		}
	}
}

func TestAnEmptyListIsWrongUnlessTheRelayIsForWebhooks(t *testing.T) {
	var f findings
	f.access(status.Snapshot{Access: &status.Access{}})
	f.access(status.Snapshot{Access: &status.Access{}, Webhooks: &status.Webhooks{}})
	f.access(status.Snapshot{Access: &status.Access{Open: true}})
	if len(f.Findings) != 3 || !f.Findings[0].Wrong() || f.Findings[1].Wrong() || f.Findings[2].Wrong() {
		t.Errorf("findings: %+v, want the first of three to be wrong", f.Findings)
	}
}

func TestACertificateIsJudgedByTheShareOfItsLifetime(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	for _, tt := range []struct {
		life, left time.Duration
		wrong      bool
	}{
		{6 * day, 6 * day, false}, {6 * day, 2 * day, false}, {6 * day, day / 2, true}, {day, day / 2, false},
		{90 * day, 29 * day, false}, {90 * day, 10 * day, true}, {3650 * day, 300 * day, false}, {3650 * day, 20 * day, true},
		{6 * day, 8 * day, true}, // not valid yet
	} {
		var f findings
		f.certificates(status.Snapshot{Time: now, Certificates: []status.Certificate{{Starts: new(now.Add(tt.left - tt.life)), Expires: new(now.Add(tt.left))}}})
		if f.Findings[0].Wrong() != tt.wrong {
			t.Errorf("%v left of %v: %+v, want wrong = %v", tt.left, tt.life, f.Findings[0], tt.wrong)
		}
	}
}
