package layered

import (
	"slices"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/overlay"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// Tree is a bucket with its changes in the overlay. The zero value does not exist.
type Tree struct {
	tx   *Tx           // nil if the bucket does not exist
	file boltfile.Tree // does not exist if only the overlay has the bucket
	path overlay.Path  // set only if tx has an overlay
}

// Exists reports whether there is such a bucket. If not, the other methods panic.
func (t Tree) Exists() bool { return t.tx != nil }

// Tx returns the transaction of t.
func (t Tree) Tx() *Tx { return t.tx }

// Name returns the key of t in the bucket that contains it.
func (t Tree) Name() []byte { return t.file.Name }

// Checking returns t with boltfile.Tree.CanHave.
func (t Tree) Checking(canHave func(name, key []byte) bool) Tree {
	t.file.CanHave = canHave
	return t
}

// Root returns the first page of t in the last commit, or 0 if it has none.
func (t Tree) Root() pages.ID {
	if !t.file.Exists() {
		return 0
	}
	return pages.ID(t.file.Root())
}

// Fill sets how full bbolt leaves a page that it splits. It has no effect unless the transaction writes to the file.
func (t Tree) Fill(part float64) {
	if t.file.Exists() {
		t.file.FillPercent = part
	}
}

func (t Tree) changes() *overlay.Layer { return t.tx.top().At(t.path) }

// Sequence returns the sequence of the bucket.
func (t Tree) Sequence() uint64 {
	if n, ok := t.changes().Sequence(); ok || !t.file.Exists() {
		return n
	}
	return t.file.Sequence()
}

// Get returns the value of a key, or nil.
func (t Tree) Get(key []byte) []byte {
	if item := t.changes().Find(key); item != nil {
		return item.Value
	}
	if !t.file.Exists() {
		return nil
	}
	return t.file.Get(key)
}

// Bucket returns a bucket in t, without CanHave. It may not exist.
func (t Tree) Bucket(key []byte) Tree {
	return t.inner(key, func() boltfile.Tree { return t.file.Bucket(key) })
}

// inner is Bucket. It calls open if the file may have the bucket.
func (t Tree) inner(key []byte, open func() boltfile.Tree) (inner Tree) {
	item := t.changes().Find(key)
	isChanged := item != nil && item.Inner != nil
	mayBeInFile := item == nil || isChanged && !item.Inner.IsNew()
	if mayBeInFile && t.file.Exists() {
		inner.file = open()
	}
	inner.file.Name = key
	if !isChanged && !inner.file.Exists() {
		return inner
	}
	inner.tx = t.tx
	if t.tx.Collects() || t.tx.top() != nil {
		inner.path = append(slices.Clip(t.path), key)
	}
	return inner
}

// ForEach calls fn for each key in order, until that returns an error.
func (t Tree) ForEach(fn func(k, v []byte) error) error {
	c := t.Cursor()
	for k, v := c.First(); k != nil; k, v = c.Next() {
		if err := fn(k, v); err != nil {
			return err
		}
	}
	return nil
}
