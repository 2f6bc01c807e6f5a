// Package onionprivacy keeps the onion name of a relay apart from its other addresses. It tells the clients on the local network,
// of Tor and of the Internet from each other, and adapts the calls for the last two. It also tells the relay's domains apart.
//
// It does not know when the rule applies, nor what a call does.
package onionprivacy

import (
	"net"
	"net/http"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/relay/request"
)

// Sides passes each request to the handler for the side that it comes from. request.Identify must have run.
type Sides struct {
	OwnNetwork, Tor, Internet http.Handler
	// ForeignPage gets what a page from the Internet may have made a browser at home send. It must show no more than Internet.
	ForeignPage http.Handler

	OnionName    string // of the relay; may be ""
	ClientHeader string // a header in which proxies name their client, besides the usual ones
}

// ServeHTTP calls one of the handlers.
func (s Sides) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch fromTor := request.Of(r).Source.Onion; {
	case !fromTor && s.fromInternet(r):
		s.Internet.ServeHTTP(w, r)
	case s.fromForeignPage(r): // a page can also call a listener for Tor that is a port
		s.ForeignPage.ServeHTTP(w, r)
	case fromTor:
		s.Tor.ServeHTTP(w, r)
	case s.OnionName != "" && strings.EqualFold(hostOf(r), s.OnionName): // Tor forwards to the plain port
		s.Tor.ServeHTTP(w, r)
	default:
		s.OwnNetwork.ServeHTTP(w, r)
	}
}

// Domains lets the relay name itself by the domain that a client has called. Wallets sign proofs only for that name, and
// some senders of webhooks sign the URL. A client chooses the Host header, so it only selects among the relay's names.
type Domains struct {
	Main    http.Handler
	Further map[string]http.Handler // the keys are domains in lower case
}

// ServeHTTP implements http.Handler.
func (d Domains) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if calls, ok := d.Further[strings.ToLower(strings.TrimSuffix(hostOf(r), "."))]; ok {
		calls.ServeHTTP(w, r)
		return
	}
	d.Main.ServeHTTP(w, r)
}

// hostOf returns the host that the client has called, without its port.
func hostOf(r *http.Request) string {
	if host, _, err := net.SplitHostPort(r.Host); err == nil {
		return host
	}
	return r.Host
}
