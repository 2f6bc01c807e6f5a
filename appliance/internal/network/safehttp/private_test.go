//go:build unix

// These tests of the relay's guard need UDP, which Go cannot use under Wine.

package safehttp_test

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lan"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

const unreachable = "no relay was reached: the endpoint's host is unknown, or in a private network"

// brief ends a delivery to a private address after a second, and reports its failure after
// 1.1 seconds.
var brief = safehttp.Timeouts{Connect: time.Second, Total: time.Minute}

// wantHidden sends to each of the hosts at the same time. It checks that each failure has the
// same message and does not come early. TestPrivateFailuresTakeExactlyTheSameTime shows that none is late.
func wantHidden(t *testing.T, c *safehttp.Courier, endpoints map[string]string) {
	t.Helper()
	const want = 1100 * time.Millisecond
	var g sync.WaitGroup
	for name, endpoint := range endpoints {
		g.Go(func() {
			start := time.Now()
			_, err := send(t, c, endpoint)
			took := time.Since(start)
			f, ok := errors.AsType[*safehttp.Failure](err)
			if !ok || f.Party != safehttp.Host || f.Message != unreachable || f.Status != 0 || f.RetryAfter != 0 || f.ByRelay {
				t.Errorf("%s: %v (%+v), want only: %s", name, err, f, unreachable)
			}
			if took < want {
				t.Errorf("%s: the failure came after %v, want %v", name, took, want)
			}
		})
	}
	g.Wait()
}

func TestFailuresAtPrivateAddressesLookTheSame(t *testing.T) {
	ca, soon := newAuthority(t), time.Now().Add(time.Hour)
	valid := ca.issue(t, "", soon)
	answer := func(status int, body string) string {
		return serve(t, valid, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "7")
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status)
			io.WriteString(w, body)
		})
	}
	resolve(t, map[string][]string{"nas.example": {"127.0.0.1"}})
	c := safehttp.NewCourier(safehttp.Options{Private: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, TLS: ca.trust(), Clearnet: brief})
	wantHidden(t, c, map[string]string{
		"closed port":         "https://" + porttest.Closed(t),
		"mute":                "https://" + listen(t, silence),
		"hangs up":            "https://" + listen(t, func(net.Conn) {}),
		"plain text":          "https://" + listen(t, func(conn net.Conn) { io.WriteString(conn, "-ERR unknown command\r\n"); silence(conn) }),
		"unknown authority":   serve(t, newAuthority(t).issue(t, "", soon), func(http.ResponseWriter, *http.Request) {}),
		"another name":        serve(t, ca.issue(t, "nas.example", soon), func(http.ResponseWriter, *http.Request) {}),
		"404":                 answer(404, ""),
		"a closed relay":      answer(403, `{"error":"this relay keeps mail only for the owners on its list"}`),
		"503":                 answer(503, ""),
		"redirect":            answer(307, ""),
		"not accepted":        answer(200, "<html>"),
		"never answers":       serve(t, valid, func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body); <-r.Context().Done() }),
		"answers without end": serve(t, valid, endless),
		"forbidden address":   "https://10.0.0.1",
		"a known name":        "https://nas.example:" + porttest.ClosedPort(t),
		"an unknown name":     "https://nobody.example",
	})
	c = safehttp.NewCourier(safehttp.Options{Private: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, TLS: ca.trust(), Clearnet: patient})
	if _, err := send(t, c, answer(200, "thanks")); err != nil {
		t.Errorf("a relay at an allowed address: %v", err)
	}
}

func TestPrivateAddressesAreNotDialledByDefault(t *testing.T) {
	var dialled atomic.Int32
	_, port, err := net.SplitHostPort(listen(t, func(net.Conn) { dialled.Add(1) }))
	if err != nil {
		t.Fatal(err)
	}
	resolve(t, map[string][]string{
		"127.0.0.1.nip.example": {"127.0.0.1"}, "six.example": {"::1"}, "mapped.example": {"::ffff:127.0.0.1"},
		"several.example": {"127.0.0.1", "::1", "10.0.0.1"}, "metadata.example": {"169.254.169.254"},
	})
	endpoints := map[string]string{}
	for _, host := range []string{
		"127.0.0.1", "localhost", "[::ffff:127.0.0.1]", "[::1]", "0.0.0.0", "[::]", "169.254.169.254", "10.0.0.1", "[fd00::1]", "[64:ff9b::7f00:1]",
		"127.0.0.1.nip.example", "six.example", "mapped.example", "several.example", "metadata.example", "nobody.example",
	} {
		endpoints[host] = "https://" + host + ":" + port
	}
	wantHidden(t, safehttp.NewCourier(safehttp.Options{Clearnet: brief}), endpoints)
	if n := dialled.Load(); n != 0 {
		t.Errorf("a private address was dialled %d times", n)
	}
}

func TestOnlyListedPrivateAddressesAreDialled(t *testing.T) {
	var dialled atomic.Int32
	_, port, err := net.SplitHostPort(listen(t, func(net.Conn) { dialled.Add(1) }))
	if err != nil {
		t.Fatal(err)
	}
	for prefix, want := range map[string]int32{"127.0.0.0/8": 1, "127.0.0.1/32": 1, "0.0.0.0/0": 1, "127.0.0.2/32": 0, "10.0.0.0/8": 0, "::/0": 0} {
		dialled.Store(0)
		c := safehttp.NewCourier(safehttp.Options{Private: []netip.Prefix{netip.MustParsePrefix(prefix)}, Clearnet: brief})
		wantHidden(t, c, map[string]string{prefix: "https://[::ffff:127.0.0.1]:" + port})
		if got := dialled.Load(); got != want {
			t.Errorf("%s: dialled %d times, want %d", prefix, got, want)
		}
	}
}

// The public address of a machine leads past its firewall if the machine itself connects.
func TestAddressesOfThisMachineAreNearby(t *testing.T) {
	for address, want := range map[string]bool{"127.0.0.1": true, "::1": true, "::ffff:127.0.0.1": true} {
		if got := lan.Nearby(netip.MustParseAddr(address)); got != want {
			t.Errorf("%s: nearby = %t, want %t", address, got, want)
		}
	}
}

func TestFailureAtAPrivateAddressIsLoggedWithItsCause(t *testing.T) {
	c := safehttp.NewCourier(safehttp.Options{Private: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, Clearnet: brief})
	resolve(t, nil)
	for endpoint, want := range map[string]string{"https://" + porttest.Closed(t): "refused the connection", "https://nobody.example": "not known by that name"} {
		_, err := send(t, c, endpoint)
		if f, ok := errors.AsType[*safehttp.Failure](err); !ok || f.Cause == nil || !strings.Contains(f.Cause.Error(), want) || strings.Contains(err.Error(), "nobody.example") {
			t.Errorf("%s: %v, want the cause %q and no name", endpoint, err, want)
		}
	}
}
