package egress

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
)

// Dialer returns a dialer for a caller with an HTTP client of its own. It checks each address after the DNS lookup,
// just before it connects, and returns ErrForbidden, wrapped, for one that r does not allow.
//
// Deprecated: Use an outgoing.Dialer with Allow, which can also go through Tor.
func (r Rules) Dialer() *net.Dialer {
	return &net.Dialer{ControlContext: func(ctx context.Context, _, address string, _ syscall.RawConn) error {
		at, err := netip.ParseAddrPort(address)
		if err != nil {
			return fmt.Errorf("%w: not an IP address", ErrForbidden)
		}
		return r.allowNow(ctx, at)
	}}
}

// OnionUnreachable begins the reason from ExplainSOCKS if the proxy finds no way to the service.
const OnionUnreachable = "the onion service cannot be reached"

// ExplainSOCKS returns the reason in words if err is a failure of a SOCKS proxy to reach an onion service.
func ExplainSOCKS(err error) (reason string, ok bool) {
	if failed, ok := errors.AsType[*net.OpError](err); !ok || !strings.HasPrefix(failed.Op, "socks") {
		return "", false
	}
	return proxyFailure(err).Message, true
}
