package parcel

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/storage"
)

func TestTheLastChangesToTheOutboxAreKnown(t *testing.T) {
	w := newWorld(t)
	var last storage.NoteChanges
	want := func(complete bool, replaced, removed []string) {
		t.Helper()
		var err error
		last, err = w.NoteChanges(t.Context(), last.Version)
		if last.Complete != complete || !slices.Equal(last.Replaced, replaced) || !slices.Equal(last.Removed, removed) || err != nil {
			t.Fatalf("NoteChanges = %+v, %v; want complete %t, replaced %q, removed %q", last, err, complete, replaced, removed)
		}
	}
	want(false, nil, nil)
	note, ids := []byte("note"), []string{sortable(1), sortable(2)}
	for i := range ids {
		a := chunk(fmt.Sprint("set", i), 0, 1)
		a.Route.Note = note
		w.send(a, 10)
	}
	w.want(openpayload.Cache, "set0-0", "set1-0")
	want(true, nil, nil)

	w.must(w.Advance(t.Context(), ids[0], Progress{From: note, Note: note}))
	w.must(w.Advance(t.Context(), ids[1], Progress{From: note}))
	want(true, ids[:1], ids[1:])

	for range changesPerLog + 1 {
		w.must(w.Advance(t.Context(), ids[0], Progress{From: note, Note: note}))
	}
	want(false, nil, nil)
	want(true, nil, nil)

	w.must(w.Advance(t.Context(), ids[0], Progress{From: note, Note: note, DeadLetter: []byte("second")}))
	want(false, nil, nil)
	w.must(w.Advance(t.Context(), ids[0], Progress{From: note}))
	want(true, ids[:1], nil)
}

func TestADamagedListOfChangesKeepsNoParcelInTheOutbox(t *testing.T) {
	for name, damage := range map[string]func(w *world, key string){
		"it cannot be decoded": func(w *world, key string) {
			w.must(w.rows.Change(t.Context(), storage.RowChange{Set: []storage.Row{{Key: key, Value: []byte("{")}}}))
		},
		"its checksum is wrong": func(w *world, key string) { w.rows.Rows = &damagedRow{Rows: w.rows.Rows, key: key} },
	} {
		t.Run(name, func(t *testing.T) {
			w, a := newWorld(t), chunk("set", 0, 1)
			a.Route.Note = []byte("note")
			w.send(a, 10)
			w.want(openpayload.Cache, "set-0")
			w.must(w.Advance(t.Context(), sortable(1), Progress{From: a.Route.Note, Note: a.Route.Note}))
			before, err := w.NoteChanges(t.Context(), "")
			w.must(err)

			damage(w, changeRows+sortable(1))
			w.must(w.Advance(t.Context(), sortable(1), Progress{From: a.Route.Note}))
			if _, err := w.Noted(t.Context(), sortable(1)); !errors.Is(err, storage.ErrGone) {
				t.Errorf("Noted = %v, want %v", err, storage.ErrGone)
			}
			c, err := w.NoteChanges(t.Context(), before.Version)
			next, errNext := w.NoteChanges(t.Context(), c.Version)
			if c.Complete || !next.Complete || err != nil || errNext != nil {
				t.Errorf("the changes are %+v, %v and then %+v, %v; want only the second complete", c, err, next, errNext)
			}
		})
	}
}

// damagedRow has a row that can be neither read nor compared, as in a file.
type damagedRow struct {
	storage.Rows
	key string
}

func (d *damagedRow) Get(ctx context.Context, key string) ([]byte, error) {
	if key == d.key {
		return nil, storage.ErrDamaged
	}
	return d.Rows.Get(ctx, key)
}

func (d *damagedRow) Change(ctx context.Context, c storage.RowChange) error {
	if slices.ContainsFunc(c.Expect, func(r storage.Row) bool { return r.Key == d.key }) {
		return storage.ErrDamaged
	}
	return d.Rows.Change(ctx, c)
}
