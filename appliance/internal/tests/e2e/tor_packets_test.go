//go:build slow

package e2e

import (
	"net"
	"slices"
	"testing"
)

// feature is something that an onion-only relay or its wallet does. run fails the test unless it works.
type feature struct {
	name  string
	calls reach
	run   func(t *testing.T, h *household)
}

// reach is whom a feature calls.
type reach int

const (
	callsInternet reach = iota // through Tor, or directly if the rule is off
	callsOnion                 // through Tor in any case
	callsNobody                // outside the household
	callsDNS                   // only if the rule is off
)

func allFeatures() []feature {
	return slices.Concat(alertFeatures(), relayFeatures(), walletFeatures(), commandFeatures(), torsocksFeatures())
}

func TestNoPacketLeavesWithoutTor(t *testing.T) {
	t.Parallel()
	o := newOutside(t)
	for _, f := range allFeatures() {
		for _, state := range []circumstance{torStopped, torRuns, ruleOff} {
			t.Run(f.name+"/"+string(state), func(t *testing.T) {
				t.Parallel()
				f.countPackets(t, newHousehold(t, o, state, o.startTorStandIn))
			})
		}
	}
}

// countPackets runs the feature, and checks by which way its calls have left.
func (f feature) countPackets(t *testing.T, h *household) {
	defer func() { // also if the feature fails
		packets, calls := h.packets(t), h.tor.calls.Load()
		t.Logf("%d packets without Tor, %d connections through Tor", packets, calls)
		direct := h.state == ruleOff && (f.calls == callsInternet || f.calls == callsDNS)
		switch {
		case direct && packets == 0:
			t.Errorf("%s: no packet has left without Tor, want some", f.name)
		case !direct && packets > 0:
			t.Errorf("%s: %d packets have left without Tor, want 0", f.name, packets)
		case h.state == torRuns && calls == 0 && (f.calls == callsInternet || f.calls == callsOnion):
			t.Errorf("%s: Tor got no connection, want some", f.name)
		}
	}()
	f.run(t, h)
	if h.relay.cmd != nil {
		h.relay.stop(t) // what it sends at its end counts too
	}
}

func TestEachPacketWithoutTorIsCounted(t *testing.T) {
	t.Parallel()
	o := newOutside(t)
	h := newHousehold(t, o, torRuns, o.startTorStandIn)
	for i, to := range []struct{ network, address string }{
		{"udp", outsideNameServer + ":53"},
		{"udp", "[" + outsideIPv6 + "]:9"},
		{"udp", "224.0.0.251:5353"},
		{"ip4:253", outsideIPv4}, // a protocol for experiments
	} {
		conn, err := within(h.namespace, func() (net.Conn, error) { return net.Dial(to.network, to.address) })
		if err != nil {
			t.Fatal(err)
		}
		_, err = conn.Write([]byte("x"))
		conn.Close()
		if got := h.packets(t); got != i+1 || err != nil {
			t.Fatalf("after a packet to %v the count is %d, %v; want %d", to, got, err, i+1)
		}
	}
}
