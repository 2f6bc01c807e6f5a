package diskspace

import (
	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

const (
	// smallStep is the most by which a commit may extend the used part of the file for WriteAhead to be worth it.
	smallStep = 32 << 10
	// aheadBytes is how many zeros WriteAhead keeps behind the used part at most.
	aheadBytes = 256 << 10
)

// WriteAhead writes zeros behind the pages that tx has, if the file fills in small steps. The first write to an allocated
// block makes the file system sync its own records too, and one commit then pays that for many. It must be called
// before the commit of tx, which syncs the zeros.
func (d *Space) WriteAhead(tx *bbolt.Tx) error {
	used := tx.Size()
	step := used - d.lastUsed
	d.lastUsed = used
	if step <= 0 || step > smallStep || d.zeroed >= used+smallStep || d.CheckDisk(aheadBytes) != nil {
		return nil
	}
	// After a larger write, Linux would cache the pages in one piece, and could write all of it for each change.
	zeros := make([]byte, pages.Size)
	for d.zeroed = max(d.zeroed, used); d.zeroed+pages.Size <= min(used+aheadBytes, d.size.Load()); d.zeroed += pages.Size {
		if _, err := d.file.WriteAt(zeros, d.zeroed); err != nil {
			return err
		}
	}
	return nil
}
