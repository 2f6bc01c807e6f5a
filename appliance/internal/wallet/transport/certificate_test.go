package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli"
)

func TestOnlyTheDatesOfACertificateAreWorthAWait(t *testing.T) {
	from := func(start time.Duration) *x509.Certificate {
		return &x509.Certificate{NotBefore: time.Now().Add(start), NotAfter: time.Now().Add(start + 2*time.Hour)}
	}
	current, expired, early := from(-time.Hour), from(-3*time.Hour), from(time.Hour)
	refusal := func(cause error, sent ...*x509.Certificate) error {
		return fmt.Errorf("calling: %w", &tls.CertificateVerificationError{UnverifiedCertificates: sent, Err: cause})
	}
	ofMacOS := errors.New("x509: “relay.example” certificate is not standards compliant")
	for _, tt := range []struct {
		name                 string
		err                  error
		untrusted, outOfDate bool
	}{
		{"an unknown authority", refusal(x509.UnknownAuthorityError{}, current), true, false},
		{"another name", refusal(x509.HostnameError{Certificate: current, Host: "a"}, current), true, false},
		{"a cause without a type", refusal(ofMacOS, current), true, false},
		{"expired", refusal(x509.CertificateInvalidError{Reason: x509.Expired}), false, true},
		{"not valid yet, without a type", refusal(ofMacOS, early), false, true},
		{"an expired issuer", refusal(x509.UnknownAuthorityError{}, current, expired), false, true},
		{"the list of authorities cannot be read", refusal(x509.SystemRootsError{}, current), false, false},
		{"another error", &client.Error{Status: 503}, false, false},
	} {
		if untrusted, outOfDate := IsUntrusted(tt.err), IsOutOfDate(tt.err); untrusted != tt.untrusted || outOfDate != tt.outOfDate {
			t.Errorf("%s: untrusted %t, out of date %t; want %t, %t", tt.name, untrusted, outOfDate, tt.untrusted, tt.outOfDate)
		}
		if code := cli.ExitCode(call{endpoint: "https://relay.example", err: tt.err}.result()); (code == cli.ExitFailed) != tt.untrusted {
			t.Errorf("%s: exit code %d; want a lasting failure: %t", tt.name, code, tt.untrusted)
		}
	}
}
