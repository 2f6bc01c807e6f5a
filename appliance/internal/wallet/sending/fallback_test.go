package sending

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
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

var timeOut = answer{status: http.StatusGatewayTimeout}

func TestACommandWaitsOnceForASilentRelay(t *testing.T) {
	p, pi := withFallback(t, timeOut, relayOff)
	first := penPals{theirs: pi}
	p.sendLater(t, 1, 2, 3)
	pi.takePosts()
	p.theirs.takePosts()
	p.theirs.answer.Store(stored)
	wallettest.WantError(t, run(t, p.letter(4)), "")
	first.wantPosts(t, 1)
	p.wantPosts(t, 1, 2, 3, 4)

	pi.answer.Store(stored)
	wallettest.WantError(t, run(t, p.letter(5)), "")
	first.wantPosts(t, 5)
}

func TestEachRoundOfFollowWaitsOnceForASilentRelay(t *testing.T) {
	p, pi := withFallback(t, timeOut, relayOff)
	p.sendLater(t, 1, 2, 3)
	pi.takePosts()
	p.theirs.takePosts()
	p.theirs.next.Store(&stored) // the first round fails at both relays
	wallettest.Printed(t, func() error {
		var running sync.WaitGroup
		defer running.Wait()
		ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
		defer stop()
		running.Go(func() { p.retrier().Follow(ctx) })
		for ctx.Err() == nil && statesIn(p.retrier()) != outbox.Sent+outbox.Sent+outbox.Sent {
			time.Sleep(50 * time.Millisecond)
		}
		return nil
	})
	penPals{theirs: pi}.wantPosts(t, 1, 1)
	p.wantPosts(t, 1, 1, 2, 3)
}
