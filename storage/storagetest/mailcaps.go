package storagetest

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// from returns a deposit function for one source.
func (b *fixture) from(source storage.Source) func(body string, recipients ...string) error {
	return func(body string, recipients ...string) error {
		_, err := b.Mail.Add(b.Context(), storage.Envelope{Recipients: recipients, Body: []byte(body), Source: source})
		return err
	}
}

// wantKept fails the test unless a deposit was kept.
func (b *fixture) wantKept(err error) {
	b.Helper()
	if err != nil {
		b.Fatalf("a deposit below the shares: %v", err)
	}
}

// wantFull fails the test unless a deposit was refused for lack of space.
func (b *fixture) wantFull(err error) {
	b.Helper()
	if !errors.Is(err, storage.ErrFull) {
		b.Fatalf("a deposit above a share: %v; want %v", err, storage.ErrFull)
	}
}

// fromOthers deposits from several more sources. Engines may count a few sources as one, so one
// refusal is allowed.
func (b *fixture) fromOthers(body string, recipients ...string) {
	b.Helper()
	refused := 0
	for i := range 4 {
		switch err := b.from(storage.Source{Name: fmt.Sprint("another source ", i)})(body, recipients...); {
		case errors.Is(err, storage.ErrFull):
			refused++
		case err != nil:
			b.Fatal(err)
		}
	}
	if refused > 1 {
		b.Fatalf("%d of 4 other sources were refused", refused)
	}
}

func testSourceShare(t *testing.T, open Open) {
	one, tor, unknown := storage.Source{Name: "203.0.113.7/32"}, storage.Source{Name: "circuit 7", Onion: true}, storage.Source{}
	t.Run("bytes", func(t *testing.T) {
		b := open.open(t, func(o *storage.Options) {
			o.Shares.Source = storage.Totals{Bytes: 1000, Messages: 100}
			o.Shares.Onion = storage.Totals{Bytes: 2000, Messages: 100}
		})
		deposit := b.from(one)
		b.wantKept(deposit(body("1", 300), "ann", "bob"))
		b.wantFull(deposit(body("2", 401), "ann"))
		b.wantFull(deposit(body("2", 201), "cid", "dan"))
		b.wantKept(deposit(body("2", 400), "ann"))
		b.wantFull(deposit("x", "eve"))
		b.fromOthers(body("3", 900), "ann")
		b.wantKept(b.from(unknown)(body("4", 5000), "ann"))
		b.wantKept(b.from(unknown)(body("4", 5000), "ann"))
		b.wantKept(b.from(tor)(body("5", 2000), "ann"))
		tor.Name = "circuit 8" // a new circuit costs nothing, so all count as one
		b.wantFull(b.from(tor)("x", "ann"))
		b.remove(1, "bob", b.list("bob")[0].id)
		b.wantKept(deposit(body("6", 300), "ann"))
		b.wantFull(deposit("x", "ann"))
		b.totals()
	})
	t.Run("messages", func(t *testing.T) {
		b := open.open(t, func(o *storage.Options) { o.Shares.Source = storage.Totals{Bytes: 1 << 20, Messages: 3} })
		deposit := b.from(one)
		b.wantFull(deposit("1", "ann", "bob", "cid", "dan"))
		b.wantKept(deposit("1", "ann", "bob", "cid"))
		b.wantFull(deposit("2", "dan"))
		b.clock.Advance(time.Hour)
		b.wantKept(deposit("3", "ann", "bob", "cid")) // expired mail counts towards no share
		b.wantFull(deposit("4", "dan"))
		b.totals()
	})
	t.Run("of one mailbox", func(t *testing.T) {
		b := open.open(t, func(o *storage.Options) {
			o.Shares.SourceMailbox = storage.Totals{Bytes: 1000, Messages: 3}
			o.Shares.OnionMailbox = storage.Totals{Bytes: 1000, Messages: 2}
		})
		deposit := b.from(one)
		b.wantKept(b.from(unknown)(body("1", 5000), "ann"))
		b.wantKept(deposit(body("2", 600), "ann", "bob"))
		b.wantFull(deposit(body("3", 401), "ann"))
		b.wantKept(deposit(body("3", 401), "cid"))
		b.wantFull(deposit(body("3", 401), "cid", "ann"))
		b.wantKept(deposit("4", "ann"))
		b.wantKept(deposit("5", "ann"))
		b.wantFull(deposit("6", "ann"))
		b.wantKept(deposit("6", "bob"))
		b.fromOthers(body("7", 900), "ann")
		b.wantKept(b.from(tor)("8", "ann"))
		b.wantKept(b.from(tor)("9", "ann"))
		b.wantFull(b.from(tor)("x", "ann"))
		b.remove(1, "ann", b.list("ann")[1].id)
		b.wantKept(deposit(body("10", 900), "ann"))
		b.totals()
	})
	t.Run("of the mailbox of a listed owner", func(t *testing.T) { testListedShare(t, open) })
	t.Run("with bytes to spare", func(t *testing.T) { testSpareBytes(t, open) })
}

func testSpareBytes(t *testing.T, open Open) {
	limit := storage.Totals{Bytes: 1000, Messages: 9}
	for _, limited := range []func(*storage.Options){
		func(o *storage.Options) { o.Shares.SourceMailbox = limit },
		func(o *storage.Options) { o.Shares.Source = limit },
		func(o *storage.Options) { o.Caps.RecipientBytes = limit.Bytes },
	} {
		b := open.open(t, limited)
		deposit := func(size int, spare int64) error {
			e := storage.Envelope{Recipients: []string{"ann"}, Body: []byte(body("x", size)), Source: storage.Source{Name: "network"}, SpareBytes: spare}
			_, err := b.Mail.Add(b.Context(), e)
			return err
		}
		b.wantKept(deposit(300, 400))
		b.wantFull(deposit(301, 400))
		b.wantKept(deposit(300, 400))
		b.wantKept(deposit(400, 0))
		b.totals()
	}
}

func testListedShare(t *testing.T, open Open) {
	usual := storage.Totals{Bytes: 1000, Messages: 9}
	deposit := func(b *fixture, from storage.Source, size int, recipients ...string) error {
		e := storage.Envelope{Recipients: recipients, Body: []byte(body("x", size)), Source: from, Listed: []string{"listed"}}
		_, err := b.Mail.Add(b.Context(), e)
		return err
	}
	network, tor := storage.Source{Name: "network"}, storage.Source{Onion: true}
	b := open.open(t, func(o *storage.Options) {
		o.Shares.SourceMailbox, o.Shares.OnionMailbox, o.Shares.ListedMailbox = usual, usual, storage.Totals{Bytes: 1500, Messages: 9}
	})
	b.wantKept(deposit(b, network, 700, "listed", "ann"))
	b.wantFull(deposit(b, network, 700, "listed", "ann"))
	b.wantKept(deposit(b, network, 700, "bob", "listed"))
	b.wantFull(deposit(b, network, 101, "listed"))
	b.wantKept(deposit(b, network, 100, "listed"))
	b.wantKept(deposit(b, tor, 700, "listed"))
	b.wantFull(deposit(b, tor, 700, "listed"))
	b.totals()

	b = open.open(t, func(o *storage.Options) { o.Shares.SourceMailbox = usual })
	b.wantKept(deposit(b, network, 700, "listed"))
	b.wantFull(deposit(b, network, 700, "listed"))
}

func testKnownOwners(t *testing.T, open Open) {
	b := open.open(t, func(o *storage.Options) {
		o.MessageTTL = 1000 * time.Hour
		o.Caps.TotalMessages = 10
		o.Shares.NewOwners = storage.Totals{Bytes: 1 << 20, Messages: 6}
	})
	b.remove(1, "ann", b.deposit("first", "ann")...)
	b.remove(0, "bob", b.deposit("not bob's", "cid")...) // removes nothing, so bob stays new
	b.clock.Advance(24*time.Hour - time.Millisecond)
	for i := range 5 {
		b.deposit("fills the share", fmt.Sprint(i))
	}
	b.refuse("too early", "ann")
	if err := b.Mail.Ready(t.Context()); !errors.Is(err, storage.ErrFullForNewOwners) {
		t.Errorf("Ready = %v; want %v", err, storage.ErrFullForNewOwners)
	}
	b.clock.Advance(time.Millisecond)
	ids := b.deposit("known now", "ann")
	b.refuse("for a new owner", "bob")
	b.refuse("for both", "ann", "bob")
	for range 3 {
		b.deposit("in the reserved part", "ann")
	}
	b.refuse("above the cap", "ann")
	if err := b.Mail.Ready(t.Context()); !errors.Is(err, storage.ErrFull) {
		t.Errorf("Ready = %v; want %v", err, storage.ErrFull)
	}
	b.remove(1, "ann", ids...)
	b.remove(1, "3", b.list("3")[0].id)
	b.deposit("in the place of the one removed", "bob")
	b.deposit("and there", "ann")
	b.totals()
}

func testSelftestIsNoOwner(t *testing.T, open Open) {
	b := open.open(t, func(o *storage.Options) { o.Shares.NewOwners = storage.Totals{Bytes: 10, Messages: 10} })
	if removed, err := b.Mail.Remove(storage.AsSelftest(t.Context()), "ann", b.deposit("first", "ann")); removed != 1 || err != nil {
		t.Fatalf("Remove = %d, %v; want 1", removed, err)
	}
	b.clock.Advance(48 * time.Hour)
	b.refuse("more than new owners get", "ann")
	b.totals()
}

func testForgottenOwners(t *testing.T, open Open) {
	b := open.open(t, func(o *storage.Options) { o.Shares.NewOwners = storage.Totals{Bytes: 10, Messages: 10} })
	b.remove(1, "ann", b.deposit("first", "ann")...)
	const day = 24 * time.Hour
	for range 5 { // removing mail keeps an owner known
		b.clock.Advance(50 * day)
		b.remove(1, "ann", b.deposit("more than new owners get", "ann")...)
	}
	b.clock.Advance(100 * day)
	b.refuse("more than new owners get", "ann")
}

// testSharesAfterRestart fills the share of a source, and checks that it is still full after a
// stop.
func testSharesAfterRestart(t *testing.T, d Durable, crash bool) {
	change := func(o *storage.Options) {
		o.MessageTTL = 1000 * time.Hour
		o.Shares.Source = storage.Totals{Bytes: 1000, Messages: 100}
		o.Shares.NewOwners = storage.Totals{Bytes: 2000, Messages: 100}
	}
	b := d.Open.open(t, change)
	one := storage.Source{Name: "203.0.113.7/32"}
	b.remove(1, "ann", b.deposit("first", "ann")...)
	b.wantKept(b.from(one)(body("1", 990), "bob"))
	b.deposit(body("2", 1000), "bob")
	for range 2 {
		d.stop(b, crash)
		b.clock.Advance(25 * time.Hour)
		o := Options(b.clock)
		change(&o)
		b = &fixture{b.TB, d.Open(b.TB, o), b.clock}
		b.wantFull(b.from(one)(body("3", 11), "ann"))
		b.refuse(body("4", 11), "bob")
		b.wantKept(b.from(one)("5", "ann"))
		b.deposit(body("6", 3000), "ann") // known
		b.totals()
	}
}

// withExtras gives extra copies 400 bytes, and half of them to strangers.
func withExtras(o *storage.Options) {
	o.MessageTTL = 1000 * time.Hour
	o.Shares.Extras, o.Shares.StrangerExtras = storage.Totals{Bytes: 400, Messages: 8}, storage.Totals{Bytes: 200, Messages: 4}
}

// archived returns an envelope of size bytes for the mailbox of an owner, with an extra copy. Only "listed" is listed.
func archived(owner string, size int) storage.Envelope {
	extra := storage.Extra{Recipient: "archive " + owner, Listed: owner == "listed"}
	return storage.Envelope{Recipients: []string{owner, extra.Recipient}, Body: make([]byte, size), Extras: []storage.Extra{extra}}
}

// addExtra adds the envelope of archived.
func (b *fixture) addExtra(owner string, size int) error {
	_, err := b.Mail.Add(b.Context(), archived(owner, size))
	return err
}

func testExtras(t *testing.T, open Open) {
	b := open.open(t, withExtras)
	b.remove(1, "known", b.deposit("first", "known")...)
	b.clock.Advance(25 * time.Hour)
	b.wantKept(b.addExtra("ann", 150))
	b.wantFull(b.addExtra("bob", 51))
	b.wantMail("bob")
	b.wantKept(b.addExtra("bob", 50))
	b.deposit(body("the only copy", 500), "archive bob")
	b.wantKept(b.addExtra("known", 100))
	b.wantFull(b.addExtra("listed", 101))
	b.wantKept(b.addExtra("listed", 100))
	b.wantFull(b.addExtra("known", 1))

	b.remove(1, "ann", b.list("ann")[0].id)
	b.wantFull(b.addExtra("known", 1))
	b.remove(1, "archive ann", b.list("archive ann")[0].id)
	for range 3 {
		b.wantKept(b.addExtra("cid", 1))
	}
	b.wantFull(b.addExtra("cid", 1)) // their number is at its cap
	b.totals()

	b.clock.Advance(1000 * time.Hour)
	b.wantKept(b.addExtra("ann", 500)) // alone
	b.wantFull(b.addExtra("listed", 1))
	b.totals()
}

func testExtrasOfASource(t *testing.T, open Open) {
	b := open.open(t, func(o *storage.Options) {
		o.Shares.Source, o.Shares.Onion = storage.Totals{Bytes: 400, Messages: 100}, storage.Totals{Bytes: 800, Messages: 100}
	})
	for from, half := range map[storage.Source]int{{Name: "203.0.113.7/32"}: 200, {Onion: true}: 400} {
		add := func(size int) error {
			e := archived("ann", size)
			e.Recipients, e.Source = e.Recipients[1:], from
			_, err := b.Mail.Add(t.Context(), e)
			return err
		}
		b.wantKept(add(half - 10))
		b.wantFull(add(11))
		b.wantKept(add(10))
		b.wantKept(b.from(from)(body("needed", half), "ann"))
	}
	b.totals()
}

func testSettleExtras(t *testing.T, open Open) {
	const size = 4 + 4 + storage.NoteGrowth
	b := open.open(t, func(o *storage.Options) {
		o.Caps.RecipientMessages = 1
		o.Shares.Extras, o.Shares.StrangerExtras = storage.Totals{Bytes: 2 * size, Messages: 8}, storage.Totals{Bytes: size, Messages: 4}
	})
	for i := range 3 {
		b.depositNoted("note", "body", fmt.Sprint("outbox ", i))
	}
	b.deposit("fills it", "full")
	ids := b.wantNotes("note", "note", "note")
	settle := func(i int, listed bool, add ...storage.Envelope) error {
		extras := []storage.Extra{{Recipient: fmt.Sprint("outbox ", i), Listed: listed}, {Recipient: "has no copy"}}
		_, err := b.Notes.Settle(t.Context(), ids[i], storage.Settlement{Note: []byte("next"), Extras: extras, Add: add})
		b.totals()
		return err
	}
	b.wantFull(settle(1, false, storage.Envelope{Recipients: []string{"full"}, Body: []byte("body")}))
	b.wantKept(settle(0, false))
	b.wantKept(settle(0, false))
	b.wantFull(settle(1, false, storage.Envelope{Recipients: []string{"ann"}, Body: []byte("body")}))
	b.wantMail("ann")
	b.wantNotes("next", "note", "note")
	b.wantKept(settle(1, true))
	b.wantFull(settle(2, true))
	b.settle(ids[0], storage.Settlement{Remove: []string{"outbox 0"}})
	b.wantKept(settle(2, false))
	b.wantMail("outbox 2", "body")
}

// testExtrasAfterRestart lowers the limits below what the store has.
func testExtrasAfterRestart(t *testing.T, d Durable, crash bool) {
	b := d.Open.open(t, nil)
	for range 3 {
		b.wantKept(b.addExtra("ann", 100))
	}
	d.stop(b, crash)
	o := Options(b.clock)
	withExtras(&o)
	b = &fixture{b.TB, d.Open(b.TB, o), b.clock}
	b.wantFull(b.addExtra("bob", 1))
	b.wantFull(b.addExtra("listed", 101))
	b.wantKept(b.addExtra("listed", 100))
	b.wantTotals(800, 8)
}
