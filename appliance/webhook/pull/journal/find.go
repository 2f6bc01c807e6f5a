package journal

import (
	"bytes"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// Find returns the delivery with a number. It returns ErrNotFound if the log does not have it
// any more, or has it from the time of another pairing key.
func (j *Journal) Find(number uint64) (e Entry, err error) {
	key, recent := numberKey(number), j.recentResults()
	err = j.view(func(tx *bbolt.Tx) error {
		e, err = j.unpack(key, recent.latest(key, boltfile.TreeOf(tx, logTree).Get(key)))
		if err != nil {
			return ErrNotFound
		}
		return nil
	})
	return e, err
}

// Sealed returns the request of a delivery as the relay sealed it: for the pairing key, and
// bound to the ID and the time Received of its Entry. It returns ErrNotFound if the log does not
// have it any more.
func (j *Journal) Sealed(number uint64) (sealed []byte, err error) {
	err = j.view(func(tx *bbolt.Tx) error {
		sealed = bytes.Clone(boltfile.TreeOf(tx, requestTree).Get(numberKey(number)))
		if sealed == nil {
			return ErrNotFound
		}
		return nil
	})
	return sealed, err
}
