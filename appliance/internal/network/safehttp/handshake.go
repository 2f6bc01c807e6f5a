package safehttp

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"

	"github.com/holdmail/holdmail/appliance/internal/network/neterr"
)

// handshake makes a TLS connection of conn. Until the certificate is verified, the
// host's name is the only text from an untrusted client that it sends.
func handshake(ctx context.Context, conn net.Conn, to Endpoint, base *tls.Config) (net.Conn, error) {
	config := base.Clone()
	if config == nil {
		config = &tls.Config{}
	}
	config.MinVersion = tls.VersionTLS12
	config.ServerName = to.Host
	config.NextProtos = []string{"http/1.1"}
	tlsConn := tls.Client(conn, config)
	if err := tlsConn.HandshakeContext(ctx); err != nil {
		return nil, handshakeFailure(err)
	}
	return tlsConn, nil
}

// handshakeFailure explains an error of the TLS handshake.
func handshakeFailure(err error) *Failure {
	var alert tls.AlertError
	var record tls.RecordHeaderError
	switch {
	case timedOut(err):
		return failed(TLS, "the endpoint did not complete the TLS handshake in time", err)
	case errors.As(err, new(x509.HostnameError)): // drop err, which contains both names
		return failed(TLS, "the endpoint's certificate is for another name", nil)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return failed(TLS, "the endpoint's certificate "+certificateFault(err), err)
	case errors.As(err, &record):
		return failed(TLS, "the endpoint does not speak TLS", err)
	case errors.As(err, &alert):
		return failed(TLS, "the endpoint refused the TLS handshake", err)
	case errors.Is(err, io.EOF), neterr.IsReset(err):
		return failed(TLS, "the endpoint hung up during the TLS handshake", err)
	}
	return failed(TLS, "the TLS handshake with the endpoint failed", err)
}

// certificateFault says what is wrong with a certificate.
func certificateFault(err error) string {
	var invalid x509.CertificateInvalidError
	switch {
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return "has expired, or is not valid yet"
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "is from an authority that this relay does not know"
	}
	return "is not valid"
}
