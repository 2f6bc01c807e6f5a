package safehttp

import (
	"errors"
	"net"
	"strings"
)

// OnionUnreachable begins the reason from ExplainSOCKS if the proxy finds no way to the service.
const OnionUnreachable = "the onion service cannot be reached"

// ExplainSOCKS returns the reason in words if err is a failure of a SOCKS proxy to reach an onion service.
func ExplainSOCKS(err error) (reason string, ok bool) {
	if failed, ok := errors.AsType[*net.OpError](err); !ok || !strings.HasPrefix(failed.Op, "socks") {
		return "", false
	}
	return proxyFailure(err).Message, true
}
