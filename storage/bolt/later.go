package bolt

import (
	"bytes"
	"context"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// HasLaterMail reports whether two closed files are copies of one store, and whether that store took mail after the
// second copy and before the first. It reads only a few pages.
//
// A store stays the same over a restore, a compaction and a salvage. The target of a migration is another store.
func HasLaterMail(path, other string) (later, sameStore bool, err error) {
	a, err := positionOf(path)
	if err != nil {
		return false, false, err
	}
	b, err := positionOf(other)
	if err != nil || !bytes.Equal(a.secret, b.secret) {
		return false, false, err
	}
	// The sequence alone does not tell, because each restore continues it at a random place.
	return a.sequence > b.sequence && bytes.Compare(a.age, b.age) >= 0, true, nil
}

// position is where a copy stands in the history of its store.
type position struct {
	secret   []byte
	age      []byte // in big-endian order, as at the start of a saved clock
	sequence uint64 // of the last message
}

func positionOf(path string) (p position, err error) {
	err = viewClosed(path, lockTimeout, func(tx *bbolt.Tx) error {
		head, log := boltfile.TreeOf(tx, headBucket), boltfile.TreeOf(tx, logBucket)
		if !head.Exists() || !log.Exists() {
			return errNoBucket
		}
		clock := head.Get(clockKey)
		p = position{bytes.Clone(head.Get(secretKey)), bytes.Clone(clock[:min(len(clock), 8)]), tx.Bucket(logBucket).Sequence()}
		return nil
	})
	return p, judge(context.Background(), path, boltfile.Copy, err)
}
