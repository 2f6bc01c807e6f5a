//go:build long

package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/monitor/notify"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/status"
)

func TestStrangersJunkRaisesNoAlertInThirtyDays(t *testing.T) {
	for name, listed := range map[string]bool{"without a list": false, "with a list": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newWatchedRelay(t)
			r.must(owners.Allow(r.config.Mailboxes.File, owners.Everyone, ""))
			if !listed {
				r.config.Mailboxes.File = ""
			}
			s := startAmongStrangers(r)
			// Strangers visit six times a day. Three rounds follow each visit, and the clock skips the others, which take long.
			const days, visits, rounds, watched = 30, 6, 3, 15 * time.Minute
			for d := range days {
				r.mailOwner()
				for range visits {
					s.visit()
					s.pulled += r.pull()
					posts := r.watch(watched)
					r.clock.Advance(day/visits - watched)
					if found := r.doctor(); len(posts)+len(found) > 0 {
						t.Fatalf("on day %d the posts are %q and doctor finds %+v, want neither", d+1, posts, found)
					}
				}
				r.read()
			}
			if got, want := len(r.push.take(heartbeatTopic)), days*visits*rounds; got != want {
				t.Errorf("%d heartbeats, want %d", got, want)
			}
			s.wantTraces(listed)
		})
	}
}

// strangers send junk to a relay.
type strangers struct {
	*watchedRelay
	random *rand.Rand
	// These have a mailbox that they fill, a policy with a dead target, and a dead URL for notifications.
	hoarder, copier, subscriber *identity.Identity

	lost, short, refused, browsed, pulled int // what each kind of junk has come to
}

func startAmongStrangers(r *watchedRelay) *strangers {
	s := &strangers{watchedRelay: r, random: rand.New(rand.NewPCG(1, 2)), hoarder: r.newIdentity(), copier: r.newIdentity(), subscriber: r.newIdentity()}
	r.config.Caps.RecipientBytes, r.config.DeliverPrivate = 64<<10, loopback()
	r.config.RouteTimeout = time.Millisecond // goes by the real time
	codes := make(chan string, 1)
	r.start(func(a *Appliance) {
		// The URLs of clients must be public, so their calls end before the network.
		dead := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no route") }}
		n := a.notifications
		n.All[len(n.All)-1] = notify.New(notify.Options{
			Of: status.ClientURLs, URL: n.Clients.URL, Client: &http.Client{Transport: dead}, Interval: time.Minute, Log: slog.New(slog.DiscardHandler),
		})
		n.Clients.Send = func(_, text string) bool { codes <- text[:8]; return true }
	})
	r.home.register()
	r.copyTo("https://"+unusedAddress(r.t), s.copier)
	s.subscribe("", http.StatusAccepted)
	s.subscribe(<-codes, http.StatusOK)
	return s
}

func (s *strangers) subscribe(code string, want int) {
	s.t.Helper()
	proof, err := s.wallet.Prove(s.t.Context(), s.subscriber)
	s.must(err)
	s.ask(want, "POST", "/api/v1/notify", marshal(s.t, struct {
		client.Proof
		URL  string `json:"url"`
		Code string `json:"code,omitempty"`
	}{proof, "https://push.example.com/topic", code}))
}

// ask makes a request, which must get the status want.
func (s *strangers) ask(want int, method, path, body string) {
	s.t.Helper()
	answer := s.home.call(method, path, body, "Content-Type", "application/json")
	defer answer.Body.Close()
	if answer.StatusCode != want {
		s.t.Fatalf("%s %s: %s, want %d", method, path, answer.Status, want)
	}
}

// visit sends three kinds of junk.
func (s *strangers) visit() {
	unknown := fmt.Sprintf("%032x", s.random.Uint64())
	kinds := []func(){
		func() { s.deposit(did.ID("did:cid:"+unknown), 1+s.random.IntN(2000)); s.lost++ },
		func() { s.fill(s.hoarder.DID(), 20<<10); s.refused++ },
		func() { s.fill(s.owner.DID(), 100<<10); s.refused++ }, // too large for an empty mailbox
		func() {
			life := time.Duration(200+s.random.IntN(80)) * time.Minute // at the next visit it has expired, or is about to
			envelope := identity.SampleEnvelope(100, string(s.owner.DID())+"#key")
			_, err := s.wallet.DepositFrom(s.t.Context(), bytes.NewReader(envelope), int64(len(envelope)), client.Labels{TTL: life})
			s.must(err)
			s.short++
		},
		func() { s.deposit(s.copier.DID(), 100) },
		func() { s.deposit(s.subscriber.DID(), 100) },
		func() { s.fetchAs("did:cid:" + unknown) },
		func() { s.ask(http.StatusNotFound, "POST", "/hooks/"+unknown, "{}") },
		func() {
			s.home.call("GET", "/hooks/"+hookID, "", "Accept", "text/html", "User-Agent", "Mozilla/5.0")
			s.browsed++
		},
		func() {
			s.ask(http.StatusBadRequest, "POST", "/api/v1/messages", `{"message":`)
			s.ask(http.StatusBadRequest, "POST", "/api/v1/messages/fetch", "[]")
			s.ask(http.StatusNotFound, "GET", "/wp-login.php", "")
			s.home.sendRaw("\x16\x03\x01 no HTTP\r\n\r\n")
		},
	}
	for _, i := range s.random.Perm(len(kinds))[:3] {
		kinds[i]()
	}
}

// wantTraces checks that the junk has had its effects.
func (s *strangers) wantTraces(listed bool) {
	s.t.Helper()
	got := s.status()
	if mail := got.Losses.Mail; mail.Expired.Count <= int64(s.short+s.lost/2) || mail.Refused.Count != int64(s.refused) {
		s.t.Errorf("the losses are %+v, want more than %d expired and %d refused", mail, s.short+s.lost/2, s.refused)
	}
	if owner := got.Losses.Listed; owner.Expired.Count > 0 || owner.Refused.Count > 0 != listed {
		s.t.Errorf("the losses of listed owners are %+v, want none expired, and refusals = %t", owner, listed)
	}
	if s.browsed == 0 || s.pulled != s.browsed {
		s.t.Errorf("the home computer has got %d of %d requests of browsers, want all", s.pulled, s.browsed)
	}
	if got.Gatekeeper.Problem == "" {
		s.t.Errorf("the Gatekeeper is %+v, want a failed lookup", got.Gatekeeper)
	}
	waitUntil(s.t, "a target fails", func() bool {
		return slices.ContainsFunc(s.status().Targets, func(t status.Target) bool { return t.Failing })
	})
	waitUntil(s.t, "the URL of a client fails", func() bool {
		return slices.ContainsFunc(s.status().Notifications, func(n status.Notifications) bool { return n.Of == status.ClientURLs && n.Failed > 0 })
	})
}
