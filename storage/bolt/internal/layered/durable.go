package layered

import (
	"reflect"
	"sync/atomic"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
)

// Durable is what readers may see of a file that is being written: the last commit that is on the disk, and the records
// since. The zero value is for a file without an overlay.
//
// bbolt shows a commit before its last sync has ended. Readers therefore share a transaction that has begun before it.
type Durable struct {
	overlay atomic.Pointer[Overlay]
	syncing atomic.Pointer[syncing]
}

// syncing is a commit that may not be on the disk.
type syncing struct {
	id    int
	ended chan struct{}

	// before is nil if bbolt may have to map the file anew for the commit, for which no transaction may be open. Readers then
	// wait for the commit, as they do for the mapping.
	before  *bbolt.Tx
	overlay *Overlay
	users   atomic.Int32 // of before, including the writer
}

// Overlay returns the changes since the last commit, or nil.
func (d *Durable) Overlay() *Overlay { return d.overlay.Load() }

// SetOverlay replaces the changes since the last commit.
func (d *Durable) SetOverlay(o *Overlay) { d.overlay.Store(o) }

// Resume drops the overlay unless it follows the commit on which the writer goes on. A failed commit has its changes, but
// the disk may still forget that commit while the file is only read.
func (d *Durable) Resume(commit int) {
	if o := d.Overlay(); o != nil && o.commit != commit {
		d.SetOverlay(nil)
	}
}

// View calls fn in a transaction that only reads.
func (d *Durable) View(db *bbolt.DB, fn func(*Tx) error) error {
	return guard.Do(func() error {
		for {
			o := d.Overlay() // before the transaction, which may be of a later commit
			from, err := db.Begin(false)
			if err != nil {
				return err
			}
			s := d.syncing.Load()
			if s == nil || from.ID() < s.id {
				defer from.Rollback()
				return fn(reading(from, o))
			}
			if err := from.Rollback(); err != nil {
				return err
			}
			if s.join() {
				defer s.leave()
				return fn(reading(s.before, s.overlay))
			}
			<-s.ended
		}
	})
}

// join reports whether the caller may use before, until it calls leave.
func (s *syncing) join() bool {
	for n := s.users.Load(); n > 0; n = s.users.Load() {
		if s.users.CompareAndSwap(n, n+1) {
			return true
		}
	}
	return false
}

func (s *syncing) leave() {
	if s.users.Add(-1) == 0 {
		_ = s.before.Rollback() // it fails only if it has ended
	}
}

// Commit commits a transaction that writes to the file, and that began with the overlay. After an error or a panic,
// readers may stay with the earlier state until Release.
func (d *Durable) Commit(tx *Tx) (err error) {
	d.Release()
	db := tx.bolt.DB()
	s := &syncing{id: tx.ID(), ended: make(chan struct{}), overlay: d.Overlay()}
	if db.MaxSize > 0 && int64(db.MaxSize) < MappedBytes(db) {
		if s.before, err = db.Begin(false); err != nil {
			return err
		}
		s.users.Store(1)
	} else {
		defer d.Release()
	}
	d.syncing.Store(s)
	if err := tx.bolt.Commit(); err != nil {
		return err
	}
	d.Release()
	d.SetOverlay(nil)
	tx.endDurable()
	return nil
}

// Release lets readers see what bbolt shows. The writer calls it when a failed commit is not in the file, and before it
// closes the file.
func (d *Durable) Release() {
	s := d.syncing.Swap(nil)
	if s == nil {
		return
	}
	close(s.ended)
	if s.before != nil {
		s.leave()
	}
}

// MappedBytes returns how much of its file bbolt has mapped, or 0 if that is unknown. Only the writer changes it.
func MappedBytes(db *bbolt.DB) int64 {
	if size := reflect.ValueOf(db).Elem().FieldByName("datasz"); size.CanInt() {
		return size.Int()
	}
	return 0
}
