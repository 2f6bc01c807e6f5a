package boltfile

import (
	"bytes"
	"fmt"
	"unsafe"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

type bucket = bbolt.Bucket

// Tree is a bucket in a file that the disk may have damaged since it was verified. The methods that Tree defines check
// the pages on the way to a key first, and panic if they are damaged, as bbolt does on other damage. They must be called
// within View or Update.
type Tree struct {
	*bucket
	Name []byte

	// CanHave, unless it is nil, reports whether a key can be in the bucket with this name. It finds the pages of
	// other buckets.
	CanHave func(name, key []byte) bool
}

// TreeOf returns a bucket at the top of the file.
func TreeOf(tx *bbolt.Tx, name []byte) Tree { return Wrap(tx.Cursor().Bucket()).Bucket(name) }

// Wrap returns a bucket as a Tree without a name.
func Wrap(b *bbolt.Bucket) Tree { return Tree{bucket: b} }

// Exists reports whether the file has the bucket. If not, the other methods panic.
func (t Tree) Exists() bool { return t.bucket != nil }

// leafOf returns the place of a key. It panics if a page on the way is damaged.
func (t Tree) leafOf(key []byte) pages.Leaf {
	root := pages.ID(t.Root())
	if root == 0 { // the bucket is so small that it is inside a page
		return pages.Leaf{}
	}
	l, err := pages.LeafOf(mapped(t.Tx()), root, key)
	if err == nil && l.Last != nil && t.CanHave != nil && !t.CanHave(t.Name, l.Last) {
		err = fmt.Errorf("a page of %s has the keys of another bucket: %w", t.Name, storage.ErrDamaged)
	}
	if err != nil {
		panic(err)
	}
	return l
}

// mapped returns the file as bbolt has mapped it into memory.
func mapped(tx *bbolt.Tx) []byte {
	start := tx.DB().Info().Data
	return unsafe.Slice(*(**byte)(unsafe.Pointer(&start)), tx.Size())
}

// Get returns the value of a key, or nil.
func (t Tree) Get(key []byte) []byte {
	t.leafOf(key)
	return t.bucket.Get(key)
}

// Has reports what a key has.
func (t Tree) Has(key []byte) (value, bucket bool) {
	if t.Get(key) != nil {
		return true, false
	}
	return false, t.bucket.Bucket(key) != nil
}

// Bucket returns a bucket in t, without CanHave. It may not exist.
func (t Tree) Bucket(key []byte) Tree {
	t.leafOf(key)
	return Tree{bucket: t.bucket.Bucket(key), Name: key}
}

// ForEach calls fn for each key in order, until that returns an error.
func (t Tree) ForEach(fn func(k, v []byte) error) error {
	c := t.Cursor()
	for k, v := c.Seek(nil); k != nil; k, v = c.Next() {
		if err := fn(k, v); err != nil {
			return err
		}
	}
	return nil
}

// Put sets the value of a key.
func (t Tree) Put(key, value []byte) error {
	t.CheckChange(key)
	return t.bucket.Put(key, value)
}

// Delete removes a key.
func (t Tree) Delete(key []byte) error {
	t.CheckChange(key)
	return t.bucket.Delete(key)
}

// CreateBucket creates a bucket in t.
func (t Tree) CreateBucket(key []byte) (*bbolt.Bucket, error) {
	t.CheckChange(key)
	return t.bucket.CreateBucket(key)
}

// DeleteBucket frees all pages of a bucket, which the caller has read before.
func (t Tree) DeleteBucket(key []byte) error {
	t.CheckChange(key)
	return t.bucket.DeleteBucket(key)
}

// CheckChange panics if a page is damaged that bbolt may need to put or delete a key.
func (t Tree) CheckChange(key []byte) {
	t.leafOf(key)
	if root := pages.ID(t.Root()); root != 0 {
		if err := pages.CheckNeighbours(mapped(t.Tx()), root, key); err != nil {
			panic(err)
		}
	}
}

// Cursor moves through the keys of a tree. It panics where a damaged page would make it miss keys, or come back to
// where it was.
type Cursor struct {
	cursor *bbolt.Cursor
	tree   Tree
	key    []byte // where the cursor is
	leaf   pages.Leaf
}

// Cursor returns a cursor that is at no key yet.
func (t Tree) Cursor() *Cursor { return &Cursor{cursor: t.bucket.Cursor(), tree: t} }

// Seek moves to the first key that is not before key.
func (c *Cursor) Seek(key []byte) (k, v []byte) {
	c.leaf = c.tree.leafOf(key)
	c.checkNext(bytes.Compare(key, c.leaf.Last) > 0)
	k, v = c.cursor.Seek(key)
	if k != nil && bytes.Compare(k, key) < 0 {
		panic(errOrder)
	}
	c.arrive(k)
	return k, v
}

// First moves to the first key.
func (c *Cursor) First() (k, v []byte) { return c.Seek(nil) }

// Last moves to the last key. The transaction must not have deleted keys of the tree.
func (c *Cursor) Last() (k, v []byte) {
	c.checkBefore(nil)
	k, v = c.cursor.Last()
	if k != nil {
		c.seekExactly(k)
	}
	return k, v
}

// Prev moves to the key before, like Last. The cursor must be at a key.
func (c *Cursor) Prev() (k, v []byte) {
	c.checkBefore(c.key)
	k, v = c.cursor.Prev()
	switch {
	case k == nil:
	case bytes.Compare(k, c.key) >= 0:
		panic(errOrder)
	default:
		c.seekExactly(k)
	}
	return k, v
}

// checkBefore panics if bbolt could not reach the leaf before the leaf of key, or the last leaf if key is nil.
func (c *Cursor) checkBefore(key []byte) {
	if root := pages.ID(c.tree.Root()); root != 0 {
		if err := pages.CheckBefore(mapped(c.tree.Tx()), root, key); err != nil {
			panic(err)
		}
	}
}

// seekExactly panics unless a search finds key. The pages that lead bbolt's cursor there are then those that were checked.
func (c *Cursor) seekExactly(key []byte) {
	if k, _ := c.Seek(key); !bytes.Equal(k, key) {
		panic(errOrder)
	}
}

// Next moves to the next key.
func (c *Cursor) Next() (k, v []byte) {
	c.checkNext(bytes.Compare(c.key, c.leaf.Last) >= 0)
	k, v = c.cursor.Next()
	if k != nil && bytes.Compare(k, c.key) <= 0 {
		panic(errOrder)
	}
	c.arrive(k)
	return k, v
}

// checkNext panics if bbolt may need the next leaf, and would search for it for ever. A transaction that writes may
// have removed the last keys of the leaf.
func (c *Cursor) checkNext(atEnd bool) {
	if c.leaf.Next != nil && (atEnd || c.tree.Writable()) {
		panic(c.leaf.Next)
	}
}

// arrive finds the leaf of k.
func (c *Cursor) arrive(k []byte) {
	c.key = k
	for k != nil && c.leaf.Behind != nil && bytes.Compare(k, c.leaf.Behind) >= 0 {
		next := c.tree.leafOf(c.leaf.Behind)
		if next.Behind != nil && bytes.Compare(next.Behind, c.leaf.Behind) <= 0 {
			panic(errOrder)
		}
		c.leaf = next
	}
}

var errOrder = fmt.Errorf("the keys are not in order: %w", storage.ErrDamaged)
