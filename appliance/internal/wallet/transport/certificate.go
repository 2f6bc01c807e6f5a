package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"time"
)

// IsUntrusted reports whether err is about a certificate that a retry would reject too. A certificate that is out of date
// does not count: it may be renewed, or the clock may be corrected.
//
// The cause of the refusal is not examined, because macOS gives most causes as plain text.
func IsUntrusted(err error) bool {
	_, refused := errors.AsType[*tls.CertificateVerificationError](err)
	_, unchecked := errors.AsType[x509.SystemRootsError](err)
	return refused && !unchecked && !IsOutOfDate(err)
}

// IsOutOfDate reports whether err is about a certificate that has expired or is not valid yet. It also reads the dates
// itself, because macOS and Windows may name another cause.
func IsOutOfDate(err error) bool {
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return true
	}
	refusal, ok := errors.AsType[*tls.CertificateVerificationError](err)
	now := time.Now()
	return ok && slices.ContainsFunc(refusal.UnverifiedCertificates, func(c *x509.Certificate) bool {
		return now.Before(c.NotBefore) || now.After(c.NotAfter)
	})
}
