package storagetest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// RunNotes tests the notes of an engine's mail, and envelopes that are added together.
func RunNotes(t *testing.T, open Open) {
	for _, tt := range []struct {
		name string
		test func(*testing.T, Open)
	}{
		{"envelopes are added together or not at all", testAddAll},
		{"a note is there as long as its envelope", testNotes},
		{"a note counts towards the caps", testNoteSize},
		{"a settlement replaces a note, removes copies and adds mail", testSettle},
		{"a settlement that is refused changes nothing", testSettleAllOrNothing},
		{"a settlement of a note that has changed returns ErrChanged", testSettleChanged},
		{"a settlement works when the store is full", testSettleWhenFull},
		{"settled mail counts towards its first source", testSettleKeepsSource},
		{"a settlement of a removed or expired envelope returns ErrGone", testSettleGone},
		{"the last changes to notes are known", testNoteChanges},
		{"an owner is known in all its mailboxes", testKnownInAllMailboxes},
		{"notes are exact after concurrent settlements", testConcurrentSettlements},
		{"a settlement that is repeated after a failed write happens once", testNoteFaults},
		{"cancelled calls and a closed engine change no notes", testNotesStopped},
	} {
		t.Run(tt.name, func(t *testing.T) { tt.test(t, open) })
	}
}

// depositNoted adds an envelope with a note and returns the ids of its messages.
func (b *fixture) depositNoted(note, body string, recipients ...string) []string {
	b.Helper()
	ids, err := b.Mail.Add(b.Context(), storage.Envelope{Recipients: recipients, Body: []byte(body), Note: []byte(note)})
	if err != nil {
		b.Fatalf("depositing with a note: %v", err)
	}
	return ids
}

// notes returns all noted envelopes.
func (b *fixture) notes() []storage.NotedEnvelope {
	b.Helper()
	return b.notesAfter("")
}

// notesAfter returns the noted envelopes that arrived after one. It fails the test if Noted returns
// others.
func (b *fixture) notesAfter(id string) (noted []storage.NotedEnvelope) {
	b.Helper()
	for e, err := range b.Notes.Notes(b.Context(), id) {
		if err != nil {
			b.Fatalf("listing notes: %v", err)
		}
		again, err := b.Notes.Noted(b.Context(), e.ID)
		if err != nil || again.ID != e.ID || string(again.Note) != string(e.Note) || !again.Received.Equal(e.Received) || again.Left != e.Left || again.Size != e.Size {
			b.Fatalf("Noted = %+v, %v; Notes has %+v", again, err, e)
		}
		noted = append(noted, e)
	}
	return noted
}

// wantNotes fails the test unless the store has exactly these notes, in this order. It returns
// their ids.
func (b *fixture) wantNotes(notes ...string) (ids []string) {
	b.Helper()
	var got []string
	for _, e := range b.notes() {
		got, ids = append(got, string(e.Note)), append(ids, e.ID)
	}
	if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", notes) {
		b.Fatalf("the notes are %q; want %q", got, notes)
	}
	return ids
}

func (b *fixture) settle(id string, s storage.Settlement) [][]string {
	b.Helper()
	ids, err := b.Notes.Settle(b.Context(), id, s)
	if err != nil {
		b.Fatalf("Settle: %v", err)
	}
	return ids
}

func testAddAll(t *testing.T, open Open) {
	b := open.open(t, func(o *storage.Options) { o.Caps.RecipientMessages, o.Caps.TotalMessages = 2, 5 })
	to := func(recipients ...string) storage.Envelope {
		return storage.Envelope{Recipients: recipients, Body: []byte(fmt.Sprint("for ", recipients)), Note: []byte("note")}
	}
	ids, err := b.Mail.AddAll(t.Context(), []storage.Envelope{to("ann", "bob"), to("cid"), to("ann")})
	if err != nil || len(ids) != 3 || len(ids[0]) != 2 || len(ids[1]) != 1 || len(ids[2]) != 1 {
		t.Fatalf("AddAll = %v, %v", ids, err)
	}
	b.wantMail("ann", "for [ann bob]", "for [ann]")
	b.wantMail("cid", "for [cid]")
	if got := b.list("ann")[1].id; got != ids[2][0] {
		t.Errorf("the second message has id %s; AddAll returned %s", got, ids[2][0])
	}
	before := b.totals()
	for _, refused := range [][]storage.Envelope{
		{to("dan"), to("ann")},                     // a full mailbox
		{to("dan"), to("eve")},                     // the store is full after the first
		{to("dan"), to()},                          // no recipient
		{to("dan"), to("dan", "eve"), to("frank")}, // full after the first
	} {
		if ids, err := b.Mail.AddAll(t.Context(), refused); err == nil || ids != nil {
			t.Errorf("AddAll(%v) = %v, %v", refused, ids, err)
		}
		b.wantMail("dan")
		b.wantNotes("note", "note", "note")
		if after := b.totals(); after != before {
			t.Errorf("a refused deposit changed the totals to %+v from %+v", after, before)
		}
	}
	if ids, err := b.Mail.AddAll(t.Context(), nil); len(ids) != 0 || err != nil {
		t.Errorf("AddAll of nothing = %v, %v", ids, err)
	}
	b.clock.Advance(time.Hour)
	if _, err := b.Mail.AddAll(t.Context(), []storage.Envelope{to("ann"), to("ann"), to("bob", "cid", "dan")}); err != nil {
		t.Errorf("AddAll in the place of expired mail: %v", err)
	}
}

func testNotes(t *testing.T, open Open) {
	b := open.open(t, nil)
	large := body("large", 100_000)
	b.deposit("ordinary", "ann")
	first := b.depositNoted("first", "one", "ann", "outbox ann")
	second := b.depositNoted("", large, "bob")
	b.depositFor(10*time.Minute, "short-lived", "bob")
	third := b.depositNoted("third", "three", "ann")
	b.wantNotes("first", "", "third")
	b.clock.Advance(time.Minute)
	e := b.notes()[1]
	if got := b.read(storage.Message{Size: e.Size, Body: e.Body}); got.body != large || e.Left != 59*time.Minute || !e.Received.Equal(start) || e.Note == nil {
		t.Errorf("the second noted envelope is %+v", e)
	}
	if rest := b.notesAfter(e.ID); len(rest) != 1 || string(rest[0].Note) != "third" {
		t.Errorf("after the second noted envelope come %+v", rest)
	}
	b.remove(0, "bob", e.ID)
	b.remove(1, "ann", first[0])
	b.wantNotes("first", "", "third")
	b.remove(1, "outbox ann", first[1])
	b.wantNotes("", "third")
	b.remove(1, "bob", second...)
	ids := b.wantNotes("third")
	if rest := b.notesAfter(e.ID); len(rest) != 1 || len(b.notesAfter(ids[0])) != 0 {
		t.Errorf("after an envelope that was removed come %+v", rest)
	}
	for _, err := range b.Notes.Notes(t.Context(), third[0]) {
		if !errors.Is(err, storage.ErrInvalidID) {
			t.Errorf("Notes after something that is not a note: %v; want %v", err, storage.ErrInvalidID)
		}
	}
	for _, other := range []string{e.ID, third[0], "", "x"} {
		if got, err := b.Notes.Noted(t.Context(), other); !errors.Is(err, storage.ErrGone) {
			t.Errorf("Noted(%q) = %+v, %v; want %v", other, got, err, storage.ErrGone)
		}
	}
	b.clock.Advance(59 * time.Minute)
	b.wantNotes()
	if _, err := b.Notes.Noted(t.Context(), ids[0]); !errors.Is(err, storage.ErrGone) {
		t.Errorf("Noted of an expired envelope: %v; want %v", err, storage.ErrGone)
	}
	b.deposit("new", "ann") // removes expired mail
	b.wantTotals(3, 1)
}

func testNoteSize(t *testing.T, open Open) {
	b := open.open(t, func(o *storage.Options) { o.Caps.RecipientBytes = 2 * (storage.NoteGrowth + 100) })
	b.depositNoted(body("note", 60), body("one", 40), "ann", "outbox ann")
	b.wantTotals(2*(storage.NoteGrowth+100), 2)
	id := b.wantNotes(body("note", 60))[0]
	b.refuse(body("two", storage.NoteGrowth+101), "ann")
	b.settle(id, storage.Settlement{Note: []byte(body("grown", 60+storage.NoteGrowth))})
	if _, err := b.Notes.Settle(t.Context(), id, storage.Settlement{Note: make([]byte, 61+storage.NoteGrowth)}); err == nil {
		t.Error("a note became longer than its reserved space")
	}
	b.wantNotes(body("grown", 60+storage.NoteGrowth))
	b.settle(id, storage.Settlement{})
	b.wantNotes()
	b.wantTotals(2*(storage.NoteGrowth+100), 2) // until the envelope is removed
	b.deposit(body("two", storage.NoteGrowth+100), "ann")
	b.remove(2, "ann", b.list("ann")[0].id, b.list("ann")[1].id)
	b.remove(1, "outbox ann", b.list("outbox ann")[0].id)
	b.wantTotals(0, 0)
}

func testSettle(t *testing.T, open Open) {
	b := open.open(t, nil)
	b.depositNoted("first", "one", "ann", "outbox ann")
	b.depositNoted("second", "two", "outbox ann")
	ids := b.wantNotes("first", "second")
	b.settle(ids[0], storage.Settlement{Note: []byte("longer than before")})
	b.settle(ids[1], storage.Settlement{Note: []byte("2")})
	b.wantNotes("longer than before", "2")
	added := b.settle(ids[1], storage.Settlement{
		Remove: []string{"outbox ann", "bob"},
		Add: []storage.Envelope{
			{Recipients: []string{"ann", "archive ann"}, Body: []byte("two"), Note: []byte("dead letter"), TTL: time.Minute},
			{Recipients: []string{"bob"}, Body: []byte("three")},
		},
	})
	b.wantNotes("longer than before", "dead letter")
	b.wantMail("ann", "one", "two")
	b.wantMail("outbox ann", "one")
	b.wantMail("bob", "three")
	if got := b.list("archive ann"); len(added) != 2 || len(added[0]) != 2 || got[0].id != added[0][1] {
		t.Errorf("Settle returned the ids %v", added)
	}
	b.settle(ids[0], storage.Settlement{Remove: []string{"outbox ann"}})
	b.wantNotes("dead letter")
	b.wantMail("ann", "one", "two")
	b.clock.Advance(time.Minute)
	b.wantNotes()
	b.wantMail("ann", "one")
	b.totals()
}

func testSettleAllOrNothing(t *testing.T, open Open) {
	b := open.open(t, func(o *storage.Options) { o.Caps.RecipientMessages = 1 })
	b.depositNoted("note", "one", "outbox ann", "archive ann")
	b.deposit("full", "ann")
	id, before := b.wantNotes("note")[0], b.totals()
	for _, add := range [][]storage.Envelope{
		{{Recipients: []string{"ann"}, Body: []byte("one")}},
		{{Recipients: []string{"bob"}, Body: []byte("one")}, {Recipients: []string{"ann"}, Body: []byte("one")}},
	} {
		s := storage.Settlement{Note: []byte("new"), Remove: []string{"outbox ann", "archive ann"}, Add: add}
		if ids, err := b.Notes.Settle(t.Context(), id, s); !errors.Is(err, storage.ErrFull) || ids != nil {
			t.Errorf("Settle = %v, %v; want %v", ids, err, storage.ErrFull)
		}
		b.wantNotes("note")
		b.wantMail("outbox ann", "one")
		b.wantMail("archive ann", "one")
		b.wantMail("bob")
		if after := b.totals(); after != before {
			t.Errorf("a refused settlement changed the totals to %+v from %+v", after, before)
		}
	}
}

func testSettleChanged(t *testing.T, open Open) {
	b := open.open(t, nil)
	b.depositNoted("first", "one", "outbox ann")
	id := b.wantNotes("first")[0]
	change := storage.Settlement{From: []byte("first"), Note: []byte("second"), Add: []storage.Envelope{{Recipients: []string{"ann"}, Body: []byte("one")}}}
	b.settle(id, change)
	before := b.totals()
	for _, from := range []string{"first", ""} {
		change.From = []byte(from)
		if ids, err := b.Notes.Settle(t.Context(), id, change); !errors.Is(err, storage.ErrChanged) || ids != nil {
			t.Errorf("Settle of the note %q = %v, %v; want %v", from, ids, err, storage.ErrChanged)
		}
	}
	b.wantNotes("second")
	b.wantMail("ann", "one")
	if after := b.totals(); after != before {
		t.Errorf("a refused settlement changed the totals to %+v from %+v", after, before)
	}
	b.settle(id, storage.Settlement{From: []byte("second"), Remove: []string{"outbox ann"}})
	b.wantNotes()
}

func testSettleWhenFull(t *testing.T, open Open) {
	size := int64(storage.NoteGrowth + 4 + 3)
	b := open.open(t, func(o *storage.Options) {
		o.Caps = storage.Caps{RecipientBytes: size, TotalBytes: 2 * size, RecipientMessages: 1, TotalMessages: 2, Challenges: 1}
		o.Shares.Source = storage.Totals{Bytes: 2 * size, Messages: 2}
		o.Shares.NewOwners = storage.Totals{Bytes: 2 * size, Messages: 2}
	})
	for _, to := range []string{"ann", "bob"} {
		e := storage.Envelope{Recipients: []string{"outbox " + to}, Body: []byte("one"), Note: []byte("note"), Source: storage.Source{Name: "one"}}
		if _, err := b.Mail.Add(t.Context(), e); err != nil {
			t.Fatal(err)
		}
	}
	b.refuse("", "cid")
	ids := b.wantNotes("note", "note")
	b.settle(ids[0], storage.Settlement{Note: []byte(body("longer", storage.NoteGrowth))})
	b.settle(ids[0], storage.Settlement{
		Remove: []string{"outbox ann"},
		Add:    []storage.Envelope{{Recipients: []string{"ann"}, Body: []byte("one"), Note: []byte("dead")}},
	})
	b.wantMail("ann", "one")
	b.wantNotes("note", "dead")
	b.refuse("", "cid")
	b.settle(ids[1], storage.Settlement{Remove: []string{"outbox bob"}})
	b.wantTotals(size, 1)
}

// A sender could otherwise exceed its share with mail that nobody can deliver.
func testSettleKeepsSource(t *testing.T, open Open) {
	b := open.open(t, func(o *storage.Options) { o.Shares.Source = storage.Totals{Bytes: 1 << 20, Messages: 2} })
	one := storage.Source{Name: "203.0.113.7/32"}
	if _, err := b.Mail.Add(t.Context(), storage.Envelope{Recipients: []string{"outbox ann"}, Note: []byte("note"), Source: one}); err != nil {
		t.Fatal(err)
	}
	id := b.wantNotes("note")[0]
	if _, err := b.Notes.Settle(t.Context(), id, storage.Settlement{Note: []byte("new"), Add: []storage.Envelope{{Recipients: []string{"ann", "bob"}}}}); !errors.Is(err, storage.ErrFull) {
		t.Errorf("a settlement above the source's share: %v; want %v", err, storage.ErrFull)
	}
	b.settle(id, storage.Settlement{Remove: []string{"outbox ann"}, Add: []storage.Envelope{{Recipients: []string{"ann", "bob"}}}})
	b.wantFull(b.from(one)("x", "cid"))
	b.totals()
}

func testSettleGone(t *testing.T, open Open) {
	b := open.open(t, nil)
	removed := b.depositNoted("removed", "one", "ann")
	b.depositNoted("settled", "two", "ann")
	b.depositNoted("expired", "three", "ann")
	ids := b.wantNotes("removed", "settled", "expired")
	b.remove(1, "ann", removed...)
	b.settle(ids[1], storage.Settlement{})
	b.clock.Advance(time.Hour)
	for _, id := range append(ids, removed[0], "", "x") {
		s := storage.Settlement{Note: []byte("new"), Remove: []string{"ann"}, Add: []storage.Envelope{{Recipients: []string{"bob"}}}}
		if got, err := b.Notes.Settle(t.Context(), id, s); !errors.Is(err, storage.ErrGone) || got != nil {
			t.Errorf("Settle(%q) = %v, %v; want %v", id, got, err, storage.ErrGone)
		}
	}
	b.wantMail("bob")
	b.totals()
}

func testKnownInAllMailboxes(t *testing.T, open Open) {
	b := open.open(t, func(o *storage.Options) { o.Shares.NewOwners = storage.Totals{Bytes: 10, Messages: 10} })
	b.remove(1, "archive ann", b.deposit("first", "archive ann")...)
	b.remove(1, "bob", b.deposit("first", "bob")...)
	b.clock.Advance(24 * time.Hour)
	for _, name := range []string{"ann", "outbox ann", "archive ann", "bob", "outbox bob"} {
		b.deposit("more than new owners get", name)
	}
	b.refuse("more than new owners get", "outbox cid")
	b.refuse("more than new owners get", "ann outbox")
	b.totals()
}

// testConcurrentSettlements moves each envelope with two calls at the same time. Only one can find it.
func testConcurrentSettlements(t *testing.T, open Open) {
	b := open.open(t, nil)
	const n = 40
	for i := range n {
		b.depositNoted(fmt.Sprint("note ", i), fmt.Sprint("message ", i), "outbox ann")
	}
	var g sync.WaitGroup
	for _, e := range append(b.notes(), b.notes()...) {
		g.Go(func() {
			_, err := b.Notes.Settle(t.Context(), e.ID, storage.Settlement{
				Remove: []string{"outbox ann"},
				Add:    []storage.Envelope{{Recipients: []string{"ann"}, Body: e.Note}},
			})
			if err != nil && !errors.Is(err, storage.ErrGone) {
				t.Errorf("Settle: %v", err)
			}
		})
		g.Go(func() { b.deposit("other mail", "bob") })
	}
	g.Wait()
	seen := map[string]bool{}
	for _, m := range b.list("ann") {
		seen[m.body] = true
	}
	if got := b.list("ann"); len(got) != n || len(seen) != n {
		t.Errorf("%d messages and %d different ones; want %d", len(got), len(seen), n)
	}
	b.wantNotes()
	b.wantMail("outbox ann")
	b.totals()
}

func testNoteFaults(t *testing.T, open Open) {
	for _, kept := range []bool{false, true} {
		b := open.open(t, nil)
		faulty := &FaultyNotes{NoteStore: b.Notes}
		b.Notes = faulty
		b.depositNoted("note", "one", "outbox ann")
		id := b.wantNotes("note")[0]
		s := storage.Settlement{Remove: []string{"outbox ann"}, Add: []storage.Envelope{{Recipients: []string{"ann"}, Body: []byte("one")}}}
		faulty.Fail(1, kept)
		if ids, err := b.Notes.Settle(t.Context(), id, s); !errors.Is(err, ErrFault) || ids != nil {
			t.Fatalf("Settle = %v, %v; want %v", ids, err, ErrFault)
		}
		if _, err := b.Notes.Settle(t.Context(), id, s); errors.Is(err, storage.ErrGone) != kept {
			t.Errorf("a repeated Settle: %v; the first one happened: %v", err, kept)
		}
		b.wantMail("ann", "one")
		b.wantMail("outbox ann")
	}
}

func testNotesStopped(t *testing.T, open Open) {
	b := open.open(t, nil)
	b.depositNoted("note", "one", "ann")
	id := b.wantNotes("note")[0]
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	calls := func(ctx context.Context, want error) {
		t.Helper()
		_, errAdd := b.Mail.AddAll(ctx, []storage.Envelope{{Recipients: []string{"ann"}}})
		_, errSettle := b.Notes.Settle(ctx, id, storage.Settlement{})
		var errNotes error
		for _, errNotes = range b.Notes.Notes(ctx, "") {
		}
		for call, err := range map[string]error{"AddAll": errAdd, "Settle": errSettle, "Notes": errNotes} {
			if !errors.Is(err, want) {
				t.Errorf("%s: %v; want %v", call, err, want)
			}
		}
	}
	calls(cancelled, context.Canceled)
	b.wantNotes("note")
	b.wantMail("ann", "one")
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	calls(t.Context(), storage.ErrClosed)
	if _, err := b.Notes.Noted(t.Context(), id); !errors.Is(err, storage.ErrClosed) {
		t.Errorf("Noted of a closed engine: %v; want %v", err, storage.ErrClosed)
	}
}

// FaultyNotes is a NoteStore with writes that can fail.
type FaultyNotes struct {
	NoteStore
	Faults
}

// Settle changes the envelope, or fails as Fail says.
func (f *FaultyNotes) Settle(ctx context.Context, id string, s storage.Settlement) (ids [][]string, err error) {
	err = f.write(func() (err error) {
		ids, err = f.NoteStore.Settle(ctx, id, s)
		return err
	})
	if err != nil {
		return nil, err
	}
	return ids, nil
}
