package sendcmd

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

const farEndpoint = "https://relay.invalid/didcomm"

// watchLookups fails all lookups of names, and returns a function that reports whether there was one since its last call.
func watchLookups(t *testing.T) (lookedUp func() bool) {
	var asked atomic.Bool
	system := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = system })
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		asked.Store(true)
		return nil, errors.New("no name server")
	}}
	return func() bool { return asked.Swap(false) }
}

func retryAll(t *testing.T, s Send) {
	wallettest.Printed(t, func() error { NewRetrier(s.CorrespondentFlags).RetryAll(t.Context(), false); return nil })
}

func TestWithoutTorTheLetterOfAnOnionAddressWaits(t *testing.T) {
	turnTorOff(t)
	lookedUp := watchLookups(t)
	for _, anonymous := range []bool{false, true} {
		t.Setenv("HOLDMAIL_HIDE_IP", "")
		s := newSend(t, onionEndpoint, farEndpoint)
		s.Anonymous = anonymous
		err := run(t, s)
		wallettest.WantTemporary(t, err, true)
		wallettest.WantError(t, err, "HOLDMAIL_HIDE_IP=off")
		retryAll(t, s)
		if state := statesIn(NewRetrier(s.CorrespondentFlags)); lookedUp() || state != outbox.Waiting {
			t.Errorf("anonymous = %v: the letter is %q, or its relay was looked up", anonymous, state)
		}
		t.Setenv("HOLDMAIL_HIDE_IP", "off")
		if retryAll(t, s); !lookedUp() {
			t.Errorf("anonymous = %v: the setting does not let the letter go", anonymous)
		}
	}
}

func TestALetterThatWentWithoutTorKeepsItsWay(t *testing.T) {
	turnTorOff(t)
	lookedUp := watchLookups(t)
	s := newSend(t, onionEndpoint, farEndpoint)
	t.Setenv("HOLDMAIL_HIDE_IP", "off") // the letter is then saved as the releases have saved it
	wallettest.WantTemporary(t, run(t, s), true)
	lookedUp()
	t.Setenv("HOLDMAIL_HIDE_IP", "")
	if retryAll(t, s); !lookedUp() {
		t.Error("the letter now waits for Tor")
	}
}

func TestWithoutTorTheOwnRelayDeliversFromTheOwnNetwork(t *testing.T) {
	turnTorOff(t)
	lookedUp := watchLookups(t)
	own := newStandIn(t, answer{status: http.StatusOK, body: `{"ids":["1"]}`})
	for anonymous, want := range map[bool]int{false: 1, true: 0} {
		s := newSend(t, onionEndpoint, farEndpoint)
		_, s.Identity = wallettest.SavedIdentity(t, onionEndpoint, onionEndpoint, own.URL)
		s.Anonymous = anonymous
		err := run(t, s)
		if posts := len(own.takePosts()); posts != want || (err != nil) != anonymous || lookedUp() {
			t.Errorf("anonymous = %v: %v after %d posts to the own relay, want %d and no lookup", anonymous, err, posts, want)
		}
	}
}

func TestWhatAnOnionAddressLooksUp(t *testing.T) {
	turnTorOff(t)
	lookedUp := watchLookups(t)
	for _, tt := range []struct {
		to, gatekeeper, said string
		direct               bool
	}{
		{to: "did:web:ann.invalid", said: "HOLDMAIL_HIDE_IP=off"},
		{to: "did:cid:bafkreiabc", gatekeeper: "https://node.invalid", said: "HOLDMAIL_HIDE_IP=off"},
		{to: "did:cid:bafkreiabc", gatekeeper: "http://node.invalid", said: "learns your IP address", direct: true},
		{to: withEndpoints("https://stranger.lan"), said: "add --private"},
	} {
		s := newSend(t, onionEndpoint, farEndpoint)
		s.To, s.Gatekeeper, s.Private = tt.to, tt.gatekeeper, false
		var err error
		_, warned := wallettest.Printed(t, func() error { err = s.Run(t.Context()); return nil })
		if direct := lookedUp(); err == nil || !strings.Contains(warned+err.Error(), tt.said) || direct != tt.direct {
			t.Errorf("%+v: %s%v; a lookup without Tor = %v", tt, warned, err, direct)
		}
	}
}
