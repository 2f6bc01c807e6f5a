package file

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
)

func TestACopyEndsWithItsContextAndWithTheStore(t *testing.T) {
	s := mustOpen(t, newPath(t), testOptions())
	for range 5 {
		s.mustPut(t, make([]byte, 1<<20), "ann")
	}
	ctx, cancel := context.WithCancel(t.Context())
	if _, err := s.Copy(ctx, func(int64) { cancel() }); !errors.Is(err, context.Canceled) {
		t.Errorf("Copy = %v, want %v", err, context.Canceled)
	}
	closed := make(chan error, 1)
	closing := sync.OnceFunc(func() {
		go func() { closed <- s.Close() }()
		for !s.IsClosed() {
			runtime.Gosched()
		}
	})
	if _, err := s.Copy(t.Context(), func(int64) { closing() }); !errors.Is(err, storage.ErrClosed) {
		t.Errorf("Copy = %v, want %v", err, storage.ErrClosed)
	}
	if err := <-closed; err != nil {
		t.Error(err)
	}
}

func TestACopyLeavesTheFloorFree(t *testing.T) {
	path := newFileOnDisk(t, true)
	o := testOptions()
	s := mustOpen(t, path, o)
	free, _, err := s.writer.space.DiskFree()
	if err != nil {
		t.Fatal(err)
	}
	s.writer.space.Floor = free + 1<<40 // other programs may free space meanwhile
	if _, err := s.Copy(t.Context(), noProgress); !errors.Is(err, storage.ErrDiskFull) {
		t.Errorf("Copy = %v, want %v", err, storage.ErrDiskFull)
	}
}

func TestCopyFileRefusesAFileInUse(t *testing.T) {
	path := newPath(t)
	mustOpen(t, path, testOptions())
	if _, err := CopyFile(t.Context(), path, noProgress); !errors.Is(err, ErrInUse) {
		t.Errorf("CopyFile = %v, want %v", err, ErrInUse)
	}
}

// A long read transaction would make the store's file grow, and could block the writer.
func TestNoTransactionOfACopyIsLong(t *testing.T) {
	s := mustOpen(t, newPath(t), testOptions())
	for i := range 100 {
		s.mustPut(t, make([]byte, 1+i*1000), "ann")
	}
	var copied []int64 // the bytes that each transaction has copied
	c := copier{space: s.writer.space, progress: noProgress}
	c.from = func(fn func(*layered.Tx) error) error {
		before := c.copiedBytes
		defer func() { copied = append(copied, c.copiedBytes-before) }()
		return s.View(fn)
	}
	f, err := c.copy(t.Context(), s.db.Path())
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if longest := slices.Max(copied); longest > stepBytes+100_000 {
		t.Errorf("a transaction copied %d bytes", longest)
	}
	if last := copied[len(copied)-1]; last != 0 {
		t.Errorf("the last transaction copied %d bytes, although nothing had changed", last)
	}
}

func TestWhatIsRemovedDuringACopyIsNotInIt(t *testing.T) {
	s := mustOpen(t, newPath(t), testOptions())
	removed := slices.Concat(s.mustPut(t, []byte("small"), "ann"), s.mustPut(t, make([]byte, 100_000), "ann"))
	c := copier{space: s.writer.space, progress: noProgress}
	remove := sync.OnceFunc(func() { s.mustRemove(t, removed) })
	c.from = func(fn func(*layered.Tx) error) error {
		if c.copiedBytes > 0 {
			remove()
		}
		return s.View(fn)
	}
	f, err := c.copy(t.Context(), s.db.Path())
	must(t, err)
	defer f.Close()
	path := newPath(t)
	must(t, sparsetest.Copy(path, f))
	wantValues(t, mustOpen(t, path, testOptions()), "ann")
}

func TestAStepThatEndsAtARemovedKeyContinuesThere(t *testing.T) {
	s := mustOpen(t, newPath(t), testOptions())
	s.mustPut(t, []byte{1}, "stays")
	db, err := bbolt.Open(newPath(t), 0o600, boltOptions())
	must(t, err)
	defer db.Close()
	must(t, db.Update(func(tx *bbolt.Tx) error {
		to, err := tx.CreateBucket([]byte("to"))
		must(t, err)
		must(t, to.Put([]byte("removed"), []byte{1}))
		return s.View(func(from *layered.Tx) error {
			next, err := new(copier).copyTree(to, valuesOf(from))
			if string(next) != "removed" {
				t.Errorf("the next step begins at %q, want the removed key", next)
			}
			return err
		})
	}))
}
