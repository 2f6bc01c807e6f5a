package bolt

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
)

// Compacted says what Compact has done.
type Compacted struct {
	Before, After int64         // bytes of the file
	Took          time.Duration // all of it
	Paused        time.Duration // how long deposits and removals had to wait for the last step
}

// Compact gives the free space in the store's file back to the disk. It copies the store into a new file,
// which then takes the place of the old one. Deposits and removals wait only for the last step, which copies
// little. A crash leaves one file or the other at the store's path, and the next Open removes what else is left.
//
// The copy needs disk space. If the disk has too little, or the file cannot be replaced, Compact returns an
// error, and the store keeps its file.
func (s *Store) Compact(ctx context.Context) (Compacted, error) {
	done, err := s.compact(ctx)
	if err != nil && s.writer.isClosed() {
		err = storage.ErrClosed
	}
	if err != nil {
		return done, fmt.Errorf("compacting the store: %w", err)
	}
	return done, nil
}

func (s *Store) compact(ctx context.Context) (done Compacted, err error) {
	end, err := s.beginCopy(ctx)
	if err != nil {
		return done, err
	}
	defer end()
	start := time.Now()
	old, path, err := s.openReplaceable()
	if err != nil {
		return done, err
	}
	// The last one that closes the old file waits until the disk has freed it. That must not be the writer.
	defer old.Close()
	c := compaction{store: s, path: path, old: old, errors: guard.NewCommitAborter(path)}
	c.copier = copier{from: s.view, space: s.writer.space, spare: depositSpace, slow: true, progress: func(int64) {}}
	done.Before = s.writer.space.Size()
	if err := c.checkRoom(); err != nil {
		return done, err
	}
	if err := c.create(); err != nil {
		return done, err
	}
	err = errors.Join(c.run(ctx), c.discard())
	done.After, done.Took, done.Paused = s.writer.space.Size(), time.Since(start), c.paused
	return done, err
}

// checkRoom returns an error if the disk has no room for a copy.
func (c *compaction) checkRoom() error {
	need := c.space.Size() - c.space.FreeBytes() + 2*lastKeys*pageBytes
	free, limited, err := c.space.DiskFree()
	if left := free - c.space.Floor - c.spare; err == nil && limited && left < need {
		err = fmt.Errorf("it needs %d MiB of the disk, and may use %d: %w", need>>20, max(0, left)>>20, storage.ErrDiskFull)
	}
	return err
}
