package egress

import (
	"errors"
	"net"
	"strings"
)

// Dialer returns a dialer for a caller with an HTTP client of its own. It checks each address after the DNS lookup,
// just before it connects, and returns ErrForbidden, wrapped, for one that r does not allow.
func (r Rules) Dialer() *net.Dialer { return &net.Dialer{ControlContext: r.control} }

// ExplainSOCKS returns the reason in words if err is a failure of a SOCKS proxy to reach an onion service.
func ExplainSOCKS(err error) (reason string, ok bool) {
	if failed, ok := errors.AsType[*net.OpError](err); !ok || !strings.HasPrefix(failed.Op, "socks") {
		return "", false
	}
	return proxyFailure(err, true).Message, true
}
