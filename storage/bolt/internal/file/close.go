package file

import (
	"encoding/binary"
	"errors"
	"runtime/debug"

	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/pagecache"
)

// Close waits for the tasks that have been submitted, and closes the file. Later calls of its methods return
// storage.ErrClosed. Close must be called only once.
//
// save writes what the tables want to find at the next start, in the last commit. It may run twice, or not at all, and
// its failure is only logged. What it has written is valid if format.ClosedInOrder says so.
func (f *File) Close(save func(*layered.Tx) error) (err error) {
	f.writer.close()
	defer f.memory.Close() // returns an error if there is none
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer guard.Recover(&err)
	if f.writer.broken.Load() == nil {
		f.saveForRestart(save)
		return f.release()
	}
	err = f.release()
	if dropped := pagecache.Drop(f.path); dropped != nil { // the next start must see what is on the disk
		f.opts.Log.Warn("the next start may see mail that is not on the disk", "cause", dropped)
	}
	return err
}

// release closes both descriptors of the file, and writes nothing.
func (f *File) release() error { return errors.Join(f.writer.space.Close(), f.closeFile()) }

// saveForRestart commits the overlay, and deletes the redo log. It then commits what the tables save, and the list of free
// pages, which makes the next start faster. If the free space is not enough, it leaves out the list.
func (f *File) saveForRestart(saveTables func(*layered.Tx) error) {
	if err := f.writer.repairFreeListHead(); err != nil {
		f.opts.Log.Warn("the next start must verify the whole store", "cause", err)
		return
	}
	f.db.MaxSize = int(f.writer.space.Size())
	if f.writer.endRedo(); f.redo != nil { // it has its pages even on a full disk
		if err := f.Update(func(*layered.Tx) error { return nil }); err != nil {
			f.opts.Log.Warn("the last changes stay in the redo log until the next start", "cause", err)
			return
		}
	}
	f.db.NoFreelistSync = false
	save := func(tx *layered.Tx) error { return errors.Join(f.markClosed(tx), saveTables(tx)) }
	if err := f.Update(save); err == nil {
		return
	}
	f.db.NoFreelistSync = true
	if err := f.Update(save); err != nil {
		f.opts.Log.Warn("the live challenges could not be saved", "cause", err)
	}
}

// markClosed writes the present age, and the commit's own number. That marks the file as closed in order until something
// else is committed.
func (f *File) markClosed(tx *layered.Tx) error {
	f.Age.Now()
	return errors.Join(f.saveAge(tx), tx.Bucket(format.HeadBucket).Put(format.ClosedKey, binary.BigEndian.AppendUint64(nil, uint64(tx.ID()))))
}
