package sendcmd

import (
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
)

func TestALetterIsHeldBackWhereATryWouldRevealMore(t *testing.T) {
	const far, near, tor = "https://relay.example/didcomm", "http://192.168.1.5:4236/didcomm", "127.0.0.1:9050"
	for _, tt := range []struct {
		name, relay  string
		way          outbox.Way
		socks, proxy string // of the present command
		want         string
	}{
		{name: "direct, as before", relay: far},
		{name: "its own proxy", relay: far, way: outbox.Way{Socks: tor}, socks: "127.0.0.1:1080"},
		{name: "the command allows no direct call", relay: far, socks: tor, want: "--socks"},
		{name: "a neighbour needs no proxy", relay: near, socks: tor},
		{name: "a neighbour through a far relay", relay: near, way: outbox.Way{Via: far}, socks: tor, want: "--socks"},
		{name: "the variable is gone", relay: far, way: outbox.Way{Proxied: true}, want: "HTTPS_PROXY"},
		{name: "the variable is set", relay: far, way: outbox.Way{Proxied: true}, proxy: "http://127.0.0.1:3128"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Setenv("https_proxy", "") // first, because on Windows both are one variable
			t.Setenv("HTTPS_PROXY", tt.proxy)
			to, err := identity.NewAddress(tt.relay)
			if err != nil {
				t.Fatal(err)
			}
			err = Retrier{socks: tt.socks}.heldBack(outbox.Letter{To: to.DID(), Way: tt.way})
			if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("heldBack = %v, want %q", err, tt.want)
			}
		})
	}
}

func TestANeighbourBehindAMediatorIsHeldBack(t *testing.T) {
	const near = `{"t":"dm","s":{"uri":"http://192.168.1.5/didcomm"}}`
	for services, wantHeld := range map[string]bool{
		near: false,
		near + ` {"t":"dm","s":{"uri":"did:web:mediator.example"}}`:                              true,
		`{"t":"dm","s":{"uri":"http://192.168.1.5/didcomm","r":["did:web:mediator.example#1"]}}`: true,
	} {
		to := did.ID("did:peer:2.Ez6LSbysY2xFMRpGMhb7tFTLMpeuPRaqaWM1yECx2AtzE3KCc")
		for service := range strings.FieldsSeq(services) {
			to += did.ID(".S" + base64.RawURLEncoding.EncodeToString([]byte(service)))
		}
		if err := (Retrier{socks: "127.0.0.1:9050"}).heldBack(outbox.Letter{To: to}); (err != nil) != wantHeld {
			t.Errorf("%s: heldBack = %v, want an error: %v", services, err, wantHeld)
		}
	}
}

func TestFollowPausesLongerEachTimeAndObeysTheRelay(t *testing.T) {
	var s schedule
	now, one := time.Now().Round(0), queue{{}}
	for i, want := range []time.Duration{2, 4, 8, 16, 32, 64, 128, 256, 300, 300} {
		if isNews := s.failed(delay{left: one}, now); isNews != (i == 0) || s.due.Sub(now) != want*time.Second {
			t.Errorf("failure %d: news = %v, pause = %v; want %d s", i, isNews, s.due.Sub(now), want)
		}
	}
	if isNews := s.failed(delay{left: queue{{}, {}}, asked: 20 * time.Minute}, now); !isNews || s.isDue(now.Add(19*time.Minute)) {
		t.Errorf("news = %v, pause = %v; want news of the second letter, and 20 minutes", isNews, s.due.Sub(now))
	}
	s.failed(delay{left: one, asked: 1000 * time.Hour}, now)
	if !s.isDue(now.Add(time.Hour)) || !s.isDue(now.Add(-time.Hour)) {
		t.Error("want a try after an hour at the latest, and when the clock is set back")
	}
}

func TestFollowTriesANewLetterAtOnceBehindOneThatIsTooLarge(t *testing.T) {
	for _, tooLarge := range []bool{false, true} {
		now, one := time.Now(), queue{{Letter: outbox.Letter{To: "did:x:bob", TooLarge: tooLarge}}}
		plans := plansFor([]queue{one}, nil)
		s := plans["did:x:bob"]
		s.failed(delay{left: one}, now)
		plansFor([]queue{one}, plans)
		before := s.isDue(now)
		plansFor([]queue{append(one, entry{})}, plans)
		if before || s.isDue(now) != tooLarge {
			t.Errorf("too large = %t: due = %t, and with a new letter %t; want false and %[1]t", tooLarge, before, s.isDue(now))
		}
	}
}
