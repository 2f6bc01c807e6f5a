//go:build slow && long

package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/tornet"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

func TestNoPacketLeavesWithoutRealTor(t *testing.T) {
	t.Parallel()
	o := newOutside(t)
	startTor := o.startTorNetwork(t)
	for _, f := range allFeatures() {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			tornet.AvoidRotation()
			f.countPackets(t, newHousehold(t, o, torRuns, startTor))
		})
	}
}

// startTorNetwork starts a Tor network whose exits reach only the outside. It returns how to add a Tor to it.
func (o *outside) startTorNetwork(t *testing.T) torStarter {
	t.Helper()
	n := &tornet.Network{Nodes: "ServerDNSResolvConfFile " + o.resolvConf + "\nServerDNSDetectHijacking 0\nIPv6Exit 1\n"}
	dir := t.TempDir()
	t.Cleanup(n.Stop)
	if _, err := within(o.namespace, func() (any, error) { return nil, n.Start(dir, porttest.Reserve) }); err != nil {
		t.Fatal(err)
	}
	n.Await(t)
	return func(t testing.TB, socket string) (socks, onion string) {
		t.Helper()
		dir := t.TempDir()
		socks, service := "127.0.0.1:"+porttest.Reserved(t), filepath.Join(dir, "service")
		torrc := n.Torrc + strings.Join([]string{
			"SocksPort " + socks, "DataDirectory " + filepath.Join(dir, "data"),
			"HiddenServiceDir " + service, "HiddenServicePort 80 unix:" + socket, "HiddenServiceExportCircuitID haproxy\n",
		}, "\n")
		tor, err := within(o.namespace, func() (*tornet.Process, error) { return tornet.Run(dir, torrc) })
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(tor.Stop)
		return socks, tor.AwaitHost(t, service)
	}
}
