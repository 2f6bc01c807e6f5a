package parcel

import (
	"fmt"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/openpayload"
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
