package journal

import (
	"fmt"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

const (
	resultsReserve  = 512 << 10      // bytes for the commit of the results of all handlers that run
	deliveryReserve = 4 * pages.Size // bytes that the commit of a delivery takes besides its request
	reserveStep     = 256 << 10
)

// Reserve returns nil if the disk has set aside the space for the next results. Without it a full disk would lose them,
// and their deliveries would be handed over again. Only Linux can set space aside: elsewhere the disk must have room now.
func (j *Journal) Reserve() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.reserve(0)
}

// reserve allocates the blocks of the file, and those that it needs to grow by some bytes and by the results. It returns an
// error only for a full disk: some file systems cannot allocate, and a commit reports other faults. The caller holds the lock.
func (j *Journal) reserve(bytes int64) error {
	need := bytes + resultsReserve
	_ = j.view(func(tx *bbolt.Tx) error {
		need += tx.Size()
		return nil
	})
	if need <= j.reserved {
		return nil
	}
	need += reserveStep - need%reserveStep
	if err := allocate(j.path, need); durable.IsFull(err) {
		return fmt.Errorf("the disk of %s is full: %w", j.path, err)
	}
	if allocationLasts {
		j.reserved = need
	}
	return nil
}
