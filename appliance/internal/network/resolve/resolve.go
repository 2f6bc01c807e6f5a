// Package resolve looks up the document of a DID. It derives the document from the DID
// itself (did:key, did:jwk, did:peer), requests it from the host that the DID names
// (did:web), or asks an Archon Gatekeeper.
//
// Documents from the network are cached for a few seconds. The package does not verify
// signatures, but a caller whose signature does not verify can Refresh the document.
package resolve

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
)

var (
	// ErrNotFound means that the DID does not exist, according to the resolver for its
	// method.
	ErrNotFound = errors.New("DID not found")
	// ErrUnreachable means that the resolver for the DID's method did not give a usable
	// answer. It is wrapped with the resolver and the cause. The text goes to the log, so
	// it never contains the DID or a part of it.
	ErrUnreachable = errors.New("resolver unreachable")
)

// Resolver looks up the documents of DIDs.
type Resolver interface {
	// Resolve returns the document of id. It returns ErrNotFound if the DID does not
	// exist, did.ErrNoKey if its document lacks a usable signing key, and ErrUnreachable
	// if neither can be determined at the moment.
	Resolve(ctx context.Context, id did.ID) (did.Document, error)
}

// Refresher is a Resolver that may return documents from a cache.
type Refresher interface {
	Resolver
	// Refresh is like Resolve, but ignores what was looked up before since, except for
	// DIDs whose document cannot change.
	Refresh(ctx context.Context, id did.ID, since time.Time) (did.Document, error)
}

// Method assigns a resolver to a DID method.
type Method struct {
	Name string // such as "key"; "" matches every DID
	Resolver
}

// Methods resolves each DID with the first entry that matches its method. If that
// resolver does not find the DID, the others are not tried.
type Methods []Method

// Resolve implements Resolver.
func (m Methods) Resolve(ctx context.Context, id did.ID) (did.Document, error) {
	r, err := m.resolver(id)
	if err != nil {
		return did.Document{}, err
	}
	return r.Resolve(ctx, id)
}

// Refresh implements Refresher. It calls Resolve if the resolver for id has no cache.
func (m Methods) Refresh(ctx context.Context, id did.ID, since time.Time) (did.Document, error) {
	r, err := m.resolver(id)
	if err != nil {
		return did.Document{}, err
	}
	if cache, ok := r.(Refresher); ok {
		return cache.Refresh(ctx, id, since)
	}
	return r.Resolve(ctx, id)
}

// resolver returns the resolver for the method of id.
func (m Methods) resolver(id did.ID) (Resolver, error) {
	for _, method := range m {
		if method.Name == "" || method.Name == id.Method() {
			return method.Resolver, nil
		}
	}
	return nil, fmt.Errorf("%w: its method has no resolver", ErrNotFound)
}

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
