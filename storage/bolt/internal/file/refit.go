package file

import (
	"errors"
	"fmt"
	"os"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/filelock"
)

// mapAhead is how far the mapping reaches beyond the file, so that the next commits stay inside it. Readers would wait for
// a commit that may not (see layered.Durable).
const mapAhead = 2 * diskspace.MaxGrowth

// mapBytesFor returns how much of a file should be mapped at least. limit is that of diskspace.MapLimit.
func mapBytesFor(fileBytes, limit int64) int64 {
	return max(fileBytes, min(fileBytes+mapAhead, limit))
}

// refitIfGrown calls refit once the file has outgrown its free list or comes near the end of its mapping. It must be called
// between two commits. After a failure, the next try waits until the file grows again.
func (w *writer) refitIfGrown() {
	db, size := w.file.db, w.space.Size()
	mapped, wanted := layered.MappedBytes(db), mapBytesFor(size, w.space.MapLimit)
	listFits := db.FreelistType == bbolt.FreelistMapType || size <= w.file.opts.MaxArrayBytes
	fits := listFits && wanted <= mapped
	if fits || size == w.misfitSize || w.broken.Load() != nil {
		return
	}
	if err := guard.Do(func() error { return w.refit(max(mapped, wanted)) }); err != nil {
		w.misfitSize = size
		w.log.Warn("the store's file has grown but could not be opened anew for its size, so the relay may get slower", "cause", err)
	}
}

// refit lets a second bbolt.DB take over the store's file, because bbolt chooses its free list and maps ahead only when it
// opens a file. The file stays open and locked, so no other process gets it, and it does not matter what is at its path.
// After an error the store goes on as before, unless the commit has failed or the lock is lost.
func (w *writer) refit(mapBytes int64) error {
	f := w.file
	defer w.space.Watch.Begin(0)()
	if err := w.writeFreeList(); err != nil {
		return err
	}
	o := boltOptions()
	o.FreelistType, o.InitialMmapSize = f.opts.freeListFor(w.space.Size()), int(mapBytes)
	db, dbFile, err := openAgain(f.dbFile, f.path, o)
	if errors.Is(err, errLockLost) {
		return w.setBroken(err)
	}
	if err != nil {
		return err
	}
	db.AllocSize = 0 // package diskspace makes the file grow

	f.replacing.Lock() // the new DB does not know the old one's readers, and would reuse their pages
	defer f.replacing.Unlock()
	// Close would unlock both descriptors. It cannot if its own is closed already, and reports that as an error.
	_, _ = f.dbFile.Close(), f.db.Close()
	f.db, f.dbFile = db, dbFile
	w.warn(w.space.Measure(db))
	return nil
}

var errLockLost = errors.New("the file's lock is lost")

// openAgain opens a database in a duplicate of the descriptor of a locked file. Both descriptors share the lock.
func openAgain(locked *os.File, path string, o *bbolt.Options) (*bbolt.DB, *os.File, error) {
	f, err := duplicate(locked, path)
	if err != nil {
		return nil, nil, err
	}
	o.OpenFile = func(string, int, os.FileMode) (*os.File, error) { return f, nil }
	db, _, err := guard.Open(path, *o)
	if err == nil {
		return db, f, nil
	}
	if errLock := filelock.Try(locked, filelock.Exclusive); errLock != nil { // the failed Open has unlocked the file
		return nil, nil, fmt.Errorf("%w: %w", errLockLost, errors.Join(err, errLock))
	}
	return nil, nil, err
}
