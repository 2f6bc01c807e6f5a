package file

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/changes"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/pagecache"
	"github.com/holdmail/holdmail/storage/clock"
)

// Copy returns a copy of the store at one moment, for a backup. It has everything that was committed
// before Copy was called, but nothing that is saved only for the next start. The caller reads the file and closes it. The file has no
// name, so nothing is left of it after a crash.
//
// The copy is on the disk of the store, and leaves Options.DiskFloor of it free. Copy calls progress
// with the number of bytes that are copied.
func (f *File) Copy(ctx context.Context, progress func(copied int64)) (*os.File, error) {
	copied, err := f.copy(ctx, progress, func() []byte {
		f.Age.Now()
		return f.Age.Save()
	})
	if err != nil {
		return nil, fmt.Errorf("copying the store: %w", Judge(ctx, f.path, boltfile.Store, err))
	}
	return copied, nil
}

func (f *File) copy(ctx context.Context, progress func(copied int64), clock func() []byte) (*os.File, error) {
	end, err := f.beginCopy(ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	if err := f.View(format.CheckNothingLost); err != nil { // no restore would accept the copy
		return nil, err
	}
	c := copier{from: f.View, space: f.writer.space, progress: progress, streamed: f.mustStream(), clock: clock}
	return c.copy(ctx, f.path)
}

// beginCopy waits until no other copy of the store is made. The caller must call end.
func (f *File) beginCopy(ctx context.Context) (end func(), err error) {
	select {
	case f.copying <- struct{}{}:
		return func() { <-f.copying }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// CopyFile is like File.Copy, for a store that no process has open. Until it returns, Open returns
// ErrInUse.
func CopyFile(ctx context.Context, path string, progress func(copied int64)) (copied *os.File, err error) {
	err = read(ctx, path, Options{Clock: clock.System{}}, func(f *File) (err error) {
		copied, err = f.copy(ctx, progress, nil)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("copying the store %s: %w", path, Judge(ctx, path, boltfile.Store, err))
	}
	return copied, nil
}

// copier copies a store into a new file. It works in steps, because a long read transaction would make
// the store's file grow and could block the writer (docs/dev/storage.md).
type copier struct {
	from        func(func(*layered.Tx) error) error // calls a function in a read transaction
	to          *bbolt.DB
	space       *diskspace.Space
	spareBytes  int64         // bytes of the disk that stay free besides the floor
	slow        bool          // the copier leaves the disk to others for half of the time
	streamed    bool          // the copy is written without mapping it: see streamed.go
	clock       func() []byte // returns the clock for the copy; nil keeps the clock of the last commit
	progress    func(copiedBytes int64)
	copiedBytes int64

	trees []format.Path // all that is copied

	// The next step begins with this key of this tree.
	tree int
	key  []byte

	stepLeftBytes int  // bytes that the present step may still copy
	changed       bool // the present step has changed the copy
}

// stepBytes is how much a step copies before it syncs the copy. A commit of the store waits at most
// until the disk has written that much.
const stepBytes = 1 << 20

// copy copies the store at path.
func (c *copier) copy(ctx context.Context, path string) (*os.File, error) {
	f, err := createUnnamed(path)
	if err != nil {
		return nil, err
	}
	if err := c.fill(ctx, f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// createUnnamed creates a file in the folder of the store at path, and removes its name.
func createUnnamed(path string) (*os.File, error) {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+temporarySuffix)
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// openUnnamed opens a database in a file without a name. It duplicates the descriptor, because a disk that finds files by
// their paths, as network shares do, cannot open such a file again.
func openUnnamed(f *os.File) (*bbolt.DB, error) {
	o := boltOptions()
	o.OpenFile = func(name string, _ int, _ os.FileMode) (*os.File, error) { return duplicate(f, name) }
	return bbolt.Open(f.Name(), 0o600, o)
}

// duplicate returns a second descriptor of an open file.
func duplicate(f *os.File, name string) (*os.File, error) {
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("fcntl", err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

func (c *copier) fill(ctx context.Context, f *os.File) (err error) {
	if c.streamed {
		return c.from(func(from *layered.Tx) error { return c.stream(ctx, f, from) })
	}
	if c.to, err = openUnnamed(f); err != nil {
		return err
	}
	c.to.AllocSize = stepBytes
	if err = c.createTrees(); err == nil {
		err = c.passes(ctx)
	}
	if err == nil {
		err = layered.Update(c.to, c.finishHead)
	}
	return errors.Join(err, c.to.Close())
}

// finishHead gives the copy the head that headOfCopy returns for its present one.
func (c *copier) finishHead(tx *layered.Tx) error {
	head := tx.Bucket(format.HeadBucket)
	values, err := c.headOfCopy(head)
	err = errors.Join(err, head.Delete(format.ClosedKey), head.Delete(format.RedoKey))
	for key, value := range values {
		err = cmp.Or(err, head.Put([]byte(key), value))
	}
	return err
}

// headOfCopy returns the values of a head with the clock of the copy, and without what is about the other file.
func (c *copier) headOfCopy(head layered.Tree) (map[string][]byte, error) {
	values := map[string][]byte{}
	err := head.ForEach(func(key, value []byte) error {
		values[string(key)] = bytes.Clone(value)
		return nil
	})
	delete(values, string(format.ClosedKey))
	changed := format.WithoutRedo(values)
	if c.clock != nil {
		values[string(format.ClockKey)], changed = c.clock(), true
	}
	if changed && format.CheckHead(head.Tx()) == nil {
		values[string(format.HeadSumKey)] = format.SumOfHead(values)
	}
	return values, err
}

func (c *copier) createTrees() error {
	return c.from(func(from *layered.Tx) error {
		version, err := format.CheckSchema(from)
		if err != nil {
			return err
		}
		c.trees = format.Trees(version)
		return layered.Update(c.to, func(to *layered.Tx) error {
			for _, p := range c.trees {
				if err := p.Create(to); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// passes copies the store three times. The store changes between the steps of a pass, and the next
// pass copies only what has changed. The last one is a single transaction, so the copy is the store at
// one moment. That transaction is short, because little has changed since the second pass.
func (c *copier) passes(ctx context.Context) error {
	for range 2 {
		if err := c.pass(ctx); err != nil {
			return err
		}
	}
	return c.from(func(from *layered.Tx) (err error) {
		for more := true; more && err == nil; {
			more, err = c.step(ctx, func(to *bbolt.Tx) (bool, error) { return c.copyTrees(to, from) })
		}
		return err
	})
}

// pass copies everything that has changed since the last pass, in steps with a transaction each.
func (c *copier) pass(ctx context.Context) error {
	for more := true; more; {
		start := time.Now()
		err := c.from(func(from *layered.Tx) (err error) {
			more, err = c.step(ctx, func(to *bbolt.Tx) (bool, error) { return c.copyTrees(to, from) })
			return err
		})
		if err != nil {
			return err
		}
		if c.slow {
			time.Sleep(time.Since(start))
		}
	}
	return nil
}

// step calls fn, which copies until the step is full and reports whether there is more, and commits what it has
// copied.
func (c *copier) step(ctx context.Context, fn func(to *bbolt.Tx) (more bool, err error)) (more bool, err error) {
	if err := c.mayContinue(ctx); err != nil {
		return false, err
	}
	to, err := c.to.Begin(true)
	if err != nil {
		return false, err
	}
	defer to.Rollback() // fails after the commit
	c.stepLeftBytes, c.changed = stepBytes, false
	if more, err = fn(to); err != nil || !c.changed {
		return more, err
	}
	if err := c.commit(to); err != nil {
		return false, err
	}
	c.progress(c.copiedBytes)
	return more, nil
}

// mayContinue returns an error if ctx has ended, or if the disk has no room for another step.
func (c *copier) mayContinue(ctx context.Context) error {
	c.space.Watch.Progress() // a commit may have to wait for the whole copy
	return errors.Join(ctx.Err(), c.space.CheckDisk(4*stepBytes+c.spareBytes))
}

// commit commits to. One sync instead of two is enough for a file that is used only when it is complete.
func (c *copier) commit(to *bbolt.Tx) error {
	c.to.NoSync = true
	err := to.Commit()
	c.to.NoSync = false
	if err != nil {
		return err
	}
	return c.to.Sync()
}

// copyTrees copies from c.key on, until the step is full.
func (c *copier) copyTrees(to *bbolt.Tx, from *layered.Tx) (more bool, err error) {
	for ; c.tree < len(c.trees); c.tree++ {
		p := c.trees[c.tree]
		if c.key, err = c.copyTree(inCopy(to, p), p.Find(from)); c.key != nil || err != nil {
			return true, err
		}
	}
	c.tree = 0
	return false, nil
}

// copyTree makes a bucket equal to another, from c.key on. If the step is full, it returns the next key.
func (c *copier) copyTree(to *bbolt.Bucket, from layered.Tree) (next []byte, err error) {
	if to.Sequence() != from.Sequence() {
		c.changed = true
		if err := to.SetSequence(from.Sequence()); err != nil {
			return nil, err
		}
	}
	to.FillPercent = format.AppendFill
	source, target := from.Cursor(), to.Cursor()
	key, value := source.Seek(c.key)
	old, was := target.Seek(c.key)
	for key != nil || old != nil {
		removed := key == nil || old != nil && bytes.Compare(old, key) < 0 // the store no longer has old
		if c.stepLeftBytes <= 0 {
			if removed {
				key = old
			}
			return bytes.Clone(key), nil
		}
		c.stepLeftBytes -= keyCostBytes
		switch {
		case removed:
			err = c.remove(to, old, was)
			old, was = target.Seek(old) // a change makes a cursor invalid
		case bytes.Equal(key, old) && (value == nil || bytes.Equal(value, was)): // a body has no value here, and never changes
			key, value = source.Next()
			old, was = target.Next()
		default:
			err = c.add(to, from, key, value)
			old, was = target.Seek(key)
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// keyCostBytes is how many bytes of a step it takes to compare a key.
const keyCostBytes = 32

// add adds a key or replaces its value. The key of a body has no value, but a bucket.
func (c *copier) add(to *bbolt.Bucket, from layered.Tree, key, value []byte) error {
	if value != nil {
		c.count(len(key) + len(value))
		return to.Put(key, value)
	}
	body, err := to.CreateBucket(key)
	if err != nil {
		return err
	}
	return from.Bucket(key).ForEach(func(k, v []byte) error {
		c.count(len(k) + len(v))
		return body.Put(k, pagecache.ReadAhead(v))
	})
}

func (c *copier) remove(from *bbolt.Bucket, key, value []byte) error {
	c.count(len(key) + len(value))
	if from.Bucket(key) != nil {
		return from.DeleteBucket(key)
	}
	return from.Delete(key)
}

// count counts bytes that the present step adds, replaces or removes.
func (c *copier) count(bytes int) {
	c.changed = true
	c.stepLeftBytes -= bytes
	c.copiedBytes += int64(bytes)
}

// copyKeys makes the given keys match the store, until the step is full. It returns the rest.
func (c *copier) copyKeys(to *bbolt.Tx, from *layered.Tx, keys []changes.Key) (rest []changes.Key, err error) {
	for i, k := range keys {
		if c.stepLeftBytes <= 0 {
			return keys[i:], nil
		}
		c.stepLeftBytes -= keyCostBytes
		p := c.trees[slices.IndexFunc(c.trees, func(p format.Path) bool { return string(p.Last()) == k.Tree })]
		if err := c.copyKey(inCopy(to, p), p.Find(from), []byte(k.Key)); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (c *copier) copyKey(to *bbolt.Bucket, from layered.Tree, key []byte) error {
	k, value := from.Cursor().Seek(key)
	is := bytes.Equal(k, key)
	k, old := boltfile.Wrap(to).Cursor().Seek(key)
	was := bytes.Equal(k, key)
	switch {
	case is && was && (value == nil || bytes.Equal(value, old)): // a body has no value, and never changes
		return nil
	case is:
		return c.add(to, from, key, value)
	case was:
		return c.remove(to, key, old)
	}
	return nil
}

// inCopy finds a bucket in the file that a copier writes, which has no redo log.
func inCopy(tx *bbolt.Tx, p format.Path) *bbolt.Bucket {
	b := tx.Bucket(p[0])
	for _, name := range p[1:] {
		b = b.Bucket(name)
	}
	return b
}
