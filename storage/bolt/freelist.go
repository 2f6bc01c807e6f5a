package bolt

import (
	"errors"
	"fmt"
	"os"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/filelock"
)

// maxArrayBytes is the largest file for which bbolt keeps the free pages in an array.
const maxArrayBytes = 16 << 20

// freeListFor returns how bbolt should keep the free pages of a file in memory. The file is the same either way.
//
// The array hands out the lowest free pages, so more pages of a commit are neighbours, which a card writes in one go. But
// each commit copies the array, and each large body searches it. The map takes the same time for any number of pages.
func freeListFor(fileBytes int64) bbolt.FreelistType {
	if fileBytes <= maxArrayBytes {
		return bbolt.FreelistArrayType
	}
	return bbolt.FreelistMapType
}

// adaptFreeList changes to the map once the file has outgrown the array. It must be called between two commits. If the
// change is impossible, the array stays until the file grows again.
func (w *writer) adaptFreeList() {
	size := w.space.Size()
	if size <= maxArrayBytes || size == w.arraySize || w.store.db.FreelistType == bbolt.FreelistMapType || w.broken.Load() != nil {
		return
	}
	if err := guard.Do(w.changeToMap); err != nil {
		w.arraySize = w.space.Size()
		w.log.Warn("the store's file has grown but keeps the free list of a small file, so commits may get slower", "cause", err)
	}
}

// changeToMap lets a second bbolt.DB take over the store's file, because bbolt chooses its free list only when it opens a
// file. The file stays open and locked, so no other process gets it, and it does not matter what is at its path. After an
// error the store goes on with the array, unless the commit has failed or the lock is lost.
func (w *writer) changeToMap() error {
	s := w.store
	defer w.space.Watch.Begin(0)()
	if err := w.writeFreeList(); err != nil {
		return err
	}
	db, f, err := openWithMap(s.dbFile, s.path)
	if errors.Is(err, errLockLost) {
		return w.setBroken(err)
	}
	if err != nil {
		return err
	}
	db.AllocSize = 0 // package diskspace makes the file grow

	s.replacing.Lock() // the new DB does not know the old one's readers, and would reuse their pages
	defer s.replacing.Unlock()
	// Close would unlock both descriptors. It cannot if its own is closed already, and reports that as an error.
	_, _ = s.dbFile.Close(), s.db.Close()
	s.db, s.dbFile = db, f
	w.warn(w.space.Measure(db))
	return nil
}

var errLockLost = errors.New("the file's lock is lost")

// openWithMap opens a database in a duplicate of the descriptor of a locked file. Both descriptors share the lock.
func openWithMap(locked *os.File, path string) (*bbolt.DB, *os.File, error) {
	f, err := duplicate(locked, path)
	if err != nil {
		return nil, nil, err
	}
	o := liveOptions()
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

// writeFreeList commits the list of free pages. Without it bbolt would scan the file when it opens it, and a damaged page
// would end the process.
func (w *writer) writeFreeList() error {
	db := w.store.db
	db.NoFreelistSync = false
	defer func() { db.NoFreelistSync = true }()
	if err := w.commitOwn(0, w.store.commitAnyway); err != nil {
		return err
	}
	return w.setCommitted(db) // it remembers the head of the list
}

func (w *writer) freeListHead() (pages.Head, error) {
	return pages.Open(w.space.File(), w.space.Size()).FreeListHead()
}

// repairFreeListHead repairs the head of the list of free pages, which is in the file from a Close or changeToMap until the next commit.
// bbolt has read the list, and then frees as many pages as the head says. They could be in use.
func (w *writer) repairFreeListHead() error {
	if w.freeList == (pages.Head{}) {
		return nil
	}
	head, err := w.freeListHead()
	if err != nil || head == w.freeList {
		return err
	}
	w.store.damaged("the list of free pages, which is now repaired", errDamaged)
	if _, err := w.space.File().WriteAt(w.freeList[:], w.freeList.Offset()); err != nil {
		return fmt.Errorf("repairing the list of free pages: %w", err)
	}
	return nil
}
