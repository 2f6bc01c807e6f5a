// Package natprobe finds out whether a router keeps this machine from reaching its own public address.
//
// It does not know what a caller does instead.
package natprobe

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/ipaddr"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

const (
	routerTimeout = 2 * time.Second // the router is one hop away
	probeTimeout  = 10 * time.Second
	silenceTTL    = time.Minute // how long a timeout is cached, so that a backlog does not wait routerTimeout per message
)

// Probe reports whether an https URL points to this machine, but is unreachable from it because the router lacks NAT
// loopback. That is assumed if the URL resolves only to public addresses of ownHost, and no server for either name is
// reached there. It sends no HTTP request. If the rule requires Tor, it returns false without a lookup.
type Probe func(ctx context.Context, rule outgoing.Rule, address, ownHost string) bool

// New returns the probe for the network of this machine. It is safe for concurrent use.
func New() Probe {
	return (&router{lookup: outgoing.Resolver("").LookupNetIP, dial: outgoing.Dialer{Timeout: routerTimeout}.DialContext}).blocks
}

// router is the state of a Probe.
type router struct {
	lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)
	dial   func(ctx context.Context, network, address string) (net.Conn, error)

	silentSince atomic.Pointer[time.Time] // when a connection last timed out
}

func (r *router) blocks(ctx context.Context, rule outgoing.Rule, address, ownHost string) bool {
	u, err := url.Parse(address)
	if err != nil || rule.NeedsTor(u.Hostname()) || rule.NeedsTor(ownHost) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	found, _ := r.lookup(ctx, "ip", u.Hostname()) // empty after an error
	own, _ := r.lookup(ctx, "ip", ownHost)
	// A router that is offline may answer every lookup with one private address.
	isOther := func(a netip.Addr) bool { return !ipaddr.Public(a) || !slices.Contains(own, a) }
	return len(found) > 0 && !slices.ContainsFunc(found, isOther) && r.stops(ctx, u, ownHost)
}

// stops reports whether connecting to u fails, or yields a certificate for neither name, as a router's admin page would.
// It sends ownHost as the TLS server name, because a proxy may route u's name to another server, which may be down.
func (r *router) stops(ctx context.Context, u *url.URL, ownHost string) bool {
	if last := r.silentSince.Load(); last != nil && time.Since(*last) < silenceTTL {
		return true
	}
	conn, err := r.dial(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443")))
	if err != nil {
		tried := ctx.Err() == nil && !errors.As(err, new(*net.DNSError))
		if tried && os.IsTimeout(err) {
			r.silentSince.Store(new(time.Now()))
		}
		return tried
	}
	defer conn.Close()
	wrong, ok := errors.AsType[*tls.CertificateVerificationError](tls.Client(conn, &tls.Config{ServerName: ownHost}).HandshakeContext(ctx))
	return ok && wrong.UnverifiedCertificates[0].VerifyHostname(ownHost) != nil && wrong.UnverifiedCertificates[0].VerifyHostname(u.Hostname()) != nil
}
