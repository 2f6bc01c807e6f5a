package sending

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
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

func TestEachRoundTriesTheRelaysThatMayAnswer(t *testing.T) {
	down, refused := cli.Temporary(errors.New("down")), errors.New("refused")
	busy := func(d time.Duration) error { return cli.Temporary(busyError{transport.Failure{Wait: d}}) }
	for _, tt := range []struct {
		name string
		a, b error
		want string // the relay and the second of each call
	}{
		{"the first works", nil, down, "a0"},
		{"the second works", down, nil, "a0 b0"},
		{"both are down", down, down, "a0 b0 a1 b1 a3 b3 a7 b7"},
		{"one refuses", refused, down, "a0 b0 b1 b3 b7"},
		{"one needs Tor", cli.Temporary(cli.ErrNoTor), down, "a0 b0 b1 b3 b7"},
		{"one asks for a pause", busy(3 * time.Second), down, "a0 b0 b1 a3 b3 a7 b7"},
		{"both ask for a pause", busy(time.Hour), busy(6 * time.Second), "a0 b0 b6"},
	} {
		synctest.Test(t, func(t *testing.T) {
			start, p := time.Now(), parcel{party: did.Party{Routes: []did.Route{{URI: "a"}, {URI: "b"}}}}
			p.Until, p.Pause = start.Add(10*time.Second), func(ctx context.Context, d time.Duration, _ error) error { return times.Sleep(ctx, d) }
			var got []string
			err := p.Retry(t.Context(), func() (time.Duration, error) {
				round := p.overRoutes(t.Context(), func(r *relay) try {
					got = append(got, fmt.Sprint(r.URI, time.Since(start).Seconds()))
					return timed(func() error { return map[string]error{"a": tt.a, "b": tt.b}[r.URI] })
				})
				return round.wait, round.err
			})
			if strings.Join(got, " ") != tt.want || (err == nil) != (tt.a == nil || tt.b == nil) {
				t.Errorf("%s: %v after the calls %v, want %s", tt.name, err, got, tt.want)
			}
		})
	}
}

type busyError struct{ transport.Failure }

func (b busyError) Error() string { return "busy" }

func (b busyError) Unwrap() error { return b.Failure }

func TestAPhotoGoesWholeToAFallbackThatTakesNoRawParts(t *testing.T) {
	for name, query := range map[string]answer{"the recipient has not read there": {}, "it has no form": noForm} {
		t.Run(name, func(t *testing.T) {
			u, photo := newUploading(t, 2), draftWith("look", snapshotBytes)
			u.offer = rawOffer
			u.answerAll(mailboxFull, 'p')
			u.relays[1].answerAll(query, 'g')
			wallettest.WantError(t, u.send(t, photo), "")
			u.relays[1].wantWhole(t, photo)
			u.wantFiles(t)
		})
	}
}

func TestAFailingFallbackDoesNotKeepARefusedMessageWhole(t *testing.T) {
	for name, fallback := range map[string]answer{"an error page": errorPage, "a size limit": proxyLimit} {
		t.Run(name, func(t *testing.T) {
			u, d := newUploading(t, 2), album("hi", 3)
			u.answerWith(func(q request) answer { return map[byte]answer{'w': proxyLimit, 'g': relayOff}[q.kind] })
			u.relays[1].answerAll(fallback)
			wallettest.WantTemporary(t, u.send(t, d), true)
			u.take()
			u.answerAll(proxyLimit, 'w')
			wallettest.WantError(t, u.sendWaiting(t), "")
			u.want(t, "wgpppl", d)
		})
	}
}
