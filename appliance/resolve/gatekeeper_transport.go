package resolve

import (
	"net/http"
	"net/url"
	"time"

	"github.com/holdmail/holdmail/appliance/onion"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

// Through makes all requests with transport, such as one that leads through Tor. It must be called before the first one.
func (g *Gatekeeper) Through(transport http.RoundTripper) { g.http.Transport = transport }

// Follow makes all requests by a rule, and allows the time that they need. It must be called before the first one.
func (g *Gatekeeper) Follow(rule outgoing.Rule) {
	g.Timeout = rule.Extend(gatekeeperTimeout)
	g.http.Transport = gatekeeperTransport(rule)
	g.http.CheckRedirect = func(next *http.Request, via []*http.Request) error {
		byExit := rule.NeedsTor(next.URL.Hostname()) && !onion.Is(next.URL.Hostname())
		if byExit && next.URL.Scheme != "https" && (rule.OnlyTor || onion.Is(via[0].URL.Hostname())) {
			return fixedError("it redirects to plain HTTP, where an exit of Tor could forge the answer")
		}
		return limitRedirects(next, via)
	}
}

func limitRedirects(_ *http.Request, via []*http.Request) error {
	if len(via) > maxRedirects {
		return fixedError("too many redirects")
	}
	return nil
}

// gatekeeperTransport ignores the proxies of the environment.
func gatekeeperTransport(rule outgoing.Rule) *http.Transport {
	t := outgoing.Dialer{Rule: rule, Login: url.UserPassword("holdmail", "gatekeeper"), Timeout: gatekeeperTimeout}.Transport()
	t.DisableCompression = false // the size of an answer is limited after that
	t.TLSHandshakeTimeout = rule.Extend(gatekeeperTimeout)
	t.MaxConnsPerHost = maxConnections
	t.MaxIdleConnsPerHost = maxConnections
	t.IdleConnTimeout = 90 * time.Second
	return t
}
