package readers

import (
	"context"
	"fmt"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
)

const ann did.ID = "did:peer:ann"

// countedRows counts the changes, and takes only those that a full disk takes.
type countedRows struct {
	storage.Rows
	changes int
}

func (r *countedRows) Change(ctx context.Context, c storage.RowChange) error {
	if r.changes++; !c.Frees {
		return storage.ErrDiskFull
	}
	return r.Rows.Change(ctx, c)
}

func newBook(t *testing.T) (Book, *countedRows) {
	s, err := bolt.OpenMemory(bolt.Options{Options: storagetest.Options(clock.System{})})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	rows := &countedRows{Rows: s.Rows()}
	return Book{Rows: rows, Lists: func(owner did.ID) bool { return owner == ann }}, rows
}

func TestTheLastFetchCountsAndOnlyAChangeIsWritten(t *testing.T) {
	b, rows := newBook(t)
	for i, takes := range []bool{false, true, true, false, false, true} {
		if err := b.Note(t.Context(), ann, takes); err != nil || b.TakesRawParts(t.Context(), ann) != takes {
			t.Errorf("after fetch %d (%v), the reader does not count as %t", i, err, takes)
		}
	}
	if rows.changes != 3 {
		t.Errorf("got %d changes, want 3", rows.changes)
	}
}

func TestStrangersPushOutOnlyEachOther(t *testing.T) {
	b, _ := newBook(t)
	stranger := func(i int) did.ID { return did.ID(fmt.Sprint("did:peer:", i)) }
	b.Note(t.Context(), ann, true)
	for i := range rowOwners + 1 {
		b.Note(t.Context(), stranger(i), true)
	}
	for owner, want := range map[did.ID]bool{ann: true, stranger(0): false, stranger(1): true, stranger(rowOwners): true} {
		if got := b.TakesRawParts(t.Context(), owner); got != want {
			t.Errorf("%s counts as %t, want %t", owner, got, want)
		}
	}
}
