//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// circumstance is the state of the rule and of Tor while a feature runs.
type circumstance string

const (
	torRuns    circumstance = "Tor runs"
	torStopped circumstance = "Tor is stopped for a while"
	ruleOff    circumstance = "the rule is off"
)

// household is a machine whose relay has only an onion address. Its default routes lead through one cable, and so does
// the way to its name server. The kernel counts the packets on that cable.
type household struct {
	namespace
	outside *outside
	state   circumstance
	tor     *torPort
	onion   string
	relay   *relay
}

// newHousehold returns a household whose Tor runs, and whose relay is not started yet.
func newHousehold(t testing.TB, o *outside, state circumstance, startTor torStarter) *household {
	t.Helper()
	h := &household{namespace: newNamespace(t, outsideNameServer), outside: o, state: state}
	h.layCable(t)
	short, err := os.MkdirTemp("", "holdmail-") // the name of a test may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(short) })
	socket := filepath.Join(short, "onion.sock")
	h.tor = &torPort{home: h.namespace, outside: o.namespace, address: "127.0.0.1:9050"}
	h.tor.tor, h.onion = startTor(t, socket)
	h.tor.start(t)
	t.Cleanup(h.tor.stop)
	h.relay = h.newRelay(t, append(h.environment(), "ARCHON_BIND_ADDRESS=0.0.0.0", "HOLDMAIL_CONTROL="+filepath.Join(short, "control.sock"),
		"HOLDMAIL_ONION_LISTEN="+socket, "HOLDMAIL_ONION_NAME="+h.onion, "ARCHON_DIDCOMM_TOR_PROXY="+h.tor.address)...)
	return h
}

// layCable connects the household to the outside. The kernel sends nothing of its own on a cable without ARP and without
// link-local addresses. Both ends then need the same hardware address.
func (h *household) layCable(t testing.TB) {
	t.Helper()
	n := h.outside.households.Add(1)
	far, ipv4, ipv6 := fmt.Sprint("cable", n), fmt.Sprintf("192.168.%d.5", n), fmt.Sprintf("2a00:1:%d::5", n)
	const quiet = " address 02:00:00:00:00:01 arp off addrgenmode none"
	h.configure(t, "link set lo up", "link add cable type veth peer name "+far+" netns "+h.outside.name, "link set cable"+quiet, "link set cable up",
		"address add "+ipv4+"/24 dev cable", "address add "+ipv6+"/64 dev cable nodad", "route add default dev cable", "route add ::/0 dev cable")
	h.outside.configure(t, "link set "+far+quiet, "link set "+far+" up", "route add "+ipv4+" dev "+far, "route add "+ipv6+" dev "+far)
}

// environment returns the variables of all programs in the household.
func (h *household) environment() []string {
	env := []string{"SSL_CERT_FILE=" + h.outside.ca.File}
	for _, name := range []string{"HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy", "ALL_PROXY", "all_proxy", "NO_PROXY", "no_proxy"} {
		env = append(env, name+"=")
	}
	if h.state == ruleOff {
		env = append(env, "HOLDMAIL_HIDE_IP=off")
	}
	return env
}

// packets returns how many packets have left without Tor, including those that the cable has dropped.
func (h *household) packets(t testing.TB) int {
	t.Helper()
	const sent, dropped = 9, 11
	return h.counter(t, "dev", "cable:", sent) + h.counter(t, "dev", "cable:", dropped)
}

// failedConnections returns how many TCP connections of the household have been refused.
func (h *household) failedConnections(t testing.TB) int {
	t.Helper()
	const attemptFails = 6
	return h.counter(t, "snmp", "\nTcp:", attemptFails)
}

// start starts the relay with more settings.
func (h *household) start(t testing.TB, env ...string) *relay {
	t.Helper()
	h.relay.Env = append(h.relay.Env, env...)
	h.relay.start(t)
	return h.relay
}

// newUser returns a person without an identity, whose commands know nothing of the relay or of Tor.
func (h *household) newUser(t testing.TB, env ...string) *penPal {
	t.Helper()
	p := newPenPal(t, slices.Concat([]string{"ARCHON_DIDCOMM_TOR_PROXY=", "ARCHON_GATEKEEPER_URL="}, h.environment(), env)...)
	p.machine = h.command()
	return p
}

// newOwner returns a person with an address at the relay, whose commands have the relay's settings.
func (h *household) newOwner(t testing.TB) *penPal {
	t.Helper()
	return h.newUser(t, h.relay.Env...).at(t, h.onion)
}

// awaitOnion returns once Tor reaches the relay.
func (h *household) awaitOnion(t testing.TB) {
	t.Helper()
	way := h.outside.transport()
	way.Proxy = http.ProxyURL(&url.URL{Scheme: "socks5h", Host: h.tor.tor})
	visitor := &relay{URL: "http://" + h.onion, client: &http.Client{Transport: way}}
	eventually(t, 3*time.Minute, func() (bool, string) {
		a, err := visitor.call(http.MethodGet, "/health", "", nil)
		return err == nil && a.Status == http.StatusOK, fmt.Sprintf("%d %s %v", a.Status, a.Body, err)
	})
}

// duringOutage calls act while Tor is stopped, if that is the circumstance. Otherwise it does nothing.
func (h *household) duringOutage(t testing.TB, act func()) {
	t.Helper()
	if h.state == torStopped {
		h.tor.stop()
		act()
		h.tor.start(t)
	}
}

// needsTor makes a call that must fail during an outage, and must work afterwards.
func (h *household) needsTor(t testing.TB, call func() error) {
	t.Helper()
	h.duringOutage(t, func() {
		if call() == nil {
			t.Error("it works without Tor")
		}
	})
	if h.state != torStopped {
		if err := call(); err != nil {
			t.Fatalf("%v\n%s", err, h.relay.log)
		}
		return
	}
	eventually(t, time.Minute, func() (bool, string) { // the relay may remember a failure for some seconds
		err := call()
		if err != nil {
			time.Sleep(time.Second)
		}
		return err == nil, fmt.Sprintf("with Tor back: %v\n%s", err, h.relay.log)
	})
}

// causesCall runs cause, after which the relay calls out by itself. An outage lasts until the relay has tried that.
func (h *household) causesCall(t testing.TB, cause func()) {
	t.Helper()
	if h.state != torStopped {
		cause()
	}
	h.duringOutage(t, func() {
		before := h.failedConnections(t)
		cause()
		eventually(t, 2*time.Minute, func() (bool, string) {
			return h.failedConnections(t) > before || h.packets(t) > 0, fmt.Sprintf("the relay tries no call\n%s", h.relay.log)
		})
	})
}

// runs runs a command of p that needs Tor, and returns its output.
func (h *household) runs(t testing.TB, p *penPal, args ...string) (stdout string) {
	t.Helper()
	h.needsTor(t, func() error {
		var stderr string
		var code int
		if stdout, stderr, code = outcomeOf(t, p.command(args...)); code != 0 {
			return fmt.Errorf("%.60q exits with %d: %s%s", args, code, stdout, stderr)
		}
		return nil
	})
	return stdout
}
