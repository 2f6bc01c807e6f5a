//go:build unix

// These tests of the relay's guard need UDP, which Go cannot use under Wine.

package safehttp_test

import (
	"errors"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

const remedy = "; HOLDMAIL_HIDE_IP=off at this relay calls it without Tor"

func (n *names) wantNoLookup(t *testing.T) {
	t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.asked) > 0 {
		t.Errorf("the name server was asked for %q", n.asked)
	}
}

// farAway starts a server for far.example that answers with a status, and a Tor that leads there.
func farAway(t *testing.T, status int) (ca authority, tor string, seen chan asked) {
	ca = newAuthority(t)
	server := serve(t, ca.issue(t, "far.example", time.Now().Add(time.Hour)), func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
	tor, seen = socksTo(t, strings.TrimPrefix(server, "https://"))
	return ca, tor, seen
}

func TestAHiddenCourierLeavesOnlyThroughTor(t *testing.T) {
	defer resolve(t, nil).wantNoLookup(t)
	ca, tor, seen := farAway(t, http.StatusOK)
	instant := safehttp.Timeouts{Connect: time.Nanosecond, Total: time.Nanosecond}
	o := safehttp.Options{Proxy: tor, OnlyTor: true, TLS: ca.trust(), Onion: patient, Clearnet: instant, OwnHost: "pi.lan"}
	if _, err := send(t, safehttp.NewCourier(o), "https://far.example"); err != nil || (<-seen).host != "far.example" {
		t.Errorf("through Tor, with its limits: %v", err)
	}

	ca, forbidding, _ := farAway(t, http.StatusForbidden)
	o.TLS = ca.trust()
	unreached := listen(t, func(conn net.Conn) { socks(conn); reply(conn, 4) })
	for _, tt := range []struct {
		tor   string
		party safehttp.Party
		want  string
	}{
		{porttest.Closed(t), safehttp.Proxy, "the Tor proxy cannot be reached"},
		{unreached, safehttp.Host, "Tor gets no connection to the endpoint's host"},
		{forbidding, safehttp.Relay, "the endpoint answered 403"},
	} {
		o.Proxy = tt.tor
		_, err := send(t, safehttp.NewCourier(o), "https://far.example")
		wantFailure(t, err, tt.party, tt.want+remedy)
		if f, ok := errors.AsType[*safehttp.Failure](err); !ok || !f.ByExit {
			t.Errorf("%v is not marked as ByExit", err)
		}
	}
}

func TestAHiddenCourierGuardsTheLocalNetwork(t *testing.T) {
	defer resolve(t, nil).wantNoLookup(t)
	ca := newAuthority(t)
	neighbour := serve(t, ca.issue(t, "", time.Now().Add(time.Hour)), func(http.ResponseWriter, *http.Request) {})
	o := safehttp.Options{
		Proxy: listen(t, func(net.Conn) { t.Error("Tor was called") }), OnlyTor: true, TLS: ca.trust(),
		Clearnet: safehttp.Timeouts{Connect: 100 * time.Millisecond, Total: time.Second},
	}
	for _, url := range []string{neighbour, "https://nas.lan", "https://nas"} {
		_, err := send(t, safehttp.NewCourier(o), url)
		wantFailure(t, err, safehttp.Host, "no relay was reached: the endpoint's host is unknown, or in a private network")
	}
	o.Private, o.Clearnet = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}, patient
	if _, err := send(t, safehttp.NewCourier(o), neighbour); err != nil {
		t.Errorf("a neighbour that the operator allows: %v", err)
	}
}

func TestRulesHoldThroughTor(t *testing.T) {
	defer resolve(t, nil).wantNoLookup(t)
	ca, tor, seen := farAway(t, http.StatusOK)
	client := safehttp.Rules{Ports: []uint16{443}, TLS: ca.trust(), Way: outgoing.Rule{TorProxy: tor, OnlyTor: true}}.Client(time.Minute)
	for _, url := range []string{"https://far.example:8443", "http://far.example:443", "https://nas.lan", "https://127.0.0.1"} {
		if _, err := client.Get(url); !errors.Is(err, safehttp.ErrForbidden) || len(seen) > 0 {
			t.Errorf("%s: %v after %d calls of Tor, want ErrForbidden after none", url, err, len(seen))
		}
	}
	res, err := client.Get("https://far.example")
	if err != nil {
		t.Fatal(err)
	}
	res.Body.Close()
	if host := (<-seen).host; host != "far.example" {
		t.Errorf("Tor was asked for %q", host)
	}
}

func TestALargeBodyHasMoreTimeThroughTor(t *testing.T) {
	ca, tor, _ := farAway(t, http.StatusOK)
	c := safehttp.NewCourier(safehttp.Options{Proxy: tor, OnlyTor: true, TLS: ca.trust(), Onion: safehttp.Timeouts{Connect: time.Minute, Total: 1}})
	accept := safehttp.Target{Accept: func(int, []byte) error { return nil }}
	m := safehttp.Message{Body: make([]byte, 63<<10), Targets: []safehttp.Target{accept}, Progress: func(int) {}}
	if err := c.Send(t.Context(), safehttp.Endpoint{Scheme: "https", Host: "far.example", Port: 443}, m); err != nil {
		t.Error(err)
	}
}
