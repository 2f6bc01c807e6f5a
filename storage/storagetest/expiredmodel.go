package storagetest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// books counts what has become of the copies and the deliveries of each name.
type books struct {
	*fixture
	random                     *rand.Rand
	accepted, removed, expired map[storage.Name]int
	ids                        map[string][]string // that were not given to Remove yet, by mailbox or hook
}

func tight(o *storage.Options) {
	o.ListExpired, o.Caps.RecipientMessages, o.Caps.TotalMessages, o.Hooks.HookDeliveries = true, 12, 30, 6
}

func testBooks(t *testing.T, d Durable) {
	b := &books{
		fixture: d.Open.open(t, tight), random: rand.New(rand.NewPCG(1, 2)),
		accepted: map[storage.Name]int{}, removed: map[storage.Name]int{}, expired: map[storage.Name]int{}, ids: map[string][]string{},
	}
	for round := range 6 {
		for range 100 {
			b.step()
		}
		d.stop(b.fixture, round%3 == 1)
		o := Options(b.clock)
		tight(&o)
		b.Engine = d.Open(t, o)
		b.balance()
	}
	if len(b.removed) < 5 || len(b.expired) < 5 {
		t.Errorf("%d names have removed something, and %d have lost something; want all five", len(b.removed), len(b.expired))
	}
}

func (b *books) mailbox() string { return fmt.Sprint("owner", b.random.IntN(4)) }

func (b *books) step() {
	switch n := b.random.IntN(20); {
	case n < 9:
		b.depositSome()
	case n < 12:
		b.deliverOne()
	case n < 15:
		name := b.mailbox()
		removed, err := b.Mail.Remove(b.Context(), name, b.takeIDs(name))
		b.add(b.removed, name, removed, err)
	case n < 16:
		removed, err := b.Hooks.Remove(b.Context(), b.takeIDs("hook"))
		b.add(b.removed, "hook", removed, err)
	case n < 19:
		b.clock.Advance(time.Duration(b.random.IntN(30)) * time.Minute)
	default:
		b.countExpired()
	}
}

func (b *books) add(to map[storage.Name]int, name string, n int, err error) {
	if err != nil {
		b.Fatal(err)
	}
	to[storage.NameOf(name)] += n
}

func (b *books) takeIDs(name string) []string {
	ids := b.ids[name]
	n := b.random.IntN(len(ids) + 1)
	b.ids[name] = ids[n:]
	return ids[:n]
}

func (b *books) depositSome() {
	envelopes := make([]storage.Envelope, 1+b.random.IntN(2))
	for i := range envelopes {
		envelopes[i] = storage.Envelope{Recipients: []string{b.mailbox(), b.mailbox()}, Body: []byte("mail"), TTL: time.Duration(b.random.IntN(3)) * 40 * time.Minute}
	}
	ids, err := b.Mail.AddAll(b.Context(), envelopes)
	if err != nil && !errors.Is(err, storage.ErrFull) {
		b.Fatal(err)
	}
	for i := range ids {
		for j, id := range ids[i] {
			b.accept(envelopes[i].Recipients[j], id, nil)
		}
	}
}

func (b *books) deliverOne() {
	d := b.reserve("sealed", "hook")
	if err := b.Hooks.Add(b.Context(), d); !errors.Is(err, storage.ErrFull) {
		b.accept("hook", d.ID, err)
	}
}

func (b *books) accept(name, id string, err error) {
	b.add(b.accepted, name, 1, err)
	b.ids[name] = append(b.ids[name], id)
}

func (b *books) countExpired() {
	for _, c := range b.takeExpired() {
		b.expired[c.Name]++
	}
}

func (b *books) balance() {
	b.removeExpired()
	b.countExpired()
	for name := range b.ids {
		waiting, n := len(b.messages(name)), storage.NameOf(name)
		if name == "hook" {
			waiting = len(b.deliveries(""))
		}
		if b.accepted[n] != b.removed[n]+b.expired[n]+waiting {
			b.Fatalf("%s: %d accepted, but %d removed, %d expired and %d waiting", name, b.accepted[n], b.removed[n], b.expired[n], waiting)
		}
	}
}
