package resolve

import "net/http"

// Through makes all requests with transport, such as one that leads through Tor. It must be called before the first one.
func (g *Gatekeeper) Through(transport http.RoundTripper) { g.http.Transport = transport }
