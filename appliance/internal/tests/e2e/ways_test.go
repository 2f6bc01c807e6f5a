package e2e

import (
	"net"
	"testing"
	"time"
)

// wayTimeout is how long a way may take to open. Tor must first publish the address.
const wayTimeout = 3 * time.Minute

// way is one way from a client to the relay.
type way struct {
	name  string
	open  func(t testing.TB, e *entrance) // adds settings, starts what stands in front, and sets the origin
	http2 bool                            // the client speaks HTTP/2

	// The rest are the ways in which it departs from the contract. docs/proxy.md lists them.
	hidesClient bool // all clients share one budget
	chunksGet   int  // the status for a body without a length, if that never reaches the relay
}

// goWays returns the ways that need no other program.
func goWays() []way {
	https := func(t testing.TB, e *entrance) {
		certificate := e.ca.issue(t, e.host)
		e.set("HOLDMAIL_TLS_CERT="+certificate.Chain, "HOLDMAIL_TLS_KEY="+certificate.Key)
		if !e.http2 {
			e.client = append(e.client, "GODEBUG=http2client=0")
		}
		e.expose(t, "https")
	}
	return []way{
		{name: "plain HTTP", open: func(t testing.TB, e *entrance) { e.expose(t, "http") }},
		{name: "HTTPS with HTTP 1.1", open: https},
		{name: "HTTPS with HTTP 2", open: https, http2: true},
		{name: "PROXY protocol", open: func(t testing.TB, e *entrance) { e.behindProxyProtocol(t, "http", 2) }},
		{name: "Unix socket", open: func(t testing.TB, e *entrance) {
			e.origin = "http://" + e.startTCPProxy(t, 1, func() (net.Conn, error) { return net.Dial("unix", e.socket) })
		}},
	}
}

// TestWaysIn needs no root, so a PROXY header gives the client its public address. TestWaysInFromAnotherMachine
// has all ways, in network namespaces, so the short form here has only HTTP/2.
func TestWaysIn(t *testing.T) {
	t.Parallel()
	for _, w := range sized(goWays()[2:3], goWays()) {
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			checkContract(t, openEntrance(t, w, loopbackSite()))
		})
	}
}
