package storagetest

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// TransferStore is what an engine has for copying mail from one store to another.
type TransferStore interface {
	Origin(ctx context.Context) (storage.Origin, error)
	Envelopes(ctx context.Context) iter.Seq2[storage.KeptEnvelope, error]
	Copy(ctx context.Context, from storage.Origin, envelopes []storage.ReadEnvelope) error
	Copied(ctx context.Context, from storage.Origin) iter.Seq2[storage.CopiedEnvelope, error]
	Update(ctx context.Context, from storage.Origin, envelopes []storage.KeptEnvelope) error
	BeginRemoval(ctx context.Context, from storage.Origin) error
	EndRemoval(ctx context.Context, from storage.Origin) error
}

// RunTransfers tests the copying of mail from another store.
func RunTransfers(t *testing.T, open Open) {
	t.Run("copied mail is like other mail", func(t *testing.T) { testCopiedMail(t, open) })
	t.Run("copied mail follows the other store until its removal begins", func(t *testing.T) { testUpdates(t, open) })
	t.Run("copied mail expires", func(t *testing.T) { testCopiedMailExpires(t, open) })
}

// origin is another store.
var origin = storage.Origin{1}

// elsewhere returns an envelope of another store.
func elsewhere(position uint64, body string, recipients ...string) storage.ReadEnvelope {
	e := storage.ReadEnvelope{Content: []byte(body),
		Position: position, Received: start.Add(-time.Hour), Left: 30 * time.Minute, Size: int64(len(body))}
	for _, r := range recipients {
		e.Copies = append(e.Copies, storage.KeptCopy{ID: fmt.Sprintf("%d-%.8s", position, storage.NameOf(r)), Owner: storage.NameOf(r), Recipient: r})
	}
	return e
}

func (b *fixture) copy(envelopes ...storage.ReadEnvelope) {
	b.Helper()
	if err := b.Transfer.Copy(b.Context(), origin, envelopes); err != nil {
		b.Fatal(err)
	}
}

// copied returns how many copies are left, by the position of their envelopes.
func (b *fixture) copied() map[uint64]int {
	b.Helper()
	left, last := map[uint64]int{}, uint64(0)
	for e, err := range b.Transfer.Copied(b.Context(), origin) {
		if err != nil || e.Position <= last {
			b.Fatalf("position %d follows %d, %v", e.Position, last, err)
		}
		left[e.Position], last = e.Copies, e.Position
	}
	return left
}

func testCopiedMail(t *testing.T, open Open) {
	b := open.open(t, func(o *storage.Options) { o.Shares.NewOwners = storage.Totals{Bytes: 100, Messages: 1} })
	large := strings.Repeat("large ", 20_000)
	b.copy(elsewhere(7, "first", "ann", "bob"), elsewhere(1<<50, large, "ann"))
	b.copy(elsewhere(7, "first", "ann", "bob"))
	b.wantMail("ann", "first", large)
	b.wantMail("bob", "first")
	b.wantTotals(int64(10+len(large)), 3)
	if m := b.list("ann")[0]; !m.received.Equal(start.Add(-time.Hour)) {
		t.Errorf("a copied message arrived at %v; want %v", m.received, start.Add(-time.Hour))
	}
	b.deposit("the share of new owners is free", "ann")

	b.remove(1, "bob", b.list("bob")[0].id)
	b.copy(elsewhere(7, "first", "ann", "bob"))
	b.wantMail("bob")
	if left := b.copied(); len(left) != 2 || left[7] != 1 || left[1<<50] != 1 {
		t.Errorf("the copies are %v", left)
	}
}

func testUpdates(t *testing.T, open Open) {
	b := open.open(t, nil)
	shared, noted := elsewhere(1, "shared", "ann", "bob"), elsewhere(2, "noted", "outbox ann")
	noted.Note, noted.NoteRoom = []byte("old"), 100
	b.copy(shared, noted)
	update := func(envelopes ...storage.KeptEnvelope) {
		t.Helper()
		if err := b.Transfer.Update(t.Context(), origin, envelopes); err != nil {
			t.Fatal(err)
		}
	}
	noted.Note = []byte("new")
	shared.Copies = shared.Copies[1:]
	update(shared.KeptEnvelope, noted.KeptEnvelope)
	b.wantMail("ann")
	b.wantMail("bob", "shared")
	for e, err := range b.Notes.Notes(t.Context(), "") {
		if string(e.Note) != "new" || err != nil {
			t.Errorf("the note is %q, %v; want new", e.Note, err)
		}
	}
	if err := b.Transfer.BeginRemoval(t.Context(), origin); err != nil {
		t.Fatal(err)
	}
	update(storage.KeptEnvelope{Position: 1}, storage.KeptEnvelope{Position: 2})
	b.wantMail("bob", "shared")
	b.wantMail("outbox ann", "noted")
	if err := b.Transfer.EndRemoval(t.Context(), origin); err != nil || len(b.copied()) != 0 {
		t.Errorf("after EndRemoval, %v, the store knows the copies %v", err, b.copied())
	}
	b.totals()
}

func testCopiedMailExpires(t *testing.T, open Open) {
	b := open.open(t, nil)
	b.copy(elsewhere(1, "mail", "ann"))
	var left []time.Duration
	for e, err := range b.Transfer.Envelopes(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		left = append(left, e.Left)
	}
	if !slices.Equal(left, []time.Duration{30 * time.Minute}) {
		t.Errorf("the mail expires after %v; want half an hour", left)
	}
	b.clock.Advance(30 * time.Minute)
	b.wantMail("ann")
	if copied := b.copied(); copied[1] != 0 {
		t.Errorf("the copies are %v", copied)
	}
}
