package engine

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
)

// defaults returns the default settings.
func defaults(t *testing.T, environ ...string) config.Config {
	t.Helper()
	c, _, err := config.Load(config.NewFlags(), append(environ, "HOLDMAIL_DATA=/nowhere"))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestSharesLeaveSpaceForTheLargestUpload(t *testing.T) {
	c := defaults(t, "ARCHON_DIDCOMM_MAX_TOTAL_BYTES=16777216", "HOLDMAIL_MAX_MESSAGES=10000")
	s := shares(c)
	for name, got := range map[string]storage.Totals{"source": s.Source, "Tor": s.Onion, "new owners": s.NewOwners} {
		if got.Bytes < c.UploadLimit || got.Messages < int64(c.MaxRecipients) {
			t.Errorf("the share %q is %+v", name, got)
		}
	}
	if s.SourceMailbox.Bytes < c.UploadLimit {
		t.Errorf("the share of a mailbox is %+v", s.SourceMailbox)
	}
}

func TestTorHasNoShareIfItIsTheOnlyWayIn(t *testing.T) {
	const name = "HOLDMAIL_ONION_NAME=pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion"
	if s := shares(defaults(t, name)); s.Onion != (storage.Totals{}) || s.OnionMailbox != (storage.Totals{}) {
		t.Errorf("the shares are %+v", s)
	}
	if s := shares(defaults(t, name, "HOLDMAIL_PUBLIC_URL=https://mail.example")); s.Onion == (storage.Totals{}) {
		t.Errorf("with a public URL, the shares are %+v", s)
	}
}

// storeAttack is a store of a thousandth of the default size, and attackers who fill it.
type storeAttack struct {
	*testing.T
	*bolt.Mailbox
	clock *clock.Fake
	sent  int // envelopes
}

func newAttack(t *testing.T) *storeAttack {
	c := defaults(t)
	c.Caps = storage.Caps{RecipientBytes: 16 << 10, TotalBytes: 256 << 10, RecipientMessages: 10, TotalMessages: 500, Challenges: 1}
	c.UploadLimit, c.MaxRecipients = 1000, 1
	a := &storeAttack{T: t, clock: clock.NewFake(time.Now())}
	s, err := bolt.OpenMemory(bolt.Options{
		Caps: c.Caps, Shares: shares(c), MessageTTL: c.MessageTTL, ChallengeTTL: time.Minute, Clock: a.clock})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	a.Mailbox = s.Mailbox()
	return a
}

// deposit reports whether an envelope of 64 bytes was kept.
func (a *storeAttack) deposit(from storage.Source, to string) bool {
	a.Helper()
	_, err := a.Add(a.Context(), storage.Envelope{Recipients: []string{to}, Body: make([]byte, 64), Source: from})
	if err != nil && !errors.Is(err, storage.ErrFull) {
		a.Fatal(err)
	}
	return err == nil
}

// makeKnown removes mail of an owner, who is known a day later.
func (a *storeAttack) makeKnown(owner string) {
	a.Helper()
	ids, err := a.Add(a.Context(), storage.Envelope{Recipients: []string{owner}, Body: []byte("first")})
	if err != nil {
		a.Fatal(err)
	}
	if n, err := a.Remove(a.Context(), owner, ids); n != 1 || err != nil {
		a.Fatal(n, err)
	}
}

// fill deposits from one source after another until an honest sender cannot write to victim. It
// returns how many sources that took. mailbox names the n-th mailbox that they write to.
func (a *storeAttack) fill(victim string, mailbox func(n int) string) (sources int) {
	a.Helper()
	for ; a.deposit(storage.Source{}, victim); sources++ {
		if sources > 20 {
			a.Fatal("20 sources did not fill the store")
		}
		for refused := 0; refused < 100; {
			if a.deposit(storage.Source{Name: fmt.Sprint("attacker ", sources)}, mailbox(a.sent)) {
				a.sent, refused = a.sent+1, 0
			} else {
				a.sent, refused = a.sent+1, refused+1
			}
		}
	}
	return sources
}

// TestPriceOfFillingTheStore is the calculation in docs/dev/limits.md, on a small scale and with a
// simulated clock. Two sources can have the same share, so an attack may need one or two more.
func TestPriceOfFillingTheStore(t *testing.T) {
	a := newAttack(t)
	a.makeKnown("owner")
	for i := range 50 {
		a.makeKnown(fmt.Sprint("attacker-", i))
	}
	a.clock.Advance(24 * time.Hour)

	madeUp := func(n int) string { return fmt.Sprint("made-up-", n) }
	if n := a.fill("newcomer", madeUp); n < 6 || n > 9 {
		t.Errorf("%d sources keep new owners from getting mail; want 6", n)
	}
	if err := a.Ready(t.Context()); !errors.Is(err, storage.ErrFullForNewOwners) {
		t.Errorf("Ready = %v; want %v", err, storage.ErrFullForNewOwners)
	}
	if !a.deposit(storage.Source{}, "owner") {
		t.Error("the owner who has used the relay gets no mail")
	}
	prepared := func(n int) string { return fmt.Sprint("attacker-", n%50) }
	if n := a.fill("owner", prepared); n < 8 || n > 12 {
		t.Errorf("%d sources keep the owner from getting mail; want 8", n)
	}
	if err := a.Ready(t.Context()); !errors.Is(err, storage.ErrFull) {
		t.Errorf("Ready = %v; want %v", err, storage.ErrFull)
	}
	a.clock.Advance(7 * 24 * time.Hour)
	if !a.deposit(storage.Source{}, "newcomer") || a.Ready(t.Context()) != nil {
		t.Error("the store is still full after a week")
	}
}

func TestPriceOfFillingAMailbox(t *testing.T) {
	a := newAttack(t)
	if n := a.fill("victim", func(int) string { return "victim" }); n < 4 {
		t.Errorf("%d sources fill a mailbox; want at least 4", n)
	}
}

func TestANetworkMayFillThreeEighthsOfAListedMailbox(t *testing.T) {
	if got, want := shares(defaults(t)).ListedMailbox, (storage.Totals{Bytes: 6 << 20, Messages: 3750}); got != want {
		t.Errorf("the share is %+v, want %+v", got, want)
	}
}
