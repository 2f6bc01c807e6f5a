package resolve

import (
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/outgoing"
)

// Through makes all requests with transport, such as one that leads through Tor. It must be called before the first one.
func (g *Gatekeeper) Through(transport http.RoundTripper) { g.http.Transport = transport }

// gatekeeperTransport ignores the proxies of the environment.
func gatekeeperTransport() *http.Transport {
	t := outgoing.Dialer{Timeout: gatekeeperTimeout}.Transport()
	t.DisableCompression = false // the size of an answer is limited after that
	t.TLSHandshakeTimeout = gatekeeperTimeout
	t.MaxConnsPerHost = maxConnections
	t.MaxIdleConnsPerHost = maxConnections
	t.IdleConnTimeout = 90 * time.Second
	return t
}
