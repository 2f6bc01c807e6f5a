package outgoing

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"time"
)

const (
	maxHeader    = 64 << 10         // limits the response headers, in bytes
	torRoundTrip = 30 * time.Second // allows for a circuit of six Tor relays
)

// Over returns a transport for HTTP/1.1 whose connections come from dial. It uses no proxy and has no time limits. It does
// not decompress, so that a small response cannot expand in memory.
func Over(dial func(ctx context.Context, network, address string) (net.Conn, error)) *http.Transport {
	return &http.Transport{DialContext: dial, DisableCompression: true, MaxResponseHeaderBytes: maxHeader}
}

// Transport is like Over, with d as the dialer and d's proxy.
func (d Dialer) Transport() *http.Transport {
	t := Over(d.DialContext)
	t.Proxy = d.proxyFor
	return t
}

// ClientTransport is like Transport, with the other settings of http.DefaultTransport: HTTP/2, its time limits, and the
// proxies of the environment unless d has a Proxy. A zero Dialer also keeps the default dial function, except under
// torsocks.
func (d Dialer) ClientTransport() *http.Transport {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.DisableCompression = true
	t.MaxResponseHeaderBytes = maxHeader
	t.MaxIdleConnsPerHost = 4 // a wallet posts as many parts at a time
	if d.Proxy != nil {
		t.Proxy = d.Proxy
	}
	rule := d.inForce()
	if rule != (Rule{}) || d.Allow != nil || d.Neighbours {
		d.Proxy = t.Proxy
		t.DialContext = d.DialContext
		t.Proxy = d.proxyFor
	}
	if rule.OnlyTor || rule.Always {
		t.TLSHandshakeTimeout = torRoundTrip
	}
	return t
}

func (d Dialer) proxyFor(r *http.Request) (*url.URL, error) {
	if d.Proxy == nil || d.inForce().OnlyTor || d.Allow != nil || d.Rule != (Rule{}) && d.NeedsTor(r.URL.Hostname()) {
		return nil, nil
	}
	return d.Proxy(r)
}
