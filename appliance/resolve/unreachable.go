package resolve

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
)

// fixedError is an error with a fixed text, which therefore cannot contain a DID.
type fixedError string

func (e fixedError) Error() string { return string(e) }

// proxyError has a fixed text too, and still shows callers that the connection to the proxy has failed.
type proxyError struct{}

func (proxyError) Error() string { return "which cannot be reached" }

func (proxyError) Unwrap() error {
	return &net.OpError{Op: "proxyconnect", Net: "tcp", Err: fixedError("it does not answer")}
}

// unreachable wraps ErrUnreachable with the name of the server and the kind of err, which
// an HTTP request to it returned. The text of err is left out unless it is fixed: it may
// quote the server's response, and that may contain the DID.
func unreachable(server string, err error) error {
	var fixed fixedError
	var dns *net.DNSError
	var certificate *tls.CertificateVerificationError
	var errno syscall.Errno
	step, _ := errors.AsType[*net.OpError](err)
	switch {
	case errors.As(err, &fixed):
		return fmt.Errorf("%w: %s: %w", ErrUnreachable, server, fixed)
	case errors.Is(err, context.Canceled):
		return fmt.Errorf("%w: %s: %w", ErrUnreachable, server, context.Canceled)
	case step != nil && step.Op == "proxyconnect":
		return fmt.Errorf("%w: %s is called through Tor or another proxy, %w", ErrUnreachable, server, proxyError{})
	case step != nil && step.Op == "socks connect":
		return fmt.Errorf("%w: %s is called through Tor or another proxy, which gets no connection to it", ErrUnreachable, server)
	case errors.Is(err, context.DeadlineExceeded), os.IsTimeout(err):
		return fmt.Errorf("%w: %s did not answer in time: %w", ErrUnreachable, server, context.DeadlineExceeded)
	case errors.As(err, &dns):
		return fmt.Errorf("%w: %s: the DNS lookup of its name failed", ErrUnreachable, server)
	case errors.As(err, &certificate):
		return fmt.Errorf("%w: %s has a certificate that this machine does not trust", ErrUnreachable, server)
	case errors.As(err, &errno):
		return fmt.Errorf("%w: %s: %w", ErrUnreachable, server, errno)
	}
	return fmt.Errorf("%w: %s sent an invalid HTTP or TLS response", ErrUnreachable, server)
}
