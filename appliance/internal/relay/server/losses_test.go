package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// books is a relay with a clock for tests, and what its clients have seen it do.
type books struct {
	webhookRelay
	config config.Config
	clock  *clock.Fake
	relay  *Appliance
	wallet *client.Client

	mail, hooks account
	passedOn    atomic.Int64
}

type account struct{ accepted, refused, removed int64 }

func newBooks(t *testing.T, kind string) *books {
	b := &books{t: t, key: newKey(t), client: http.DefaultClient, config: testConfig(t), clock: clock.NewFake(time.Now())}
	c := &b.config
	if c.Engine = kind; kind == "redis" {
		server := redistest.New(t)
		server.Start(t)
		c.RedisURL = server.URL
	}
	c.RateLimit, c.Caps.RecipientMessages, c.Webhook.Caps.HookDeliveries = false, 4, 4
	c.Webhook.Setups = []seal.Setup{b.key.Setup()}
	b.open()
	t.Cleanup(func() { b.stop() })
	b.register()
	return b
}

func (b *books) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *books) open() {
	var err error
	b.relay, err = newWithClock(b.t.Context(), b.config, slog.New(slog.DiscardHandler), b.clock)
	b.must(err)
	b.relay.dispatch.Sender = nextRelay{b.relay.dispatch.Sender.(*deliver.Service), &b.passedOn}
	b.url, b.stop = serve(b.t, b.relay)
	b.wallet, err = client.New(b.url)
	b.must(err)
}

func (b *books) restart() {
	b.stop()
	b.open()
}

// nextRelay takes everything that is sent on.
type nextRelay struct {
	*deliver.Service
	taken *atomic.Int64
}

func (r nextRelay) Send(_ context.Context, _ safehttp.Endpoint, e deliver.Stored, _ ...quota.Limit) error {
	r.taken.Add(1)
	e.Confirm()
	return nil
}

func (b *books) newOwner() *identity.Identity {
	owner, err := identity.New()
	b.must(err)
	return owner
}

func (b *books) forward(owner *identity.Identity) {
	next := did.PeerID([]did.Service{{ID: "#relay", Types: []string{policy.RelayService}, Endpoints: []string{"https://next.example.org/didcomm"}}})
	d := simple.Delivery{Forward: &policy.Target{ServiceDID: string(next), ServiceID: string(next) + "#relay", Priority: 1, Weight: 1}}
	p := &policy.Policy{Scope: policy.Scope{Type: policy.DIDScope, DID: string(owner.DID())}, Operator: string(owner.DID()), Revision: 1, TTLSeconds: 60, Rules: d.Rules()}
	record := storage.PolicyRecord{Revision: 1, Document: []byte(marshal(b.t, policy.Record{Policy: p}))}
	_, err := policy.ParseRecord(record.Document)
	b.must(err)
	b.must(b.relay.stores.Mailbox.SetPolicy(b.t.Context(), storage.PolicyScope{Recipient: p.Operator}, record, storage.Source{}))
}

// deposit reports whether an envelope was accepted. Any refusal must be for lack of room.
func (b *books) deposit(size int, ttl time.Duration, to ...*identity.Identity) bool {
	var kids []string
	for _, owner := range to {
		kids = append(kids, owner.KeyID())
	}
	envelope := identity.SampleEnvelope(size, kids...)
	_, err := b.wallet.DepositFrom(b.t.Context(), bytes.NewReader(envelope), int64(len(envelope)), client.Labels{TTL: ttl})
	if e, ok := errors.AsType[*client.Error](err); ok && (e.Status == http.StatusTooManyRequests || e.Status == http.StatusServiceUnavailable) {
		b.mail.refused += int64(len(to))
		return false
	}
	b.must(err)
	b.mail.accepted += int64(len(to))
	return true
}

// fetch fetches the mail of an owner, removes up to n messages, and returns the losses that the owner is told of.
func (b *books) fetch(owner *identity.Identity, n int) (lost status.Losses) {
	all, err := b.wallet.WithLosses(func(l status.Losses) { lost = l }).Fetch(b.t.Context(), owner)
	b.must(err)
	for _, m := range all[:min(n, len(all))] {
		removed, err := b.wallet.Remove(b.t.Context(), owner, []string{m.ID})
		b.must(err)
		b.mail.removed += int64(removed)
	}
	return lost
}

func (b *books) sendWebhook() {
	if answer := b.send("{}"); answer.StatusCode == http.StatusServiceUnavailable {
		b.hooks.refused++
	} else {
		b.hooks.accepted++
	}
}

// balance checks that the relay accounts for all that it has accepted or refused.
func (b *books) balance(step int) status.AllLosses {
	b.t.Helper()
	s := b.relay.snapshot(b.t.Context())
	mail, hooks := s.Losses.Mail, s.Losses.Webhooks
	if b.mail.accepted != b.mail.removed+mail.Expired.Count+mail.Left.Count+b.passedOn.Load()+s.Store.Messages || b.mail.refused != mail.Refused.Count {
		b.t.Fatalf("step %d: of mail the clients have seen %+v; %d were passed on, %d wait, and the losses are %+v", step, b.mail, b.passedOn.Load(), s.Store.Messages, s.Losses)
	}
	if b.hooks.accepted != b.hooks.removed+hooks.Expired.Count+s.Webhooks.Deliveries || b.hooks.refused != hooks.Refused.Count {
		b.t.Fatalf("step %d: of webhooks the clients have seen %+v; %d wait, and the losses are %+v", step, b.hooks, s.Webhooks.Deliveries, s.Losses)
	}
	return *s.Losses
}

func TestTheBooksBalance(t *testing.T) {
	for _, kind := range testedEngines() {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			b, random := newBooks(t, kind), rand.New(rand.NewPCG(1, 40))
			owners, moved := []*identity.Identity{b.newOwner(), b.newOwner(), b.newOwner()}, b.newOwner()
			b.forward(moved)
			const steps = 250
			for step := range steps {
				i := random.IntN(len(owners))
				switch n := random.IntN(40); {
				case n < 10:
					b.deposit(100, 0, owners[i])
				case n < 13:
					b.deposit(5000, 0, owners[i], owners[(i+1)%len(owners)])
				case n < 16:
					b.deposit(100, time.Hour, owners[i])
				case n < 18:
					b.deposit(100, 0, moved)
					waitUntil(t, "the envelope is sent on", func() bool {
						r, err := b.relay.dispatch.Report(t.Context())
						if len(r.DeadLetters) > 0 {
							t.Fatalf("dead letters: %+v", r.DeadLetters)
						}
						return err == nil && len(r.Targets) == 0
					})
				case n < 22:
					b.fetch(owners[i], random.IntN(3))
				case n < 30:
					b.sendWebhook()
				case n < 31:
					b.hooks.removed += int64(b.acknowledge(b.lease("?max=2&wait=0")...))
				case n < 36:
					b.clock.Advance(time.Duration(random.IntN(4*24)) * time.Hour)
				case n < 37 && kind != "memory":
					b.restart()
				default:
					b.balance(step)
				}
			}
			all := b.balance(steps)
			for name, n := range map[string]int64{
				"removed": b.mail.removed, "passed on": b.passedOn.Load(), "expired": all.Mail.Expired.Count, "left": all.Mail.Left.Count, "refused": b.mail.refused,
				"removed hooks": b.hooks.removed, "expired hooks": all.Webhooks.Expired.Count, "refused hooks": b.hooks.refused,
			} {
				if n == 0 {
					t.Errorf("the history has nothing %s", name)
				}
			}
			var told status.Losses
			for _, owner := range owners {
				own := b.fetch(owner, 0)
				told.Expired, told.Refused = told.Expired.Plus(own.Expired), told.Refused.Plus(own.Refused)
			}
			var home struct{ Expired, TurnedAway []struct{ Count int64 } }
			b.callFromHome("GET", "/relay/v1/status", "", http.StatusOK, &home)
			got := fmt.Sprint(told.Expired.Count, told.Refused.Count, home)
			if want := fmt.Sprintf("%d %d {[{%d}] [{%d}]}", all.Mail.Expired.Count, b.mail.refused, all.Webhooks.Expired.Count, b.hooks.refused); got != want {
				t.Errorf("the owners and the home computer are told of %s, want %s", got, want)
			}
		})
	}
}

func TestLossesOutliveAStopOnAFullDisk(t *testing.T) {
	b := newBooks(t, "bolt")
	b.config.DiskFloor, b.config.Caps.RecipientMessages = 1<<50, 1<<20
	b.restart()
	ann := b.newOwner()
	for run := range 3 {
		for b.deposit(50_000, 0, ann) {
		}
		for b.deposit(10, 0, ann) {
		}
		b.sendWebhook()
		b.restart()
		b.balance(run)
	}
	if told := b.fetch(ann, 1); told.Refused.Count != 6 || b.mail.removed != 1 {
		t.Errorf("the owner is told of %+v and removes %d messages, want 6 refusals and 1", told, b.mail.removed)
	}
	b.clock.Advance(b.config.MessageTTL)
	b.balance(3)
}

func TestLookingAtTheLossesWritesNothing(t *testing.T) {
	b := newBooks(t, "bolt")
	ann := b.newOwner()
	b.deposit(100, 0, ann)
	b.clock.Advance(b.config.MessageTTL)
	b.deposit(100, 0, ann)
	b.fetch(ann, 0)
	b.restart()
	file := func() []byte {
		text, err := os.ReadFile(engine.DataFile(b.config))
		b.must(err)
		return text
	}
	before := file()
	for step := range 24 {
		b.clock.Advance(time.Hour)
		b.fetch(ann, 0)
		b.balance(step)
		b.must(b.relay.losses.Close(t.Context())) // saves all that there is to save
	}
	if !bytes.Equal(before, file()) {
		t.Error("the database has changed")
	}
}

func TestAPeekLeavesMailUnread(t *testing.T) {
	b := newBooks(t, "memory")
	ann := b.newOwner()
	b.deposit(100, 0, ann)
	b.fetch(ann, 0)
	b.deposit(100, 0, ann)
	b.wallet.Peek = true
	b.fetch(ann, 0)
	b.clock.Advance(b.config.MessageTTL)
	if mail := b.balance(0).Mail; mail.Left.Count != 1 || mail.Expired.Count != 1 {
		t.Errorf("the losses are %+v, want one message that was left and one that has expired unread", mail)
	}
}

func TestARefusalAtAFullMailboxIsPostedAlthoughTheOwnerHasMadeRoom(t *testing.T) {
	r := newWatchedRelay(t)
	r.config.Caps.RecipientBytes = 64 << 10
	r.start()
	r.fill(r.owner.DID(), 100<<10) // too large for an empty mailbox
	r.wantQuiet("after junk", time.Minute, true)
	r.fill(r.owner.DID(), 10<<10)
	r.start()
	r.read()
	r.wantPost(1, "Problem: envelopes for owners on the list that were refused for lack of room: 1,")
}
