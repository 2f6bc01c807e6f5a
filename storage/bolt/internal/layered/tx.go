// Package layered reads and changes a bbolt file through an overlay: the changes that are in a log, and not yet in a commit.
// A Tx holds both, and gives out nothing of bbolt, so no code can read past the overlay.
//
// The methods of Tx and Tree panic on a damaged page, as those of boltfile.Tree do. The package knows neither the log nor
// what the keys mean.
package layered

import (
	"errors"
	"fmt"
	"os"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/overlay"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// Overlay is the changes since one commit. Readers can share it, because what they use of it never changes.
type Overlay struct {
	commit  int
	records int
	top     *overlay.Layer

	// Used by the writer only.
	copies     *pages.Copies // the pages that a commit of the changes will read; shared with the earlier overlays
	addedBytes int64
}

// NewOverlay returns changes that were read from a log, for the file after a commit.
func NewOverlay(commit int, top *overlay.Layer) *Overlay {
	return &Overlay{commit: commit, top: top, copies: &pages.Copies{}}
}

// Records returns how many transactions have made o, which may be nil.
func (o *Overlay) Records() int {
	if o == nil {
		return 0
	}
	return o.records
}

// Tx is a transaction. It only reads, or collects changes in a new overlay, or writes to the file.
type Tx struct {
	// WillChange, unless it is nil, is called before a key of any bucket is put or deleted. The top has no name.
	WillChange func(bucket, key []byte)

	bolt  *bbolt.Tx
	over  Overlay        // its top is nil if the transaction reads only the file
	batch *overlay.Batch // nil unless it collects

	wrote       bool // a method that changes something was called
	needsCommit bool
	onDurable   []func()
}

// View calls fn in a transaction that only reads, for a file that nobody writes meanwhile. It leaves out o, which may be
// nil, if a later commit has its changes.
func View(db *bbolt.DB, o *Overlay, fn func(*Tx) error) error {
	return boltfile.View(db, func(from *bbolt.Tx) error { return fn(reading(from, o)) })
}

func reading(from *bbolt.Tx, o *Overlay) *Tx {
	tx := &Tx{bolt: from}
	if o != nil && o.commit == from.ID() {
		tx.over = Overlay{records: o.records, top: o.top}
	}
	return tx
}

// Update calls fn in a transaction that writes to a file without an overlay, and commits it.
func Update(db *bbolt.DB, fn func(*Tx) error) error {
	tx := &Tx{}
	err := boltfile.Update(db, func(to *bbolt.Tx) error {
		tx.bolt = to
		return fn(tx)
	})
	if err == nil {
		tx.endDurable()
	}
	return err
}

var errBypassed = errors.New("a commit has left out the changes in the log")

// Begin begins a transaction that collects its changes on top of o, which may be nil. The caller ends it with Rollback,
// also after Logged or Durable.Commit. Only one such transaction may be open.
func Begin(db *bbolt.DB, o *Overlay) (*Tx, error) {
	from, err := db.Begin(false)
	if err != nil {
		return nil, err
	}
	if o == nil {
		o = NewOverlay(from.ID(), nil)
	}
	if o.commit != from.ID() {
		return nil, errors.Join(errBypassed, from.Rollback())
	}
	tx := &Tx{bolt: from, over: *o, batch: overlay.Begin(o.top)}
	tx.over.records++
	return tx, nil
}

// top returns the changes that the file lacks.
func (tx *Tx) top() *overlay.Layer {
	if tx.Collects() {
		return tx.batch.Top()
	}
	return tx.over.top
}

// ID returns the number of the commit that tx reads, or of the one that it will be if it writes to the file.
func (tx *Tx) ID() int { return tx.bolt.ID() }

// Version grows with each record and each commit. A transaction sees the changes of all that have no higher one.
func (tx *Tx) Version() int64 { return int64(tx.ID())<<16 + int64(tx.over.records) }

// Size returns how many bytes of the file are in use.
func (tx *Tx) Size() int64 { return tx.bolt.Size() }

// Collects reports whether the changes of tx go to an overlay.
func (tx *Tx) Collects() bool { return tx.batch != nil }

// Changed reports whether tx has changes of its own. bbolt makes a node of each page that a transaction writes to, and of
// no other.
func (tx *Tx) Changed() bool {
	if tx.Collects() {
		return len(tx.batch.Record()) > 0
	}
	stats := tx.bolt.Stats()
	return tx.wrote && stats.GetNodeCount() > 0
}

// OnDurable calls fn when the changes of tx are on the disk, and readers can see them.
func (tx *Tx) OnDurable(fn func()) { tx.onDurable = append(tx.onDurable, fn) }

// NeedCommit keeps the changes of tx out of the log.
func (tx *Tx) NeedCommit() { tx.needsCommit = true }

// Record returns the changes of tx for the log, or nil if they need a commit.
func (tx *Tx) Record() []byte {
	if !tx.Collects() || tx.needsCommit {
		return nil
	}
	return tx.batch.Record()
}

// Logged passes the new overlay to publish. The caller has synced the record.
func (tx *Tx) Logged(publish func(*Overlay)) {
	o := tx.over
	o.top = tx.top()
	publish(&o)
	tx.endDurable()
}

func (tx *Tx) endDurable() {
	for _, fn := range tx.onDurable {
		fn()
	}
}

// MaxPages returns how many free pages a commit of the overlay needs at most. bbolt splits a page when it is half full,
// and leaves a page nearly empty only before a value that fills the next to that mark. So two pages in a row have at
// least half a page of what was there and what is added.
func (tx *Tx) MaxPages() int64 {
	return 4 * (int64(tx.over.copies.Len()) + (tx.over.addedBytes+pages.Size-1)/pages.Size)
}

// ToFile makes a transaction that collects one that writes to the file, beginning with all changes in its overlay. Its
// trees become invalid. Before that, it repairs the pages in f that these changes need, and returns how many were damaged.
func (tx *Tx) ToFile(f *os.File) (repaired int, err error) {
	if repaired, err = tx.over.copies.PutBack(f); err != nil {
		return repaired, err
	}
	db, changes := tx.bolt.DB(), tx.top()
	if err := tx.bolt.Rollback(); err != nil { // bbolt cannot map a larger file while it is open
		return repaired, err
	}
	to, err := db.Begin(true)
	if err != nil {
		return repaired, err
	}
	tx.bolt, tx.batch, tx.over.top, tx.over.records = to, nil, nil, 0
	if err := apply(to.Cursor().Bucket(), changes); err != nil { // each change was possible when it was made
		return repaired, fmt.Errorf("%w: %v", guard.ErrPage, err)
	}
	return repaired, nil
}

// apply makes changes in a bucket. Their pages were checked when they were copied. It does without the changes of a
// record that was lost.
func apply(b *bbolt.Bucket, changes *overlay.Layer) error {
	if n, ok := changes.Sequence(); ok {
		if err := b.SetSequence(n); err != nil {
			return err
		}
	}
	for _, item := range changes.Items() {
		if err := applyItem(b, item); err != nil {
			return err
		}
	}
	return nil
}

func applyItem(b *bbolt.Bucket, item *overlay.Item) (err error) {
	inner := b.Bucket(item.Key)
	if isReplaced := item.Inner == nil || item.Inner.IsNew(); inner != nil && isReplaced {
		if err := b.DeleteBucket(item.Key); err != nil {
			return err
		}
		inner = nil
	}
	if item.Value != nil {
		return b.Put(item.Key, item.Value)
	}
	if inner == nil {
		if err := b.Delete(item.Key); err != nil || item.Inner == nil {
			return err
		}
		if inner, err = b.CreateBucket(item.Key); err != nil {
			return err
		}
	}
	return apply(inner, item.Inner)
}

// Rollback ends tx. The error is bbolt's ErrTxClosed if it has ended.
func (tx *Tx) Rollback() error { return tx.bolt.Rollback() }

// Top returns the top of the file, which has only buckets.
func (tx *Tx) Top() Tree { return Tree{tx: tx, file: boltfile.Wrap(tx.bolt.Cursor().Bucket())} }

// Bucket is like Top().Bucket, and leaves the root page unchecked: each commit writes that anew, and a deposit would check
// it many times.
func (tx *Tx) Bucket(name []byte) Tree {
	return tx.Top().inner(name, func() boltfile.Tree { return boltfile.Wrap(tx.bolt.Bucket(name)) })
}
