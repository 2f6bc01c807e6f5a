//go:build slow

package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/tornet"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// theTorNetwork is shared, since a network needs 15 seconds for its first consensus. The first test that needs it
// starts it, and it ends after the last test.
var theTorNetwork = sync.OnceValues(func() (*tornet.Network, error) {
	n := new(tornet.Network)
	atExit = append(atExit, n.Stop)
	return n, n.Start(filepath.Join(filepath.Dir(binary), "tornet"), porttest.Reserve)
})

// startTorNetwork returns the lines of torrc that make a Tor part of the network, once that is ready.
func startTorNetwork(t testing.TB) (torrc string) {
	t.Helper()
	n, err := theTorNetwork()
	if err != nil {
		t.Fatalf("starting a Tor network: %v", err)
	}
	n.Await(t)
	return n.Torrc
}

// onionService is a Tor process that serves one onion name and can connect to all
// others of the network.
type onionService struct {
	Socks string // its SOCKS5 proxy: host:port
	Onion string // the name it serves: 56 characters and .onion
	*tornet.Process
}

// startTor starts an onion service until the test ends. Its port 80 leads to
// target, which is a host:port or unix:path. The options are lines of torrc, such
// as "HiddenServiceExportCircuitID haproxy". The services of all tests share one
// network.
func startTor(t testing.TB, target string, options ...string) onionService {
	t.Helper()
	network, dir, port := startTorNetwork(t), t.TempDir(), porttest.Reserved(t)
	service := filepath.Join(dir, "service")
	lines := append([]string{
		"SocksPort 127.0.0.1:" + port + " ExtendedErrors",
		"DataDirectory " + filepath.Join(dir, "data"),
		"HiddenServiceDir " + service,
		"HiddenServicePort 80 " + target,
	}, options...)
	node, err := tornet.Run(dir, network+strings.Join(lines, "\n")+"\n")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Stop)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("tor wrote:\n%s", node.Log())
		}
	})
	return onionService{Socks: "127.0.0.1:" + port, Onion: node.AwaitHost(t, service), Process: node}
}

// url returns the http URL of the service.
func (s onionService) url() string { return fmt.Sprintf("http://%s", s.Onion) }
