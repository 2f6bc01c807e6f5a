package bolt

import (
	"fmt"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/internal/challenge"
)

// saveChallenges writes the live challenges for the next start.
func saveChallenges(tx *layered.Tx, live []challenge.Saved) error {
	if len(live) == 0 {
		return nil
	}
	b, err := tx.Top().CreateBucketIfNotExists(format.ChallengeBucket)
	if err != nil {
		return err
	}
	for i, c := range live {
		key := format.SequenceKey(uint64(i))
		if err := b.Put(key, format.EncodeChallenge(key, c)); err != nil {
			return err
		}
	}
	return nil
}

// restoreChallenges makes the saved challenges live and erases them in the same commit, so
// that they cannot be restored again after a crash. If it is not known how much time has
// passed since they were saved, they may have expired, and are only erased.
func (s *Store) restoreChallenges(tx *layered.Tx) error {
	b := tx.Bucket(format.ChallengeBucket)
	downtime, err := s.downtime(tx)
	if err != nil {
		return err
	}
	var saved []challenge.Saved
	err = b.ForEach(func(k, v []byte) error {
		c, err := format.DecodeChallenge(k, v)
		if err != nil { // its client asks for another
			s.challengeDamage = err
			return nil
		}
		c.TTL -= downtime
		saved = append(saved, c)
		return nil
	})
	if err != nil {
		return err
	}
	if s.file.IsAgeKnown {
		tx.OnDurable(func() { s.challenges.Restore(saved) })
	}
	return tx.Top().DeleteBucket(format.ChallengeBucket)
}

// challenges reports the damage that Open has found. It has erased the challenges from the file.
func (c *checker) challenges(k format.Kind) error {
	if err := c.store.challengeDamage; err != nil {
		c.store.damaged("the "+k.Name, err)
	}
	return nil
}

// downtime returns how much the store has aged since it was closed.
func (s *Store) downtime(tx *layered.Tx) (time.Duration, error) {
	saved := tx.Bucket(format.HeadBucket).Get(format.ClockKey)
	if len(saved) < 8 {
		return 0, fmt.Errorf("challenges without a clock record: %w", storage.ErrDamaged)
	}
	return s.file.Age.Age() - format.Millis(saved), nil
}
