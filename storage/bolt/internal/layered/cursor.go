package layered

import (
	"bytes"
	"slices"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/overlay"
)

// Cursor moves through the keys of a tree in one direction. The value of a bucket is nil.
type Cursor struct {
	tree  Tree
	file  *boltfile.Cursor // nil if only the overlay has the bucket
	items []*overlay.Item  // the changes that are still ahead
	k, v  []byte           // the next key of the file; nil at its end
	taken bool             // the cursor is at k, or at a change of it
}

// Cursor returns a cursor that is at no key yet. After a change of the tree, it must begin again.
func (t Tree) Cursor() *Cursor {
	c := &Cursor{tree: t}
	if t.file.Exists() {
		c.file = t.file.Cursor()
	}
	return c
}

// First moves to the first key.
func (c *Cursor) First() (k, v []byte) { return c.Seek(nil) }

// Seek moves to the first key that is not before key.
func (c *Cursor) Seek(key []byte) (k, v []byte) {
	changes := c.tree.changes()
	i, _ := changes.Search(key)
	c.items, c.taken = changes.Items()[i:], false
	if c.file != nil {
		c.k, c.v = c.file.Seek(key)
	}
	return c.Next()
}

// Next moves to the next key, after First or Seek.
func (c *Cursor) Next() (k, v []byte) { return c.step(1, (*boltfile.Cursor).Next) }

// Last moves to the last key. A transaction that writes to the file must not have deleted keys of the tree.
func (c *Cursor) Last() (k, v []byte) {
	c.items, c.taken = slices.Clone(c.tree.changes().Items()), false
	slices.Reverse(c.items)
	if c.file != nil {
		c.k, c.v = c.file.Last()
	}
	return c.Prev()
}

// Prev moves to the key before, after Last.
func (c *Cursor) Prev() (k, v []byte) { return c.step(-1, (*boltfile.Cursor).Prev) }

// step moves to the nearer of the file's next key and the next change.
func (c *Cursor) step(direction int, inFile func(*boltfile.Cursor) (k, v []byte)) (k, v []byte) {
	for {
		if c.taken {
			c.k, c.v = inFile(c.file)
		}
		isFileNearer := len(c.items) == 0 || c.k != nil && bytes.Compare(c.k, c.items[0].Key)*direction < 0
		if isFileNearer {
			c.taken = c.k != nil
			return c.k, c.v
		}
		item := c.items[0]
		c.items, c.taken = c.items[1:], bytes.Equal(c.k, item.Key)
		if !item.IsRemoved() {
			return item.Key, item.Value
		}
	}
}
