//go:build long

package e2e

import (
	"path/filepath"
	"testing"
)

// A client of an onion service has no address, so this way needs no second machine.
func TestWaysInThroughTor(t *testing.T) {
	t.Parallel()
	s := loopbackSite()
	s.transport = newCurlTransport
	checkContract(t, openEntrance(t, way{open: func(t testing.TB, e *entrance) {
		socket := filepath.Join(filepath.Dir(e.socket), "onion.sock")
		tor := startTor(t, "unix:"+socket, "HiddenServiceExportCircuitID haproxy")
		e.set("HOLDMAIL_ONION_LISTEN="+socket, "HOLDMAIL_ONION_NAME="+tor.Onion)
		e.origin, e.socks = tor.url(), tor.Socks
	}}, s))
}
