package storagetest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/storage"
)

// Run tests the mail and the challenges of an engine.
func Run(t *testing.T, open Open) {
	for _, tt := range []struct {
		name string
		test func(*testing.T, Open)
	}{
		{"bodies are returned byte for byte", testBodies},
		{"each recipient of an envelope has a copy", testSeveralRecipients},
		{"mail is in arrival order even if the clock jumps", testOrder},
		{"a recipient cannot remove the mail of others", testRemoveOthersMail},
		{"removing again does nothing", testRemoveTwice},
		{"a list has only mail that was there when it began", testListing},
		{"a list can begin after an id whose message is removed", testListAfter},
		{"a list cannot begin after another text", testListAfterOtherText},
		{"pages neither skip nor repeat messages", testPages},
		{"each cap is exact", testCaps},
		{"no source can use more than its share", testSourceShare},
		{"a share is reserved for owners who remove mail", testKnownOwners},
		{"extra copies have a ceiling, and half of it is reserved", testExtras},
		{"extra copies leave half of its share to a source", testExtrasOfASource},
		{"the identity of a self-test is not remembered", testSelftestIsNoOwner},
		{"owners who remove no mail for months are forgotten", testForgottenOwners},
		{"an envelope is kept for all recipients or for none", testAllOrNone},
		{"expired mail is removed before a deposit is refused", testExpireBeforeRefusal},
		{"unexpired mail is never removed for a deposit", testNoEviction},
		{"deposits remove expired mail from other mailboxes", testDepositsExpire},
		{"expired mail is never listed", testExpiry},
		{"each envelope expires after its own TTL", testOwnTTL},
		{"setting the clock expires no mail", testClockSteps},
		{"totals are exact after concurrent deposits and removals", testConcurrency},
		{"random calls agree with a model", testModel},
		{"a retry after a failed write loses no mail", testFaults},
		{"a cancelled call does nothing", testCancelled},
		{"a closed engine returns ErrClosed", testClosed},
		{"a challenge can be consumed once", testChallenges},
		{"the number of live challenges is limited", testMaxChallenges},
		{"live challenges are limited per client", testChallengeLimits},
		{"one of several concurrent calls consumes a challenge", testChallengeRace},
	} {
		t.Run(tt.name, func(t *testing.T) { tt.test(t, open) })
	}
}

func testBodies(t *testing.T, open Open) {
	b := open.open(t, nil)
	var want []string
	for _, n := range []int{0, 1, 600, 2047, 2048, 2049, 4096, 32_741, 32_742, 32_743, 65_484, 65_485, 200_000, 700_000} {
		want = append(want, body(fmt.Sprintf("body of %d", n), n))
	}
	for i, w := range want {
		raw := []byte(w)
		if _, err := b.Mail.Add(t.Context(), storage.Envelope{Recipients: []string{fmt.Sprint("ann", i%2)}, Body: raw}); err != nil {
			t.Fatal(err)
		}
		for i := range raw { // the engine must not retain the slice
			raw[i] = 'x'
		}
	}
	for i := range 2 {
		var mine []string
		for j := i; j < len(want); j += 2 {
			mine = append(mine, want[j])
		}
		b.wantMail(fmt.Sprint("ann", i), mine...)
	}
	b.totals()
}

func testSeveralRecipients(t *testing.T, open Open) {
	for _, size := range []int{10, 5000, 100_000} {
		b := open.open(t, nil)
		text := body("for three", size)
		ids := b.deposit(text, "ann", "bob", "ann", "cid")
		if len(ids) != 3 || ids[0] == ids[1] || ids[1] == ids[2] || ids[0] == ids[2] {
			t.Fatalf("ids for three recipients, one of them named twice: %v", ids)
		}
		b.wantTotals(3*int64(size), 3)
		for i, name := range []string{"ann", "bob", "cid"} {
			b.wantMail(name, text)
			if got := b.list(name)[0].id; got != ids[i] {
				t.Errorf("%s has id %s; the deposit returned %s", name, got, ids[i])
			}
		}
		b.remove(1, "bob", ids[1])
		b.wantMail("bob")
		b.wantMail("ann", text)
		b.wantMail("cid", text)
		b.wantTotals(2*int64(size), 2)
		b.remove(1, "ann", ids[0])
		b.remove(1, "cid", ids[2])
		b.wantTotals(0, 0)
	}
}

func testOrder(t *testing.T, open Open) {
	b := open.open(t, nil)
	var want []string
	for i, step := range []time.Duration{0, -time.Hour, 48 * time.Hour, -50 * 365 * 24 * time.Hour, time.Minute} {
		b.clock.Step(step)
		text := body(fmt.Sprint("message ", i), 100*i+10)
		b.deposit(text, "ann")
		want = append(want, text)
	}
	b.wantMail("ann", want...)
	if got := b.list("ann")[0].received; !got.Equal(start) || got.Location() != time.UTC {
		t.Errorf("received %v; want %v in UTC", got, start)
	}
}

func testRemoveOthersMail(t *testing.T, open Open) {
	b := open.open(t, nil)
	anns, bobs := b.deposit("for ann", "ann"), b.deposit("for bob", "bob")
	b.remove(0, "ann", bobs...)
	b.remove(0, "bob", anns...)
	b.remove(0, "eve", anns[0], bobs[0])
	b.remove(0, "an", anns...)
	b.remove(0, "", anns...)
	b.wantMail("ann", "for ann")
	b.wantMail("bob", "for bob")
	b.wantMail("eve")
	b.remove(1, "ann", anns[0], bobs[0])
	b.wantMail("ann")
	b.wantMail("bob", "for bob")
}

func testRemoveTwice(t *testing.T, open Open) {
	b := open.open(t, nil)
	ids := append(b.deposit("one", "ann"), b.deposit("two", "ann")...)
	b.deposit("three", "ann")
	b.remove(0, "ann")
	b.remove(0, "ann", "", "no id", uuid.NewV4().String(), "00000000-0000-0000-0000-000000000000", ids[0]+" ", "{"+ids[0]+"}")
	b.remove(2, "ann", ids[0], ids[1], ids[0], "no id", ids[1])
	b.remove(0, "ann", ids...)
	b.wantMail("ann", "three")
	b.wantTotals(5, 1)

	var many []string
	for i := range 200 {
		many = append(many, b.deposit(fmt.Sprint("many ", i), "bob")...)
	}
	b.remove(200, "bob", many...)
	b.wantTotals(5, 1)
}

func testListing(t *testing.T, open Open) {
	b := open.open(t, nil)
	for i := range 3 {
		b.deposit(fmt.Sprint("before ", i), "ann")
	}
	ids := b.list("ann")
	var got []string
	for m, err := range b.Mail.List(t.Context(), "ann", "") {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, b.read(m).body)
		if len(got) == 1 {
			b.deposit("after", "ann")
			b.remove(1, "ann", ids[1].id)
		}
	}
	// An engine may have read the removed message together with the first one.
	if text := fmt.Sprint(got); text != "[before 0 before 2]" && text != "[before 0 before 1 before 2]" {
		t.Errorf("a list during which one message was added and one removed: %v", got)
	}
	b.wantMail("ann", "before 0", "before 2", "after")
	for range b.Mail.List(t.Context(), "ann", "") {
		break // a caller may stop early
	}
}

func testCaps(t *testing.T, open Open) {
	small := func(o *storage.Options) {
		o.Caps = storage.Caps{RecipientBytes: 1000, TotalBytes: 2500, RecipientMessages: 5, TotalMessages: 8, Challenges: 1}
	}
	t.Run("bytes of a mailbox", func(t *testing.T) {
		b := open.open(t, small)
		b.refuse(body("over", 1001), "ann")
		ids := b.deposit(body("a", 400), "ann")
		b.deposit(body("b", 600), "ann")
		b.refuse("x", "ann")
		b.deposit("", "ann") // an empty body fits into a full mailbox
		b.remove(1, "ann", ids...)
		b.refuse(body("c", 401), "ann")
		b.deposit(body("c", 400), "ann")
		b.wantTotals(1000, 3)
	})
	t.Run("bytes of all mailboxes", func(t *testing.T) {
		b := open.open(t, small)
		ids := b.deposit(body("a", 1000), "ann")
		b.deposit(body("b", 1000), "bob")
		b.refuse(body("c", 501), "cid")
		b.refuse(body("c", 251), "cid", "dan")
		b.deposit(body("c", 500), "cid")
		b.refuse("x", "dan")
		b.remove(1, "ann", ids...)
		b.deposit(body("d", 1000), "dan")
		b.refuse("x", "eve")
		b.wantTotals(2500, 3)
	})
	t.Run("messages of a mailbox", func(t *testing.T) {
		b := open.open(t, small)
		ids := b.deposit("0", "ann")
		for i := range 4 {
			b.deposit(fmt.Sprint(i), "ann")
		}
		b.refuse("x", "ann")
		b.refuse("", "ann")
		b.remove(1, "ann", ids...)
		b.deposit("y", "ann")
		b.refuse("z", "ann")
	})
	t.Run("messages of all mailboxes", func(t *testing.T) {
		b := open.open(t, small)
		b.deposit("shared", "1", "2", "3", "4", "5", "6")
		b.refuse("x", "7", "8", "9")
		b.deposit("x", "7", "8")
		b.refuse("x", "9")
		b.remove(1, "3", b.list("3")[0].id)
		b.deposit("y", "9")
		b.refuse("z", "10")
	})
}

func testAllOrNone(t *testing.T, open Open) {
	b := open.open(t, func(o *storage.Options) { o.Caps.RecipientBytes = 10_000 })
	b.deposit(body("fills bob", 9_500), "bob")
	b.refuse(body("for all", 501), "ann", "bob", "cid")
	b.wantMail("ann")
	b.wantMail("cid")
	b.wantTotals(9_500, 1)
	b.deposit(body("for all", 500), "ann", "bob", "cid")
	b.wantMail("cid", body("for all", 500))
	b.wantTotals(11_000, 4)
}

func testExpireBeforeRefusal(t *testing.T, open Open) {
	t.Run("of the mailbox", func(t *testing.T) {
		b := open.open(t, func(o *storage.Options) { o.Caps.RecipientMessages = 40 })
		for i := range 100 { // older than ann's, so removed first
			b.deposit(fmt.Sprint("old ", i), fmt.Sprint("other", i))
		}
		for i := range 40 {
			b.deposit(fmt.Sprint("old ", i), "ann")
		}
		b.refuse("one more", "ann")
		b.clock.Advance(time.Hour)
		b.deposit("one more", "ann")
		b.wantMail("ann", "one more")
	})
	t.Run("of the store", func(t *testing.T) {
		b := open.open(t, func(o *storage.Options) { o.Caps.TotalBytes = 100_000; o.Caps.RecipientBytes = 100_000 })
		for i := range 100 {
			b.deposit(body(fmt.Sprint("old ", i), 1000), fmt.Sprint("other", i))
		}
		b.refuse("x", "ann")
		b.clock.Advance(time.Hour)
		b.deposit(body("the whole cap", 100_000), "ann")
		b.wantTotals(100_000, 1)
	})
	t.Run("of a shared envelope", func(t *testing.T) {
		b := open.open(t, func(o *storage.Options) { o.Caps.TotalMessages = 3 })
		ids := b.deposit(body("shared", 5000), "ann", "bob", "cid")
		b.remove(1, "bob", ids[1])
		b.refuse("x", "1", "2")
		b.clock.Advance(time.Hour)
		b.deposit("x", "1", "2", "3")
		b.wantTotals(3, 3)
	})
}

func testNoEviction(t *testing.T, open Open) {
	b := open.open(t, func(o *storage.Options) { o.Caps.RecipientBytes = 3000; o.Caps.TotalBytes = 4000 })
	b.deposit(body("old", 1000), "ann")
	b.clock.Advance(30 * time.Minute)
	b.deposit(body("young", 2000), "ann")
	b.refuse("x", "ann")
	b.clock.Advance(30 * time.Minute) // the old one expires, the young one does not
	b.refuse(body("too much", 1001), "ann")
	b.wantMail("ann", body("young", 2000))
	b.deposit(body("new", 1000), "ann")
	b.wantMail("ann", body("young", 2000), body("new", 1000))
}

func testDepositsExpire(t *testing.T, open Open) {
	b := open.open(t, nil)
	for i := range 100 {
		b.deposit(body("never fetched", 3000*(i%2)+100), fmt.Sprint("absent", i))
	}
	b.deposit("shared", "absent", "gone", "away")
	b.clock.Advance(2 * time.Hour)
	for i := range 50 {
		b.deposit("new", fmt.Sprint("ann", i))
	}
	b.wantTotals(150, 50)
}

func testExpiry(t *testing.T, open Open) {
	b := open.open(t, nil)
	ids := b.deposit("first", "ann")
	b.clock.Advance(time.Minute)
	b.deposit("second", "ann")
	b.clock.Advance(59*time.Minute - time.Millisecond)
	b.wantMail("ann", "first", "second")
	b.clock.Advance(time.Millisecond)
	b.wantMail("ann", "second")
	b.remove(0, "ann", ids...) // expired messages are not counted
	b.clock.Advance(time.Minute)
	b.wantMail("ann")
}

func testClockSteps(t *testing.T, open Open) {
	b := open.open(t, nil)
	b.deposit("before", "ann")
	b.clock.Step(30 * 365 * 24 * time.Hour)
	b.deposit("in the future", "ann")
	b.clock.Step(-60 * 365 * 24 * time.Hour)
	b.deposit("in the past", "ann")
	b.wantMail("ann", "before", "in the future", "in the past")
	b.clock.Advance(time.Hour)
	b.wantMail("ann")
	b.deposit("after", "ann")
	b.wantTotals(5, 1)
}

func testConcurrency(t *testing.T, open Open) {
	b := open.open(t, nil)
	var g sync.WaitGroup
	for w := range 8 {
		g.Go(func() {
			me := fmt.Sprint("ann", w%3)
			for i := range 30 {
				text := body(fmt.Sprint("message ", w, ".", i), 10+700*(i%5))
				ids, err := b.add(text, me, "everyone")
				if err != nil {
					t.Errorf("depositing: %v", err)
					return
				}
				if i%2 == 0 {
					if n, err := b.Mail.Remove(t.Context(), me, ids); n != 1 || err != nil {
						t.Errorf("removing a new message: %d, %v", n, err)
					}
				}
				if i%10 == 0 {
					b.recount()
				}
			}
		})
	}
	g.Wait()
	b.totals()
	if got := len(b.list("everyone")); got != 8*30 {
		t.Errorf("everyone has %d messages; want %d", got, 8*30)
	}
}

// recount checks the totals while other goroutines write.
func (b *fixture) recount() {
	if _, err := b.Ledger.Recount(b.Context()); err != nil {
		b.Errorf("Recount during writes: %v", err)
	}
}

func testCancelled(t *testing.T, open Open) {
	b := open.open(t, nil)
	b.deposit("kept", "ann")
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	if ids, err := b.Mail.Add(cancelled, storage.Envelope{Recipients: []string{"ann"}, Body: []byte("late")}); !errors.Is(err, context.Canceled) {
		t.Errorf("Add with a cancelled context = %v, %v; want %v", ids, err, context.Canceled)
	}
	for _, err := range b.Mail.List(cancelled, "ann", "") {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("List with a cancelled context: %v; want %v", err, context.Canceled)
		}
	}
	b.wantMail("ann", "kept")
}

func testClosed(t *testing.T, open Open) {
	b := open.open(t, nil)
	ids := b.deposit("kept", "ann")
	if err := b.Mail.Ready(t.Context()); err != nil {
		t.Errorf("Ready of an open engine: %v", err)
	}
	for range 2 {
		if err := b.Close(); err != nil {
			t.Fatalf("Close: %v", err)
		}
	}
	_, errAdd := b.add("late", "ann")
	_, errRemove := b.Mail.Remove(t.Context(), "ann", ids)
	var errList error
	for _, errList = range b.Mail.List(t.Context(), "ann", "") {
	}
	_, errConsume := b.Challenges.Consume(t.Context(), "any")
	for call, err := range map[string]error{
		"Add": errAdd, "Remove": errRemove, "List": errList, "Ready": b.Mail.Ready(t.Context()),
		"Issue": b.Challenges.Issue(t.Context(), "any"), "Consume": errConsume,
	} {
		if !errors.Is(err, storage.ErrClosed) {
			t.Errorf("%s of a closed engine: %v; want %v", call, err, storage.ErrClosed)
		}
	}
}
