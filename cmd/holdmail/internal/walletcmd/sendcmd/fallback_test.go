package sendcmd

import (
	"fmt"
	"testing"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

// withFallback returns penPals whose relay is the fallback of the recipient, and the first relay.
func withFallback(t *testing.T, first, second answer) (penPals, *standIn) {
	p, pi := newPenPals(t, second), newStandIn(t, first)
	p.To = withEndpoints(pi.URL, p.theirs.URL)
	return p, pi
}

func TestSendNamesTheReasonOfEachRelay(t *testing.T) {
	p, pi := withFallback(t, proxyLimit, mailboxFull)
	err := run(t, p.letter(1))
	wallettest.WantTemporary(t, err, true)
	for _, said := range []string{fmt.Sprint(err), p.read(t)} {
		wallettest.WantSaid(t, said, "too large for the recipient's relay at "+pi.URL)
		wallettest.WantSaid(t, said, p.theirs.URL)
	}
}

func TestMissingTorIsOneReasonForBothRelays(t *testing.T) {
	turnTorOff(t)
	p := newPenPals(t, stored)
	p.To = withEndpoints(onionEndpoint, onionEndpoint+"/second")
	wallettest.WantSaid(t, fmt.Sprint(run(t, p.letter(1))), "needs Tor")
}
