package bolt

import (
	"encoding/binary"
	"fmt"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/challenge"
)

// saveChallenges writes the last commit of an orderly stop. It contains the commit's own
// number, which marks the file as closed in order until something else is committed.
func (s *Store) saveChallenges(tx *bbolt.Tx, live []challenge.Saved) error {
	head := tx.Bucket(headBucket)
	s.age.Now()
	if err := head.Put(clockKey, s.age.Save()); err != nil {
		return err
	}
	if err := head.Put(closedKey, binary.BigEndian.AppendUint64(nil, uint64(tx.ID()))); err != nil {
		return err
	}
	if len(live) == 0 {
		return nil
	}
	b, err := tx.CreateBucketIfNotExists(challengeBucket)
	if err != nil {
		return err
	}
	for i, c := range live {
		v := binary.BigEndian.AppendUint64(nil, uint64(c.TTL.Milliseconds()))
		if err := b.Put(binary.BigEndian.AppendUint32(nil, uint32(i)), append(v, c.Text...)); err != nil {
			return err
		}
	}
	return nil
}

// restoreChallenges makes the saved challenges live and erases them in the same commit, so
// that they cannot be restored again after a crash. If it is not known how much time has
// passed since they were saved, they may have expired, and are only erased.
func (s *Store) restoreChallenges(tx *bbolt.Tx, known bool) error {
	b := tx.Bucket(challengeBucket)
	downtime, err := s.downtime(tx)
	if err != nil {
		return err
	}
	var saved []challenge.Saved
	err = b.ForEach(func(k, v []byte) error {
		if err := checkChallenge(k, v); err != nil {
			return err
		}
		saved = append(saved, challenge.Saved{Text: string(v[8:]), TTL: millis(v) - downtime})
		return nil
	})
	if err != nil {
		return err
	}
	if known {
		tx.OnCommit(func() { s.challenges.Restore(saved) })
	}
	return tx.DeleteBucket(challengeBucket)
}

func checkChallenge(_, value []byte) error {
	if len(value) < 8 {
		return fmt.Errorf("a challenge of %d bytes: %w", len(value), errDamaged)
	}
	return nil
}

// downtime returns how much the store has aged since it was closed.
func (s *Store) downtime(tx *bbolt.Tx) (time.Duration, error) {
	saved := tx.Bucket(headBucket).Get(clockKey)
	if len(saved) < 8 {
		return 0, fmt.Errorf("challenges without a clock record: %w", errDamaged)
	}
	return s.age.Age() - millis(saved), nil
}
