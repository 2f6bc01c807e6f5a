package bolt

import (
	"fmt"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

func (w *writer) freeListHead() (pages.Head, error) {
	return pages.Open(w.space.File(), w.space.Size()).FreeListHead()
}

// keepFreeList repairs the head of the list of free pages, which is in the file from a Close until the next commit.
// bbolt has read the list, and then frees as many pages as the head says. They could be in use.
func (w *writer) keepFreeList() error {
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
