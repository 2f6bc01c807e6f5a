package cli

import (
	"context"
	"net/http"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/status"
)

// CallByOnionName makes a client of a relay in the user's network send the host of an onion address with each request, if
// the relay shows no name otherwise. A relay that hides its IP address shows its name only to a client that knows it.
func CallByOnionName(ctx context.Context, relay *client.Client, address string) {
	if !IsOnion(address) || !status.KindOf(relay.URL()).IsNear() {
		return
	}
	if name, err := relay.Endpoint(ctx); err == nil && name == "" {
		relay.HTTP.Transport = withHost{relay.HTTP.Transport, HostOf(address)}
	}
}

// withHost is a transport that calls a server by another name than that in the URL.
type withHost struct {
	next http.RoundTripper
	host string
}

// RoundTrip implements http.RoundTripper.
func (w withHost) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Host = w.host
	return w.next.RoundTrip(r)
}

// CloseIdleConnections is called by http.Client.CloseIdleConnections.
func (w withHost) CloseIdleConnections() { (&http.Client{Transport: w.next}).CloseIdleConnections() }
