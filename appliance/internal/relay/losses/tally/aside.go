package tally

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

// On a full disk the records wait in memory. Close sets them aside in the space that an engine reserves for removals, and
// the next run takes them back. They are few, and never pile up, so that removals keep most of that space.
const (
	maxAsideBytes = 192 << 10
	recordsPerRow = 8 // a full disk may lack a run of pages for a long row
)

func (t *Tally[T]) asidePrefix() string { return table.Local + "unsaved/" + t.memo.Prefix }

// Close saves the records, also on a full disk. If they are too many for that, those of the lowest ranks have no room.
func (t *Tally[T]) Close(ctx context.Context) error {
	t.restore(ctx)
	if err := t.Save(ctx); !isFull(err) {
		return err
	}
	t.saving.Lock()
	defer t.saving.Unlock()
	all := t.take()
	n, size := 0, 0
	for ; n < len(all) && size < maxAsideBytes; n++ {
		text, err := json.Marshal(all[n])
		if err != nil {
			return err
		}
		size += len(text)
	}
	if t.rest != nil {
		for _, r := range all[n:] {
			t.Add(t.rest(r.Value))
		}
	}
	return t.memo.table().Free(ctx, setAside(t.asidePrefix(), append(all[:n], t.take()...)))
}

func setAside[T comparable](prefix string, all []Record[T]) func(*table.Tx) error {
	return func(tx *table.Tx) error {
		for some := range slices.Chunk(all, recordsPerRow) {
			tx.Put(prefix+rand.Text(), some)
		}
		return nil
	}
}

// restore takes back what was set aside, unless it has done so. After an error the next call tries again.
func (t *Tally[T]) restore(ctx context.Context) {
	if t.memo.Rows == nil || t.restored.Load() {
		return
	}
	err := t.Absorb(ctx, t.asidePrefix(), func(row storage.Row, _ func(string) T) (all []Record[T]) {
		if json.Unmarshal(row.Value, &all) != nil {
			return nil
		}
		return slices.DeleteFunc(all, func(r Record[T]) bool { return r.Rank >= ranks })
	})
	t.restored.Store(err == nil)
}
