package storagetest

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/storage"
)

// wantMailAfter fails the test unless the recipient has exactly these bodies after the id
// after, in this order.
func (b *fixture) wantMailAfter(recipient, after string, bodies ...string) {
	b.Helper()
	var got []string
	for _, l := range b.listAfter(recipient, after) {
		got = append(got, l.body)
	}
	if !slices.Equal(got, bodies) {
		b.Fatalf("after %s, %s has %q; want %q", after, recipient, got, bodies)
	}
}

// testListAfter lists after the ids of messages that exist, were removed, or have expired.
func testListAfter(t *testing.T, open Open) {
	b := open.open(t, nil)
	var ids []string
	for i := range 5 {
		ids = append(ids, b.deposit(fmt.Sprint(i), "ann")[0])
		b.deposit("between", "bob")
	}
	b.wantMailAfter("ann", ids[1], "2", "3", "4")
	b.wantMailAfter("ann", ids[4])
	b.remove(3, "ann", ids[1], ids[2], ids[4])
	b.wantMailAfter("ann", ids[0], "3")
	b.wantMailAfter("ann", ids[1], "3")
	b.wantMailAfter("ann", ids[2], "3")
	b.wantMailAfter("ann", ids[4])
	b.deposit("5", "ann")
	b.wantMailAfter("ann", ids[4], "5")
	b.remove(1, "ann", ids[0])
	b.clock.Advance(time.Hour)
	b.wantMailAfter("ann", ids[0])
	newest := b.deposit("6", "ann") // removes the expired ones
	b.wantMailAfter("ann", ids[0], "6")
	b.wantMailAfter("ann", ids[3], "6")
	b.remove(1, "ann", newest...)
	b.wantMailAfter("ann", newest[0]) // the mailbox is empty
	b.deposit("7", "ann")
	b.wantMailAfter("ann", newest[0], "7")
}

func testListAfterOtherText(t *testing.T, open Open) {
	b := open.open(t, nil)
	anns, bobs := b.deposit("for ann", "ann"), b.deposit("for bob", "bob")
	for _, after := range []string{bobs[0], uuid.NewV4().String(), "no id", anns[0] + " ", "{" + anns[0] + "}"} {
		var got error
		n := 0
		for _, got = range b.Mail.List(t.Context(), "ann", after) {
			n++
		}
		if n != 1 || !errors.Is(got, storage.ErrInvalidID) {
			t.Errorf("List after %q ends with %v in step %d; want %v in the first", after, got, n, storage.ErrInvalidID)
		}
	}
}

// testPages lists page by page while new messages arrive and old ones are removed.
func testPages(t *testing.T, open Open) {
	b := open.open(t, nil)
	const before, arriving = 20, 10
	for i := range before {
		b.deposit(fmt.Sprint(i), "ann")
	}
	var got []string
	after := ""
	for page := range before + arriving {
		if page < arriving {
			b.deposit(fmt.Sprint(before+page), "ann")
		}
		for m, err := range b.Mail.List(t.Context(), "ann", after) {
			if err != nil {
				t.Fatal(err)
			}
			got, after = append(got, b.read(m).body), m.ID
			break // a page of one
		}
		if page%3 == 0 {
			b.remove(1, "ann", after)
		}
	}
	for i, body := range got {
		if body != fmt.Sprint(i) {
			t.Fatalf("page %d is message %s", i, body)
		}
	}
	if len(got) != before+arriving {
		t.Errorf("%d pages; want %d", len(got), before+arriving)
	}
}

// depositFor adds an envelope that expires after ttl.
func (b *fixture) depositFor(ttl time.Duration, body string, recipients ...string) {
	b.Helper()
	if _, err := b.Mail.Add(b.Context(), storage.Envelope{Recipients: recipients, Body: []byte(body), TTL: ttl}); err != nil {
		b.Fatalf("depositing for %v: %v", ttl, err)
	}
}

func testOwnTTL(t *testing.T, open Open) {
	t.Run("shorter and longer ones", func(t *testing.T) {
		b := open.open(t, nil)
		b.depositFor(3*time.Hour, "long", "ann")
		b.deposit("usual", "ann")
		b.depositFor(time.Minute, "short", "ann", "bob")
		b.clock.Advance(time.Minute - time.Millisecond)
		b.wantMail("ann", "long", "usual", "short")
		b.clock.Advance(time.Millisecond)
		b.wantMail("ann", "long", "usual")
		b.wantMail("bob")
		b.clock.Advance(59 * time.Minute)
		b.wantMail("ann", "long")
		b.deposit("new", "bob") // removes what has expired, which is behind the long one
		b.wantTotals(7, 2)
		b.clock.Advance(2 * time.Hour)
		b.wantMail("ann")
	})
	t.Run("behind much mail that is kept longer", func(t *testing.T) {
		b := open.open(t, func(o *storage.Options) { o.Caps.TotalMessages = 600 })
		for i := range 300 {
			b.depositFor(3*time.Hour, "long", fmt.Sprint("ann", i))
		}
		for i := range 300 {
			b.deposit("usual", fmt.Sprint("bob", i))
		}
		b.refuse("new", "cid")
		b.clock.Advance(time.Hour)
		for range 300 {
			b.deposit("new", "cid")
		}
		b.refuse("new", "cid")
		b.wantMail("ann7", "long")
	})
	t.Run("all expired mail is removed before a mailbox is full", func(t *testing.T) {
		b := open.open(t, func(o *storage.Options) { o.Caps.RecipientMessages = 1 })
		for i := range 900 {
			b.depositFor(time.Duration(1+i%7)*time.Minute, "old", fmt.Sprint("other", i))
		}
		b.depositFor(8*time.Minute, "the last to expire", "ann")
		b.clock.Advance(8 * time.Minute)
		b.deposit("new", "ann")
		b.wantMail("ann", "new")
	})
}

// testDamagedMail damages small and large messages, which engines may keep in different ways.
func testDamagedMail(t *testing.T, d Durable) {
	b := d.Open.open(t, nil)
	var kept []string
	for i, size := range []int{300, 3000, 200_000} {
		b.deposit(body(fmt.Sprint("damaged ", i), size), "ann")
		kept = append(kept, body(fmt.Sprint("kept ", i), size))
		b.deposit(kept[i], "ann")
	}
	d.stop(b, false)
	for i := range kept {
		d.Damage(t, fmt.Sprint("damaged ", i))
	}
	b = d.resume(b)
	var damaged []string
	for m, err := range b.Mail.List(t.Context(), "ann", "") {
		if err != nil {
			t.Fatalf("List ends at a damaged message: %v", err)
		}
		if n, err := m.Body.WriteTo(io.Discard); errors.Is(err, storage.ErrDamaged) && n == 0 {
			damaged = append(damaged, m.ID)
		}
	}
	if len(damaged) != len(kept) {
		t.Errorf("%d messages are reported as damaged; want %d", len(damaged), len(kept))
	}
	b.remove(len(damaged), "ann", damaged...)
	b.wantMail("ann", kept...)
}
