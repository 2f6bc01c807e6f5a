package file

import (
	"fmt"
	"io"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/overlay"
	"github.com/holdmail/holdmail/storage/redo"
)

// readRedo returns the changes in the log of a file that was not closed in order, or nil if it has no log. f reads the
// file of db. It writes nothing.
func readRedo(db *bbolt.DB, f io.ReaderAt) (o *layered.Overlay, err error) {
	var lost bool
	err = layered.View(db, nil, func(tx *layered.Tx) error {
		head := tx.Bucket(format.HeadBucket)
		if !format.HasRedo(head) {
			return nil
		}
		if err := format.CheckHead(tx); err != nil { // it has the secret, and names the log
			return err
		}
		named, ok := format.DecodeRedoHead(head.Get(format.RedoKey))
		if !ok {
			return fmt.Errorf("the head does not name its redo log: %w", storage.ErrDamaged)
		}
		found := redo.Read(f, redo.Place{ID: named.ID, Offset: format.RedoOffset(tx), Bytes: named.Bytes}, head.Get(format.SecretKey), named.Commit)
		if found.Commit != named.Commit {
			return fmt.Errorf("its last commit is %d, but its redo log follows commit %d: %w", named.Commit, found.Commit, storage.ErrDamaged)
		}
		changes, errReplay := overlay.Replay(found.Records)
		o, lost = layered.NewOverlay(tx.ID(), changes), found.Lost || errReplay != nil
		return nil
	})
	if err != nil || !lost {
		return o, err
	}
	return withLoss(db, o)
}

// withLoss returns an overlay that also says that a record is missing from o.
func withLoss(db *bbolt.DB, o *layered.Overlay) (marked *layered.Overlay, err error) {
	err = guard.Do(func() error {
		tx, err := layered.Begin(db, o)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		if err := format.MarkLoss(tx); err != nil {
			return err
		}
		tx.Logged(func(o *layered.Overlay) { marked = o })
		return nil
	})
	return marked, err
}

// loadRedo reads what a crash has left in the redo log. The next commit takes that in, and deletes the log.
func (f *File) loadRedo() error {
	o, err := readRedo(f.db, f.dbFile)
	if o != nil {
		f.durable.SetOverlay(o)
		f.redo = &liveRedo{}
	}
	return err
}
