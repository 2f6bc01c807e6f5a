package bolt

import (
	"bytes"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// HasLaterMail reports whether two closed files are copies of one store, and the store took mail after the second copy
// and before the first. It reads only a few pages, and reports false if it cannot.
func HasLaterMail(path, other string) bool {
	a, errA := positionOf(path)
	b, errB := positionOf(other)
	// The sequence alone does not tell, because each restore continues it at a random place.
	return errA == nil && errB == nil && bytes.Equal(a.secret, b.secret) && a.sequence > b.sequence && bytes.Compare(a.age, b.age) >= 0
}

// position is where a copy stands in the history of its store.
type position struct {
	secret   []byte
	age      []byte // in big-endian order, as at the start of a saved clock
	sequence uint64 // of the last message
}

func positionOf(path string) (p position, err error) {
	if _, err := fileSize(path); err != nil {
		return p, err
	}
	db, err := openReadOnly(path)
	if err != nil {
		return p, err
	}
	defer db.Close()
	err = boltfile.View(db, func(tx *bbolt.Tx) error {
		head, log := boltfile.TreeOf(tx, headBucket), boltfile.TreeOf(tx, logBucket)
		if !head.Exists() || !log.Exists() {
			return errNoBucket
		}
		clock := head.Get(clockKey)
		p = position{bytes.Clone(head.Get(secretKey)), bytes.Clone(clock[:min(len(clock), 8)]), tx.Bucket(logBucket).Sequence()}
		return nil
	})
	return p, err
}
