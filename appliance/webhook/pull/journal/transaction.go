package journal

import (
	"errors"
	"maps"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/durable"
)

// view runs fn on the journal as the last change has left it. It does not wait for a change that is being written.
func (j *Journal) view(fn func(trees) error) error {
	o := j.overlay.Load() // this comes first: a later overlay would not match the transaction
	return j.viewFile(func(tx *bbolt.Tx) error { return fn(treesOf(tx, o.after(tx.ID()), nil)) })
}

// viewFile runs fn on the last commit.
func (j *Journal) viewFile(fn func(*bbolt.Tx) error) error {
	if j.isReadOnly() {
		return j.viewClosed(fn)
	}
	return j.judgeDamage(boltfile.View(j.db, fn))
}

// durability says how far a change must get. With the zero value, it survives a kill.
type durability struct {
	sync       bool   // it survives a power cut, and so do all earlier changes
	commit     bool   // it is in the file, and so are all earlier changes
	beforeSync func() // if set, it runs once a record of the redo log has the change
}

var committed = durability{commit: true}

// change makes all changes of fn or none, and corrects the counts if it fails. The caller holds the lock.
func (j *Journal) change(d durability, fn func(trees) error) error {
	if j.isReadOnly() {
		return errReadOnly
	}
	ledgerBefore, logBefore := j.ledger, j.log
	j.ledger.shares, j.log.shares = maps.Clone(j.ledger.shares), maps.Clone(j.log.shares)
	next, own := &overlay{changes: changes{}}, changes{}
	err := j.viewFile(func(tx *bbolt.Tx) error {
		next.commit = tx.ID()
		maps.Copy(next.changes, j.overlay.Load().after(tx.ID()))
		return fn(treesOf(tx, next.changes, own))
	})
	if err == nil {
		err = j.write(d, next, own)
	}
	if err != nil {
		j.ledger, j.log, j.owed = ledgerBefore, logBefore, nil
	}
	return err
}

// write writes a small change to the redo log if it can, and otherwise commits. next includes own.
func (j *Journal) write(d durability, next *overlay, own changes) error {
	if !d.commit && own.size() <= maxRedoRecordBytes {
		if j.record(d, next, own.record()) == nil {
			return nil
		}
		_ = j.redo.create() // the commit reports a disk that fails
	}
	return j.commit(own.writeTo)
}

// record adds a record to the redo log, and makes next the overlay.
func (j *Journal) record(d durability, next *overlay, record []byte) (err error) {
	if err := j.redo.add(next.commit, record); err != nil {
		return err
	}
	next.changes.add(record) // the overlay must not share the memory of a request with the caller
	before := j.overlay.Swap(next)
	if d.beforeSync != nil {
		d.beforeSync()
	}
	if d.sync {
		err = j.redo.sync()
	}
	if err != nil {
		j.overlay.Store(before)
	}
	return err
}

// commit writes the overlay and then the changes of fn to the file. They are on the disk once it returns nil.
func (j *Journal) commit(fn func(*bbolt.Tx) error) error {
	j.used = 0
	err := boltfile.Update(j.db, func(tx *bbolt.Tx) error {
		if err := j.overlay.Load().after(tx.ID() - 1).writeTo(tx); err != nil {
			return err
		}
		if err := fn(tx); err != nil {
			return err
		}
		return j.redo.nameIn(boltfile.TreeOf(tx, headTree), tx.ID())
	})
	if err != nil {
		j.redo.close() // the disk may have either commit, so a record could follow the wrong one
		return j.judgeDamage(err)
	}
	j.overlay.Store(nil)
	if j.redo.file == nil { // a file that stays is ignored
		_, _ = durable.Remove(j.redo.path), durable.Remove(j.path+resultsSuffix)
	}
	return nil
}

// loadOverlay reads the changes that a crash or a full disk has left beside the file. lost means that some are missing.
func (j *Journal) loadOverlay() (lost bool, err error) {
	err = j.viewFile(func(tx *bbolt.Tx) (err error) {
		if !boltfile.TreeOf(tx, requestTree).Exists() { // the file is new, of version 1, or another program's
			return nil
		}
		if err := checkHead(tx); err != nil {
			return err
		}
		c := changes{}
		lost, err = j.redo.read(boltfile.TreeOf(tx, headTree), c)
		err = errors.Join(err, j.readResults(treesOf(tx, c, c)))
		j.overlay.Store(&overlay{tx.ID(), c})
		return err
	})
	return lost, err
}
