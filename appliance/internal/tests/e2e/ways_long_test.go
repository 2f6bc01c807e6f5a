//go:build long

package e2e

import (
	"path/filepath"
	"strings"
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

func TestWaysInTakeAnEnvelopeAtARaisedLimit(t *testing.T) {
	t.Parallel()
	w := goWays()[2]
	https := w.open
	w.open = func(t testing.TB, e *entrance) {
		https(t, e)
		e.set("ARCHON_DIDCOMM_UPLOAD_LIMIT=66mb") // above the default budget of all sources
	}
	e := openEntrance(t, w, loopbackSite())
	other := e.from("11.22.55.66")
	if _, err := other.deposit(envelope(2<<20, "somebody else uses the relay too", newWallet(t))); err != nil {
		t.Fatal(err)
	}
	if out := e.newUser(t).run(t, "selftest", "--largest", e.outside.URL); strings.Contains(out, "warn") {
		t.Errorf("selftest warns:\n%s", out)
	}
}
