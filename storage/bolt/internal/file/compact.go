package file

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/changes"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/durable"
)

// Compacted says what Compact has done.
type Compacted struct {
	Before, After int64         // the size of the file in bytes
	Took          time.Duration // the whole compaction
	Paused        time.Duration // how long tasks had to wait for the last step
}

// Compact gives the free space in the store's file back to the disk. It copies the store into a new file,
// which then takes the place of the old one. Tasks wait only for the last step, which copies
// little. A crash leaves one file or the other at the store's path, and the next Open removes what else is left.
//
// The copy needs disk space. If the disk has too little, if the file cannot be replaced, or if a 32-bit process cannot
// map the copy, Compact returns an error, and the store keeps its file.
func (f *File) Compact(ctx context.Context) (Compacted, error) {
	done, err := f.compact(ctx)
	if err != nil && f.IsClosed() {
		err = storage.ErrClosed
	}
	if err != nil {
		return done, fmt.Errorf("compacting the store: %w", Judge(ctx, f.path, boltfile.Store, err))
	}
	return done, nil
}

func (f *File) compact(ctx context.Context) (done Compacted, err error) {
	end, err := f.beginCopy(ctx)
	if err != nil {
		return done, err
	}
	defer end()
	start := time.Now()
	// The numbers of commits begin anew in the new file, so neither the log nor the overlay may outlast the old one.
	f.writer.compacting.Store(true)
	defer f.writer.compacting.Store(false)
	err = f.betweenCommits(ctx, func() error {
		if err := f.writer.leaveRedo(); err != nil {
			return err
		}
		f.writer.countFreedPages() // the copy needs no room for them
		return nil
	})
	if err != nil {
		return done, err
	}
	c, err := f.newCompaction()
	if err != nil {
		return done, err
	}
	// The last one that closes the old file waits until the disk has freed it. That must not be the writer.
	defer c.old.Close()
	done.Before = f.writer.space.Size()
	if err := c.checkRoom(); err != nil {
		return done, err
	}
	if err := c.create(); err != nil {
		return done, err
	}
	err = errors.Join(c.run(ctx), c.discard())
	done.After, done.Took, done.Paused = f.writer.space.Size(), time.Since(start), c.paused
	return done, err
}

// newCompaction returns an error if the file cannot be replaced by a copy. The caller closes the descriptor old.
func (f *File) newCompaction() (*compaction, error) {
	if f.mustStream() {
		return nil, errUnmappable
	}
	old, path, err := f.openReplaceable()
	if err != nil {
		return nil, err
	}
	return &compaction{live: f, path: path, old: old, errors: guard.NewCommitAborter(path),
		from: f.View, space: f.writer.space, spareBytes: growthSpareBytes, slow: true, progress: func(int64) {}}, nil
}

// checkRoom returns an error if the disk has no room for a copy.
func (c *compaction) checkRoom() error {
	need := c.space.Size() - c.space.FreeBytes() + 2*lastKeys*pageBytes
	free, limited, err := c.space.DiskFree()
	if left := free - c.space.Floor - c.spareBytes; err == nil && limited && left < need {
		err = fmt.Errorf("it needs %d MiB of the disk, and may use %d: %w", need>>20, max(0, left)>>20, storage.ErrDiskFull)
	}
	return err
}

// compaction replaces the file of an open store.
type compaction struct {
	copier
	live     *File
	old      *os.File // the file that is replaced
	path     string   // the old file's path, without symbolic links
	errors   *guard.CommitAborter
	name     string   // the new file's path, until it takes the place of the old one
	file     *os.File // the descriptor with which c.to holds the new file's lock
	replaced bool
	paused   time.Duration
}

const (
	// lastKeys and lastBytes are how much the last step copies at most.
	lastKeys, lastBytes = 512, 256 << 10

	// growthSpareBytes is how much of the disk a compaction leaves free besides Options.DiskFloor, so that
	// no task fails because of it.
	growthSpareBytes = 2 * diskspace.MaxGrowth

	// A compaction gives up after this number of passes over the store, or of rounds after a pass.
	maxPasses, maxRounds = 3, 100
)

var (
	// ErrBusy means that a compaction has given up, because the file changes faster than it is copied.
	ErrBusy       = errors.New("mail arrives too fast: compaction will be retried later")
	errUnmappable = errors.New("a 32-bit program has no address space for a copy of so much mail")
)

// create creates the new file beside the old one, with the same owner and permissions.
func (c *compaction) create() (err error) {
	f, err := createBeside(c.path)
	if err != nil {
		return err
	}
	c.name = f.Name()
	if err = errors.Join(copyModeAndOwner(f, c.old), f.Close()); err == nil {
		o := liveOptions()
		o.OpenFile, o.Logger = openInto(&c.file, c.live.opts.OpenFile), c.errors
		o.FreelistType = c.live.opts.freeListFor(c.space.Size() - c.space.FreeBytes())
		c.to, err = bbolt.Open(c.name, 0o600, o)
	}
	if err != nil {
		return errors.Join(err, c.discard())
	}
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
	c.to.AllocSize = stepBytes
	if err := c.createTrees(); err != nil {
		return err
	}
	defer c.trackChanges(context.WithoutCancel(ctx), nil) // fails if the store is closed, and records nothing then
	for range maxPasses {
		if err := c.trackChanges(ctx, c.noChanges()); err != nil {
			return err
		}
		if err := c.pass(ctx); err != nil {
			return err
		}
		if err := c.catchUp(ctx); !errors.Is(err, ErrBusy) {
			return err
		}
	}
	return ErrBusy
}

// noChanges returns an empty set for the buckets that are copied.
func (c *compaction) noChanges() *changes.Set {
	var names []string
	for _, p := range c.trees {
		names = append(names, string(p.Last()))
	}
	return changes.New(names...)
}

// trackChanges makes the writer record in keys what it changes from now on, or stop recording if keys is nil.
func (c *compaction) trackChanges(ctx context.Context, keys *changes.Set) error {
	return c.live.betweenCommits(ctx, func() error {
		c.live.writer.changes = keys
		return nil
	})
}

// catchUp copies what has changed since trackChanges, and then what has changed during that, until so little is left
// that the writer can wait for it. It returns ErrBusy if that does not happen.
func (c *compaction) catchUp(ctx context.Context) error {
	for round := range maxRounds {
		if err := c.allocate(); err != nil {
			return err
		}
		var changed *changes.Set
		err := c.live.betweenCommits(ctx, func() error {
			changed, c.live.writer.changes = c.live.writer.changes, c.noChanges()
			// Only a busy store needs a long last step, and there a commit takes long, too.
			return c.finish(changed, min(lastKeys, lastKeys/16*(round+1)))
		})
		if !errors.Is(err, ErrBusy) || changed.Lost() {
			return err
		}
		if err := c.copyChanges(ctx, changed.Sorted()); err != nil {
			return err
		}
	}
	return ErrBusy
}

// allocate gives the new file the free space that a store needs (see package diskspace), and the space for the last step.
func (c *compaction) allocate() (err error) {
	space, err := diskspace.New(c.name, c.space.Floor+growthSpareBytes)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, space.Close()) }()
	if err := space.Measure(c.to); err != nil {
		return err
	}
	if err := space.FillHoles(); err != nil {
		return err
	}
	if err := space.Grow(2 * lastKeys * pageBytes); err != nil {
		return err
	}
	return space.File().Sync()
}

// copyChanges copies keys in steps.
func (c *compaction) copyChanges(ctx context.Context, keys []changes.Key) error {
	for len(keys) > 0 {
		err := c.from(func(from *layered.Tx) error {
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

// finish copies the last changes and replaces the file. It runs between two commits. If there are more than limit
// keys to copy, it returns ErrBusy at once.
func (c *compaction) finish(changed *changes.Set, limit int) error {
	start := time.Now()
	if changed.Lost() || changed.Len() > limit {
		return ErrBusy
	}
	if err := c.copyLast(changed.Sorted()); err != nil {
		return err
	}
	if compacted := c.live.opts.Compacted; compacted != nil {
		compacted(c.live.db, c.to)
	}
	err := c.replace()
	c.paused = time.Since(start)
	return err
}

// copyLast copies keys and the sequence numbers in one commit.
func (c *compaction) copyLast(keys []changes.Key) error {
	to, err := c.to.Begin(true)
	if err != nil {
		return err
	}
	defer to.Rollback() // fails after the commit
	c.stepLeftBytes = lastBytes
	err = c.live.viewNow(func(from *layered.Tx) error {
		if format.IsCopying(from) {
			return format.ErrCopying
		}
		left, err := c.copyKeys(to, from, keys)
		if err != nil {
			return err
		}
		if len(left) > 0 {
			return ErrBusy
		}
		return errors.Join(c.copySequences(to, from), to.Bucket(format.HeadBucket).Delete(format.ClosedKey)) // that key is about the other file
	})
	if err != nil {
		return err
	}
	return c.commit(to)
}

// copySequences copies the sequence number of each bucket.
func (c *compaction) copySequences(to *bbolt.Tx, from *layered.Tx) error {
	for _, p := range c.trees {
		if err := inCopy(to, p).SetSequence(p.Find(from).Sequence()); err != nil {
			return err
		}
	}
	return nil
}

// replace puts the new file in the place of the old one, on the disk and then in the store.
func (c *compaction) replace() error {
	if err := isFileAt(c.old, c.path); err != nil {
		return err
	}
	if err := os.Rename(c.name, c.path); err != nil {
		return err
	}
	c.replaced = true
	c.errors.Enable()
	errSync := durable.SyncNames(filepath.Dir(c.path))
	if err := errors.Join(errSync, c.live.replaceFile(c.to, c.file)); err != nil { // after a power cut, either file may be at the path
		return c.live.writer.setBroken(err)
	}
	return nil
}

// A file is mostly free if tasks could use at least three quarters of it, and minFreeBytes. A compaction then
// writes at most a third of what it gives back, so it wears an SD card less than the writes did that made the file grow.
const minFreeBytes = 64 << 20

func mostlyFree(size, free int64) bool { return free >= minFreeBytes && free >= size/4*3 }

// The file is compacted when it was mostly free at this number of checks in a row: for a day. Changes often come in
// bursts, and the next one would make the file grow again.
const (
	checkEvery = time.Hour
	freeChecks = 24
)

// KeepCompact compacts the store at once if its file is mostly free, and later whenever it has been mostly free for a
// day. It calls prepare before each look at the free space, and returns when ctx ends.
func (f *File) KeepCompact(ctx context.Context, prepare func(context.Context)) {
	ticks := time.NewTicker(checkEvery)
	defer ticks.Stop()
	for free := freeChecks; ctx.Err() == nil; {
		prepare(ctx)
		switch mostly, err := f.isMostlyFree(ctx); {
		case err != nil || !mostly || f.mustStream():
			free = 0
		case free >= freeChecks:
			free = 0
			f.compactAndLog(ctx)
		}
		select {
		case <-ticks.C:
			free++
		case <-ctx.Done():
		}
	}
}

func (f *File) isMostlyFree(ctx context.Context) (mostly bool, err error) {
	err = f.betweenCommits(ctx, func() error {
		f.writer.countFreedPages()
		mostly = mostlyFree(f.writer.space.Size(), f.writer.space.FreeBytes())
		return nil
	})
	return mostly, err
}

func (f *File) compactAndLog(ctx context.Context) {
	done, err := f.Compact(ctx)
	switch {
	case ctx.Err() != nil:
	case err != nil:
		f.opts.Log.Warn("the free space in the store's file was not returned to the disk", "file", f.path, "cause", err)
	default:
		f.opts.Log.Info("returned the free space in the store's file to the disk", "file", f.path,
			"before", done.Before, "after", done.After, "took", done.Took.Round(time.Millisecond), "paused", done.Paused.Round(time.Millisecond))
	}
}
