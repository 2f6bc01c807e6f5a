package safehttp_test

import (
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// These tests need more loopback addresses than 127.0.0.1, and macOS has only that one.

// A name can have a public address of an attacker besides a private one. If the relay tried
// the private one first, the attacker's server could measure how long that took.
func TestPrivateAddressesOfAPublicHostAreIgnored(t *testing.T) {
	var private atomic.Int32
	port := porttest.ClosedPort(t)
	l, err := net.Listen("tcp", "127.0.0.2:"+port)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			private.Add(1)
			conn.Close()
		}
	}()
	resolve(t, map[string][]string{"both.example": {"127.0.0.2", "127.0.0.1"}})
	c := safehttp.NewPublicCourier(safehttp.Options{Private: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, Clearnet: brief}, "127.0.0.1/32")
	_, err = send(t, c, "https://both.example:"+port)
	wantFailure(t, err, safehttp.Host, "the endpoint's host cannot be reached")
	if n := private.Load(); n != 0 {
		t.Errorf("the private address was dialled %d times", n)
	}
}

func TestFailuresAtTheRelaysOwnPublicAddressAreHidden(t *testing.T) {
	resolve(t, map[string][]string{"home.example": {"127.0.0.3"}})
	c := safehttp.NewPublicCourier(safehttp.Options{OwnHost: "home.example", Clearnet: brief})
	port := porttest.ClosedIPv4Port(t, "127.0.0.3")
	wantHidden(t, c, map[string]string{"the address": fmt.Sprint("https://127.0.0.3:", port), "the name": fmt.Sprint("https://home.example:", port)})
	_, err := send(t, c, fmt.Sprint("https://127.0.0.4:", porttest.ClosedIPv4Port(t, "127.0.0.4")))
	wantFailure(t, err, safehttp.Host, "the endpoint's host refused the connection")
}
