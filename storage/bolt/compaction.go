package bolt

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/internal/changes"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
)

// compaction replaces the file of an open store.
type compaction struct {
	copier
	store    *Store
	old      *os.File // that is replaced
	path     string   // of the old file, without symbolic links
	errors   *guard.CommitAborter
	name     string // of the new file, until it takes the place of the old one
	replaced bool
	paused   time.Duration
}

const (
	// lastKeys and lastBytes are how much the last step copies at most.
	lastKeys, lastBytes = 512, 256 << 10

	// depositSpace is how much of the disk a compaction leaves free besides Options.DiskFloor, so that
	// no deposit fails because of it.
	depositSpace = 2 * diskspace.MaxGrowth

	// A compaction gives up after so many passes over the store, or so many rounds after a pass.
	maxPasses, maxRounds = 3, 100
)

var errBusy = errors.New("mail arrives too fast: it is tried again later")

// create creates the new file beside the old one, with the same owner and permissions.
func (c *compaction) create() (err error) {
	f, err := os.CreateTemp(filepath.Dir(c.path), filepath.Base(c.path)+temporary)
	if err != nil {
		return err
	}
	c.name = f.Name()
	if err = errors.Join(likeFile(f, c.old), f.Close()); err == nil {
		o := boltOptions()
		o.OpenFile, o.Logger = c.store.opts.openFile, c.errors
		c.to, err = bbolt.Open(c.name, 0o600, o)
	}
	if err != nil {
		return errors.Join(err, c.discard())
	}
	c.to.AllocSize = stepBytes
	return nil
}

// discard removes the new file, unless it has taken the place of the old one.
func (c *compaction) discard() (err error) {
	if c.replaced {
		return nil
	}
	if c.to != nil {
		err = c.to.Close()
	}
	return errors.Join(err, os.Remove(c.name))
}

// run copies everything in steps, and then what has changed meanwhile.
func (c *compaction) run(ctx context.Context) error {
	if err := c.createTrees(); err != nil {
		return err
	}
	defer c.record(context.WithoutCancel(ctx), nil) // fails if the store is closed, and records nothing then
	for range maxPasses {
		if err := c.record(ctx, changes.New()); err != nil {
			return err
		}
		if err := c.pass(ctx); err != nil {
			return err
		}
		if err := c.catchUp(ctx); !errors.Is(err, errBusy) {
			return err
		}
	}
	return errBusy
}

// record makes the writer record in keys what it changes from now on, or stop recording if keys is nil.
func (c *compaction) record(ctx context.Context, keys *changes.Set) error {
	return c.store.betweenCommits(ctx, func() error {
		c.store.writer.changes = keys
		return nil
	})
}

// catchUp copies what has changed since record, and then what has changed during that, until so little is left
// that the writer can wait for it. It returns errBusy if that does not happen.
func (c *compaction) catchUp(ctx context.Context) error {
	for round := range maxRounds {
		if err := c.allocate(); err != nil {
			return err
		}
		var changed *changes.Set
		err := c.store.betweenCommits(ctx, func() error {
			changed, c.store.writer.changes = c.store.writer.changes, changes.New()
			// Only a busy store needs a long last step, and there a commit takes long, too.
			return c.finish(changed, min(lastKeys, lastKeys/16*(round+1)))
		})
		if !errors.Is(err, errBusy) || changed.Lost() {
			return err
		}
		if err := c.copyChanges(ctx, changed.Sorted()); err != nil {
			return err
		}
	}
	return errBusy
}

// allocate gives the new file the free space that a store needs (see package diskspace), and the space for the last step.
func (c *compaction) allocate() error {
	space, err := diskspace.New(c.name, c.space.Floor+depositSpace)
	if err != nil {
		return err
	}
	return errors.Join(space.Measure(c.to), space.FillHoles(), space.Grow(2*lastKeys*pageBytes), space.File().Sync(), space.Close())
}

// copyChanges copies keys in steps.
func (c *compaction) copyChanges(ctx context.Context, keys []changes.Key) error {
	for len(keys) > 0 {
		err := c.from(func(from *bbolt.Tx) error {
			_, err := c.step(ctx, func(to *bbolt.Tx) (more bool, err error) {
				keys, err = c.copyKeys(to, from, keys)
				return false, err
			})
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
