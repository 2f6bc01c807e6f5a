package sending

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/appliance/internal/tests/verdicttest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// These tests run a relay.

func TestTheTableOfAnswers(t *testing.T) {
	turnTorOff(t)
	far := newStandIn(t, stored)
	tor := wallettest.StartTor(t, far)
	own := startRelay(t, "ARCHON_DIDCOMM_TOR_PROXY="+tor)
	older := inFrontOf(t, own, func(res *http.Response) { res.Header.Del("Holdmail-Refused-With") })
	tunnel := inFrontOf(t, own, func(res *http.Response) {
		res.Body.Close()
		res.Header, res.Body = http.Header{}, io.NopCloser(strings.NewReader("<html>"))
	})
	direct := newSend(t, own, onionEndpoint)
	direct.Socks = tor
	withoutTor := newSend(t, own, onionEndpoint)
	via := func(relay string) Send {
		s := withoutTor
		s.Via = relay
		return s
	}
	fates := map[verdict.Verdict]fate{verdict.NoWord: waits, verdict.RefusedForNow: pauses, verdict.TooLarge: failsFirst, verdict.RefusedForGood: ends}
	for _, a := range verdicttest.Answers() {
		t.Run(a.Name, func(t *testing.T) {
			far.answer.Store(answer{a.Status, a.Body, a.Header})
			want := fates[a.Want]
			wantFate(t, "directly", direct, want)
			wantFate(t, "without Tor", withoutTor, want)
			if a.Status < http.StatusBadRequest { // the sender's relay has only a 502 of its own for it
				want = pauses
			}
			wantFate(t, "--via", via(own), want)
			// An older relay passes on only the status, the pause and the limit.
			hasLimit := a.Status == http.StatusRequestEntityTooLarge && !strings.Contains(a.Body, "payload_too_large")
			switch {
			case a.Status < http.StatusBadRequest, hasLimit, a.Status == http.StatusTooManyRequests, strings.HasPrefix(a.Header, "Retry-After"):
			case a.Status == http.StatusRequestEntityTooLarge:
				want = failsFirst
			default:
				want = waits
			}
			wantFate(t, "--via an older relay", via(older), want)
		})
	}
	far.answer.Store(stored)
	for path, s := range map[string]Send{"directly": direct, "without Tor": withoutTor, "--via": via(own), "--via an older relay": via(older)} {
		wantFate(t, path, s, arrives)
	}
	far.answer.Store(closed)
	wallettest.WantError(t, wantFate(t, "--via a tunnel", via(tunnel), waits), "a tunnel has replaced its answer")
	wallettest.WantError(t, wantFate(t, "--via an older relay", via(older), waits), "your relay got 403 Forbidden, and does not say")
}

func TestALetterThatIsTooLargeBehindTheSendersRelayHoldsUpNoSmallerOne(t *testing.T) {
	turnTorOff(t)
	far := newStandIn(t, relayOff)
	own := startRelay(t, "ARCHON_DIDCOMM_TOR_PROXY="+wallettest.StartTor(t, far))
	for _, via := range []string{own, ""} { // without --via, the relay stands in for Tor
		p := penPals{newSend(t, own, onionEndpoint), far}
		p.Via = via
		leave(t, p.letter(9))
		leave(t, p.letter(7))
		p.limitTo(9)
		p.read(t)
		p.wantPosts(t, 9, 7)
	}
}

// startRelay runs a relay with these settings until the test ends, and returns its URL.
func startRelay(t *testing.T, settings ...string) string {
	t.Helper()
	settings = append(settings, "ARCHON_DIDCOMM_DB=memory", "HOLDMAIL_DATA="+t.TempDir(), "HOLDMAIL_RESOLVERS=key,peer", "HOLDMAIL_RATE_LIMIT=off")
	c, _, err := config.Load(config.NewFlags(), settings)
	wallettest.WantError(t, err, "")
	c.BindAddress, c.Port, c.Page, c.ControlSocket = "127.0.0.1", 0, "", ""
	ctx, stop := context.WithCancel(t.Context())
	relay, err := server.New(ctx, c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() { wallettest.WantError(t, relay.Serve(ctx), "") })
	t.Cleanup(func() { stop(); serving.Wait(); relay.Close() })
	return "http://" + relay.Addr().String()
}

// inFrontOf returns the URL of a proxy that changes each 502 of a relay.
func inFrontOf(t *testing.T, relay string, change func(*http.Response)) string {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(relay, "http://")})
	proxy.ModifyResponse = func(res *http.Response) error {
		if res.StatusCode == http.StatusBadGateway {
			change(res)
		}
		return nil
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL
}

func TestARefusalWithoutARelaysWordHoldsUpNoOtherLetter(t *testing.T) {
	turnTorOff(t)
	far := newStandIn(t, stored)
	far.refused.Store(3)
	tor := wallettest.StartTor(t, far)
	own := startRelay(t, "ARCHON_DIDCOMM_TOR_PROXY="+tor)
	for name, way := range map[string]func(*Send){
		"directly":             func(s *Send) { s.Socks = tor },
		"--via":                func(s *Send) { s.Via = own },
		"without Tor":          func(*Send) {},
		"at a second endpoint": func(s *Send) { s.To = withEndpoints(newStandIn(t, relayOff).URL, far.URL) },
	} {
		t.Run(name, func(t *testing.T) {
			p := penPals{newSend(t, own, onionEndpoint), far}
			way(&p.Send)
			err := run(t, p.letter(3))
			wallettest.WantTemporary(t, err, true)
			cancel := p.retrier().cancelCommand(p.retrier().entries()[0])
			wallettest.WantError(t, err, cancel)
			wallettest.WantError(t, run(t, p.letter(4)), "")

			leave(t, p.letter(5))
			said := p.read(t)
			if !strings.Contains(said, "has been sent") || !strings.Contains(said, cancel) || strings.Contains(said, "cannot be reached") {
				t.Errorf("read says %q, want one letter as sent, and how to cancel the other", said)
			}
		})
	}
}
