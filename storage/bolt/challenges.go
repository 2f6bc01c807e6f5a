package bolt

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/internal/challenge"
)

// saveChallenges writes the last commit of an orderly stop. It contains the commit's own
// number, which marks the file as closed in order until something else is committed.
func (s *Store) saveChallenges(tx *layered.Tx, live []challenge.Saved) error {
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
	b, err := tx.Top().CreateBucketIfNotExists(challengeBucket)
	if err != nil {
		return err
	}
	for i, c := range live {
		key, v := sequenceKey(uint64(i)), binary.BigEndian.AppendUint64(nil, uint64(c.TTL.Milliseconds()))
		if err := b.Put(key, withSum(key, append(v, c.Text...))); err != nil {
			return err
		}
	}
	return nil
}

// restoreChallenges makes the saved challenges live and erases them in the same commit, so
// that they cannot be restored again after a crash. If it is not known how much time has
// passed since they were saved, they may have expired, and are only erased.
func (s *Store) restoreChallenges(tx *layered.Tx, known bool) error {
	b := tx.Bucket(challengeBucket)
	downtime, err := s.downtime(tx)
	if err != nil {
		return err
	}
	var saved []challenge.Saved
	err = b.ForEach(func(k, v []byte) error {
		v, err := decodeChallenge(k, v)
		if err != nil { // its client asks for another
			s.challengeDamage = err
			return nil
		}
		saved = append(saved, challenge.Saved{Text: string(v[8:]), TTL: millis(v) - downtime})
		return nil
	})
	if err != nil {
		return err
	}
	if known {
		tx.OnDurable(func() { s.challenges.Restore(saved) })
	}
	return tx.Top().DeleteBucket(challengeBucket)
}

// decodeChallenge returns the TTL and the text of a saved challenge. Versions before 8 wrote keys of four bytes, and no
// checksum.
func decodeChallenge(key, b []byte) (_ []byte, err error) {
	if len(key) != 4 {
		b, err = withoutSum(key, b)
	}
	if err != nil || len(b) < 8 {
		return nil, fmt.Errorf("a challenge: %w", errSum)
	}
	return b, nil
}

// challenges reports the damage that Open has found. It has erased the challenges from the file.
func (c *checker) challenges(k kind) error {
	if err := c.store.challengeDamage; err != nil {
		c.store.damaged("the "+k.name, err)
	}
	return nil
}

// downtime returns how much the store has aged since it was closed.
func (s *Store) downtime(tx *layered.Tx) (time.Duration, error) {
	saved := tx.Bucket(headBucket).Get(clockKey)
	if len(saved) < 8 {
		return 0, fmt.Errorf("challenges without a clock record: %w", errDamaged)
	}
	return s.age.Age() - millis(saved), nil
}
