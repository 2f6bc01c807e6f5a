package format

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/internal/ids"
)

// TreeOf returns a bucket at the top of the file.
func TreeOf(tx *layered.Tx, name []byte) layered.Tree { return tx.Bucket(name).Checking(canHave) }

// canHave reports whether a key has the length of those in a bucket. No branch says what is in the root of a tree, so
// the mail would seem to be gone if a page of another tree were there.
func canHave(bucket, key []byte) bool {
	const sequence, id = 8, len(ids.Delivery{})
	n := len(key)
	switch {
	case bytes.Equal(bucket, MailIndexBucket):
		return n == len(Owner{})+sequence
	case bytes.Equal(bucket, LogBucket):
		return n == sequence || n == sequence+1 || n == 1+8+sequence
	case bytes.Equal(bucket, HookLogBucket):
		return n == id || n == id+1 || n == 1+len(Owner{}) || n == 1+8+id
	}
	return true
}

// AppendFill packs the pages of a bucket in which most keys are added at the end.
const AppendFill = 0.95

// NotesOf returns the bucket of the notes.
func NotesOf(tx *layered.Tx) layered.Tree { return TreeOf(tx, OptionalBucket).Bucket(NoteBucket) }

// PoliciesOf returns the bucket of the policies.
func PoliciesOf(tx *layered.Tx) layered.Tree { return TreeOf(tx, OptionalBucket).Bucket(PolicyBucket) }

// RowsOf returns the bucket of the rows.
func RowsOf(tx *layered.Tx) layered.Tree { return TreeOf(tx, OptionalBucket).Bucket(RowBucket) }

// PackLogs sets AppendFill for the two logs, in a transaction that writes to the file.
func PackLogs(tx *layered.Tx) {
	tx.Bucket(LogBucket).Fill(AppendFill)
	tx.Bucket(HookLogBucket).Fill(AppendFill)
}

// Path is the name of a bucket, with the names of the buckets that contain it.
type Path [][]byte

// Last returns the name of the bucket itself.
func (p Path) Last() []byte { return p[len(p)-1] }

// Overlaps reports whether one of the buckets is the other, or is in it.
func (p Path) Overlaps(other Path) bool {
	n := min(len(p), len(other))
	return slices.EqualFunc(p[:n], other[:n], bytes.Equal)
}

// Find returns the bucket. The buckets that contain it must exist.
func (p Path) Find(tx *layered.Tx) layered.Tree {
	b := tx.Bucket(p[0])
	for _, name := range p[1:] {
		b = b.Bucket(name)
	}
	return b
}

// Create creates the bucket and those that contain it, unless they exist.
func (p Path) Create(tx *layered.Tx) (err error) {
	b := tx.Top()
	for _, name := range p {
		if b, err = b.CreateBucketIfNotExists(name); err != nil {
			return err
		}
	}
	return nil
}

// ErrNoBucket means that the file lacks a bucket.
var ErrNoBucket = fmt.Errorf("a bucket is missing: %w", storage.ErrDamaged)

// Read finds the bucket without bbolt. It returns ErrNoBucket if the pages on the way are whole and lack it.
func (p Path) Read(f *pages.File, in pages.Tree) (pages.Tree, error) {
	for _, name := range p {
		e, _, _, err := f.Find(in, name)
		if err != nil {
			return pages.Tree{}, err
		}
		if e.Bucket == nil {
			return pages.Tree{}, fmt.Errorf("%q: %w", name, ErrNoBucket)
		}
		in = *e.Bucket
	}
	return in, nil
}
