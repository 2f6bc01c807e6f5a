package bolt

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
)

func noProgress(int64) {}

// save writes a copy to a file and returns its path.
func save(t testing.TB, f *os.File, err error) string {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	path := filepath.Join(t.TempDir(), "backup")
	if err := sparsetest.Copy(path, f); err != nil {
		t.Fatal(err)
	}
	return path
}

// The fixture has every kind of record.
func TestACopyHasEverythingButChallengesAndWhatIsValidOnlyInAClosedFile(t *testing.T) {
	closed := filepath.Join(t.TempDir(), "holdmail.db")
	crashed := writeFixture(t, closed, OptionsWithoutLog(smallOptions()))
	crashedWithLog := writeFixture(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	for path, withoutLog := range map[string]string{closed: closed, crashed: crashed, crashedWithLog: crashed} {
		f, err := CopyFile(t.Context(), path, noProgress)
		backup := save(t, f, err)
		want := slices.DeleteFunc(content(t, withoutLog), func(line string) bool {
			return strings.HasPrefix(line, "challenges") || strings.HasPrefix(line, "shares") || strings.Contains(line, `"closed"`)
		})
		if got := content(t, backup); !slices.Equal(got, want) {
			t.Errorf("the copy has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
		raw, err := os.ReadFile(backup)
		if err != nil || strings.Contains(string(raw), "kept") {
			t.Errorf("the copy contains a challenge, %v", err)
		}
	}
}

// Four clients add and remove mail of all sizes while the store is copied again and again.
func TestACopyIsTheStoreAtOneMoment(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, smallOptions())
	var kept []string
	for i := range 300 {
		kept = append(kept, s.mustAdd(t, make([]byte, 100*i), "ann", fmt.Sprint("bob", i))[0])
	}
	ctx, stop := context.WithCancel(t.Context())
	var g sync.WaitGroup
	for i := range 4 {
		g.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				ids := s.mustAdd(t, make([]byte, n%50*1000), fmt.Sprint("cid", i), "dan")
				// On a fast disk the store would fill up, so later envelopes do not stay.
				stays := n < 200
				if n%3 > 0 || !stays {
					s.mustRemove(t, fmt.Sprint("cid", i), ids[:1])
				}
				if !stays {
					s.mustRemove(t, "dan", ids[1:])
				}
			}
		})
	}
	for range 5 {
		acknowledged := s.mustAdd(t, []byte("the last before the copy"), "ann")
		kept = append(kept, acknowledged...)
		f, err := s.Copy(t.Context(), noProgress)
		backup := mustOpen(t, save(t, f, err), smallOptions())
		if _, err := backup.Recount(t.Context()); err != nil {
			t.Error(err)
		}
		if got := listIDs(t, backup, "ann"); !slices.Equal(got, kept) {
			t.Errorf("the copy has %d messages of %d that were acknowledged before", len(got), len(kept))
		}
	}
	stop()
	g.Wait()
	if files, err := os.ReadDir(filepath.Dir(path)); err != nil || len(files) != 1 {
		t.Errorf("the folder of the store has %v, %v; want only the store", files, err)
	}
}

func TestACopyEndsWithItsContextAndWithTheStore(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	for range 5 {
		s.mustAdd(t, make([]byte, 1<<20), "ann")
	}
	ctx, cancel := context.WithCancel(t.Context())
	if _, err := s.Copy(ctx, func(int64) { cancel() }); !errors.Is(err, context.Canceled) {
		t.Errorf("Copy = %v, want %v", err, context.Canceled)
	}
	closed := make(chan error, 1)
	closing := sync.OnceFunc(func() {
		go func() { closed <- s.Close() }()
		for !s.writer.isClosed() {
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

func TestACopyLeavesTheDiskToMail(t *testing.T) {
	path := newStoreFile(t, true)
	o := smallOptions()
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
	path := filepath.Join(t.TempDir(), "holdmail.db")
	mustOpen(t, path, smallOptions())
	if _, err := CopyFile(t.Context(), path, noProgress); !errors.Is(err, ErrInUse) {
		t.Errorf("CopyFile = %v, want %v", err, ErrInUse)
	}
}

// A relay that is idle commits nothing. Its mail ages in the backup as well.
func TestACopyHasTheAgeOfTheStore(t *testing.T) {
	o := smallOptions()
	c := clock.NewFake(createdAt())
	o.Clock = c
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	s.mustAdd(t, []byte("mail"), "ann")
	c.Advance(o.MessageTTL * 2)
	f, err := s.Copy(t.Context(), noProgress)
	backup := save(t, f, err)
	other := clock.NewFake(createdAt()) // the clock of another machine, which is not synchronised
	other.Reboot("boot-2", 0)
	other.SetSynced(false)
	o.Clock = other
	if ids := listIDs(t, mustOpen(t, backup, o), "ann"); len(ids) > 0 {
		t.Errorf("the backup has %d messages that had expired", len(ids))
	}
}

// A long read transaction would make the store's file grow, and could block the writer.
func TestNoTransactionOfACopyIsLong(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	for i := range 100 {
		s.mustAdd(t, make([]byte, i*1000), "ann")
	}
	var copied []int64 // the bytes that each transaction has copied
	c := copier{space: s.writer.space, progress: noProgress}
	c.from = func(fn func(*layered.Tx) error) error {
		before := c.copiedBytes
		defer func() { copied = append(copied, c.copiedBytes-before) }()
		return s.view(fn)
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

func TestACopyOfAnEmptyStoreIsAStore(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	f, err := s.Copy(t.Context(), noProgress)
	backup := mustOpen(t, save(t, f, err), smallOptions())
	backup.mustAdd(t, []byte("first"), "ann")
	if _, err := backup.Recount(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestMailThatIsRemovedDuringACopyIsNotInIt(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	removed := slices.Concat(s.mustAdd(t, []byte("small"), "ann"), s.mustAdd(t, make([]byte, 100_000), "ann"))
	c := copier{space: s.writer.space, progress: noProgress}
	remove := sync.OnceFunc(func() { s.mustRemove(t, "ann", removed) })
	c.from = func(fn func(*layered.Tx) error) error {
		if c.copiedBytes > 0 {
			remove()
		}
		return s.view(fn)
	}
	f, err := c.copy(t.Context(), s.db.Path())
	if got, err := mustOpen(t, save(t, f, err), smallOptions()).Recount(t.Context()); got.Messages != 0 || err != nil {
		t.Errorf("the copy has %d messages, %v; want none", got.Messages, err)
	}
}

func TestAStoreWithADamagedSecretIsNotCopiedButCanBeReplaced(t *testing.T) {
	raw := fileOf(t, func(s *Store) { s.mustAdd(t, []byte("mail"), "ann") })
	damaged, _ := flip(t, raw, format.KindOf(format.HeadBucket), format.SecretKey, 0)
	path := writeStore(t, damaged)
	if _, err := CopyFile(t.Context(), path, noProgress); !errors.Is(err, storage.ErrDamaged) {
		t.Errorf("CopyFile = %v, want %v", err, storage.ErrDamaged)
	}
	if r := mustPrepare(t, writeStore(t, raw), path); r.Known || !errors.Is(r.Unusable, storage.ErrDamaged) {
		t.Errorf("Known = %v and Unusable = %v, want false and %v", r.Known, r.Unusable, storage.ErrDamaged)
	}
}

func TestAStepThatEndsAtARemovedKeyContinuesThere(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	must(t, s.Rows().Change(t.Context(), storage.RowChange{Set: []storage.Row{{Key: "stays", Value: []byte{1}}}}))
	changeStore(t, nil, func(tx *bbolt.Tx) error {
		to, err := tx.CreateBucket([]byte("to"))
		must(t, err)
		must(t, to.Put([]byte("removed"), []byte{1}))
		return s.view(func(from *layered.Tx) error {
			next, err := new(copier).copyTree(to, format.RowsOf(from))
			if string(next) != "removed" {
				t.Errorf("the next step begins at %q, want the removed key", next)
			}
			return err
		})
	})
}
