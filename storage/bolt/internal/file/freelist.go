package file

import (
	"fmt"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// maxArrayBytes is the usual Tuning.MaxArrayBytes.
const maxArrayBytes = 256 << 20

// freeListFor returns how bbolt should keep the free pages of a file in memory. The file is the same either way.
//
// The array hands out the lowest free pages, so more pages of a commit are neighbours, which a card writes in one go. But
// each commit copies the array, and each large body searches it. The map takes the same time for any number of pages.
func (o Tuning) freeListFor(fileBytes int64) bbolt.FreelistType {
	if fileBytes <= o.MaxArrayBytes {
		return bbolt.FreelistArrayType
	}
	return bbolt.FreelistMapType
}

// writeFreeList commits the list of free pages. Without it bbolt would scan the file when it opens it, and a damaged page
// would end the process.
func (w *writer) writeFreeList() error {
	db := w.file.db
	db.NoFreelistSync = false
	defer func() { db.NoFreelistSync = true }()
	if err := w.commitOwn(0, w.file.commitAnyway); err != nil {
		return err
	}
	return w.setCommitted(db) // it remembers the head of the list
}

func (w *writer) freeListHead() (pages.Head, error) {
	return pages.Open(w.space.File(), w.space.Size()).FreeListHead()
}

// repairFreeListHead repairs the head of the list of free pages, which is in the file from a Close or refit until the next commit.
// bbolt has read the list, and then frees as many pages as the head says. They could be in use.
func (w *writer) repairFreeListHead() error {
	if w.freeList == (pages.Head{}) {
		return nil
	}
	head, err := w.freeListHead()
	if err != nil || head == w.freeList {
		return err
	}
	w.file.Damages.Add("the list of free pages, which is now repaired", storage.ErrDamaged)
	if _, err := w.space.File().WriteAt(w.freeList[:], w.freeList.Offset()); err != nil {
		return fmt.Errorf("repairing the list of free pages: %w", err)
	}
	return nil
}
