package bolt

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/filelock"
)

// The disk damages the length of the list of free pages while the store is open. The next commit frees as many pages.
func TestDamagedFreeListFreesNoMail(t *testing.T) {
	closed, _ := newLetters(t, smallOptions(), true)
	raw, err := os.ReadFile(closed)
	if err != nil {
		t.Fatal(err)
	}
	for _, overflow := range []uint32{3, 1<<32 - 1} {
		s := mustOpenCopy(t, raw)
		length := binary.LittleEndian.AppendUint32(nil, overflow)
		if _, err := s.writer.space.File().WriteAt(length, s.writer.freeList.Offset()+12); err != nil {
			t.Fatal(err)
		}
		s.mustAdd(t, []byte("hello"), "bob")
		if s.damages.count() != 1 {
			t.Errorf("%d damages were reported; want 1", s.damages.count())
		}
		f := pages.Open(s.writer.space.File(), s.writer.space.Size())
		states, err := f.States()
		if err == nil {
			err = f.Verify(t.Context(), states[0], func(err error) error { return err })
		}
		if err != nil {
			t.Errorf("after the length %d: %v", overflow, err)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}

// wantFreeList checks how bbolt keeps the free pages, once the writer has finished what it has begun.
func wantFreeList(t *testing.T, s *Store, want bbolt.FreelistType) {
	t.Helper()
	must(t, s.betweenCommits(t.Context(), func() error {
		if s.db.FreelistType != want || !s.db.NoFreelistSync {
			t.Errorf("a file of %d MiB has the free list %q, and commits write it: %t; want %q and false",
				s.writer.space.Size()>>20, s.db.FreelistType, !s.db.NoFreelistSync, want)
		}
		return nil
	}))
}

// outgrowArray deposits a body for bob that makes the file too large for the array.
func (s *Store) outgrowArray(t *testing.T) (ids []string) {
	t.Helper()
	return s.mustAdd(t, make([]byte, maxArrayBytes), "bob")
}

func TestFreeListFollowsTheSizeOfTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, smallOptions())
	s.mustAdd(t, []byte("hello"), "ann")
	wantFreeList(t, s, bbolt.FreelistArrayType)

	large := s.outgrowArray(t)
	wantFreeList(t, s, bbolt.FreelistMapType)
	if err := Inspect(t.Context(), path); !errors.Is(err, ErrInUse) {
		t.Errorf("Inspect after the change: %v; want %v", err, ErrInUse)
	}

	raw, err := os.ReadFile(path) // as a crash would leave it
	must(t, err)
	crashed := mustOpenCopy(t, raw)
	defer crashed.Close()
	wantFreeList(t, crashed, bbolt.FreelistMapType)
	wantMail(t, crashed, "ann", []byte("hello"))
	crashed.mustRemove(t, "bob", large)

	s.mustRemove(t, "bob", large)
	s.mustAdd(t, []byte("again"), "ann")
	_, err = s.Compact(t.Context())
	must(t, err)
	wantFreeList(t, s, bbolt.FreelistArrayType)
	wantMail(t, s, "ann", []byte("hello"), []byte("again"))

	s.outgrowArray(t)
	wantFreeList(t, s, bbolt.FreelistMapType)
	if err := Inspect(t.Context(), path); !errors.Is(err, ErrInUse) {
		t.Errorf("Inspect after the change in a compacted file: %v; want %v", err, ErrInUse)
	}
}

func TestTheMappingReachesBeyondTheFileAsFarAsTheLimitAllows(t *testing.T) {
	const limit = 1 << 30
	for size, want := range map[int64]int64{40 << 20: 72 << 20, limit - 1<<20: limit, limit + 1<<20: limit + 1<<20} {
		if got := mapBytesFor(size, limit); got != want {
			t.Errorf("mapBytesFor(%d) = %d, want %d", size, got, want)
		}
	}
}

func TestCallersDoNotNoticeTheChangeOfTheFreeList(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	var changed atomic.Bool
	var g sync.WaitGroup
	for i := range 4 {
		g.Go(func() {
			name, body := fmt.Sprint("mailbox ", i), bytes.Repeat([]byte{byte(i)}, 1000<<i)
			for last := false; !last; {
				last = changed.Load()
				ids := s.mustAdd(t, body, name)
				wantMail(t, s, name, body)
				s.mustRemove(t, name, ids)
			}
		})
	}
	s.outgrowArray(t)
	wantFreeList(t, s, bbolt.FreelistMapType)
	changed.Store(true)
	g.Wait()
	if got, err := s.Recount(t.Context()); got.Messages != 1 || err != nil {
		t.Errorf("Recount = %+v, %v; want one message", got, err)
	}
}

func TestDamagedPageDoesNotStopTheChangeOfTheFreeList(t *testing.T) {
	bothWays(t, testDamagedPageDoesNotStopTheChangeOfTheFreeList)
}

func testDamagedPageDoesNotStopTheChangeOfTheFreeList(t *testing.T, o Options) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	s.mustAdd(t, make([]byte, 10_000), "cid")
	s.mustAdd(t, []byte("hello"), "ann")
	must(t, s.view(func(tx *layered.Tx) error {
		body := tx.Bucket(format.LogBucket).Bucket(format.BodyKey(format.SequenceKey(1))).Root()
		_, err := s.writer.space.File().WriteAt(bytes.Repeat([]byte{0xff}, pageBytes), int64(body)*pageBytes)
		return err
	}))
	s.outgrowArray(t)
	wantFreeList(t, s, bbolt.FreelistMapType)
	wantMail(t, s, "ann", []byte("hello"))
}

// A backup, a restore or a second relay may be waiting for the file.
func TestChangeOfTheFreeListKeepsTheLock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	o := smallOptions()
	o.openFile = func(name string, flag int, mode os.FileMode) (*os.File, error) {
		time.Sleep(200 * time.Millisecond) // the waiting process gets a lock that is free now
		return os.OpenFile(name, flag, mode)
	}
	s := mustOpen(t, path, o)
	other, err := os.Open(path)
	must(t, err)
	defer other.Close()
	locked := make(chan error, 1)
	go func() { locked <- filelock.Wait(other, filelock.Shared) }()

	large := s.outgrowArray(t)
	wantFreeList(t, s, bbolt.FreelistMapType)
	s.mustRemove(t, "bob", large)
	if failures, _ := s.writer.failures.summary(); failures > 0 || len(locked) > 0 {
		t.Errorf("%d failures are recorded, and %d others have the lock; want none", failures, len(locked))
	}
	must(t, s.Close())
	must(t, <-locked)
}

// The open file is then the only place that has the mail.
func TestChangeOfTheFreeListKeepsAFileThatWasRemoved(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, smallOptions())
	small := s.mustAdd(t, []byte("hello"), "ann")
	d, err := s.newDeposit([]storage.Envelope{{Recipients: []string{"bob"}, Body: make([]byte, maxArrayBytes)}})
	must(t, err)
	s.replacing.RLock() // the change waits for this reader
	before := s.writer.commits.Load()
	added := make(chan error, 1)
	go func() { added <- s.add(t.Context(), d.task(func(t *txn) error { return t.deposit(d) })) }()
	for s.writer.commits.Load() < before+2 && len(added) == 0 { // the deposit, and the list of free pages
		time.Sleep(time.Millisecond)
	}
	err = os.Remove(path)
	s.replacing.RUnlock()
	must(t, errors.Join(err, <-added))

	wantFreeList(t, s, bbolt.FreelistMapType)
	wantMail(t, s, "ann", []byte("hello"))
	s.mustRemove(t, "ann", small)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Stat of the store's path: %v; want no new file there", err)
	}
}

func TestStoreKeepsTheArrayUntilItGrowsAgainIfTheChangeFails(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), OptionsWithoutLog(smallOptions())) // a log needs the descriptor
	locked := s.dbFile
	s.dbFile = nil // it cannot be duplicated, as when the process has too many open files
	s.outgrowArray(t)
	wantFreeList(t, s, bbolt.FreelistArrayType)
	s.dbFile = locked
	s.mustRemove(t, "ann", s.mustAdd(t, []byte("hello"), "ann"))
	wantFreeList(t, s, bbolt.FreelistArrayType)

	s.mustAdd(t, make([]byte, 8<<20), "bob")
	wantFreeList(t, s, bbolt.FreelistMapType)
	if failures, _ := s.writer.failures.summary(); failures != 0 {
		t.Errorf("%d failures are recorded; want none", failures)
	}
}

func TestFreeListChangesAfterARepairAndInMemory(t *testing.T) {
	repaired := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	must(t, repaired.betweenCommits(t.Context(), repaired.reopen))
	inMemory, err := OpenMemory(smallOptions())
	must(t, err)
	defer inMemory.Close()
	for _, s := range []*Store{repaired, inMemory} {
		large := s.outgrowArray(t)
		wantFreeList(t, s, bbolt.FreelistMapType)
		s.mustRemove(t, "bob", large)
	}
}

func TestAFileStaysLockedIfBboltCannotOpenItAgain(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	must(t, os.WriteFile(path, bytes.Repeat([]byte{0xff}, 4*pageBytes), 0o600))
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	must(t, err)
	defer f.Close()
	must(t, filelock.Try(f, filelock.Exclusive))
	if _, _, err := openAgain(f, path, liveOptions()); err == nil || errors.Is(err, errLockLost) {
		t.Errorf("openAgain: %v; want the error of bbolt alone", err)
	}
	if _, err := openClosed(path); !errors.Is(err, ErrInUse) {
		t.Errorf("opening the file afterwards: %v; want %v", err, ErrInUse)
	}
}

func TestStoreRecoversIfTheListOfFreePagesCannotBeWritten(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, smallOptions())
	readOnly, err := os.Open(path)
	must(t, err)
	defer readOnly.Close()
	large := make([]byte, maxArrayBytes)
	d, err := s.newDeposit([]storage.Envelope{{Recipients: []string{"bob"}, Body: large}})
	must(t, err)
	var errDup error
	must(t, s.add(t.Context(), d.task(func(t *txn) error {
		t.tx.OnDurable(func() { errDup = unix.Dup3(int(readOnly.Fd()), int(s.dbFile.Fd()), unix.O_CLOEXEC) })
		return t.deposit(d)
	})))
	must(t, errDup)
	s.awaitWriter(t)
	s.writer.repairs.Wait()
	wantFreeList(t, s, bbolt.FreelistMapType)
	if failures, _ := s.writer.failures.summary(); failures != 1 {
		t.Errorf("%d failures are recorded; want 1", failures)
	}
	wantMail(t, s, "bob", large)
}

func TestFreeListChangesDuringABackupACheckAndACompaction(t *testing.T) {
	for name, job := range map[string]func(*testing.T, *Store) error{
		"backup": func(t *testing.T, s *Store) error {
			f, err := s.Copy(t.Context(), func(int64) {})
			if err != nil {
				return err
			}
			return f.Close()
		},
		"check": func(t *testing.T, s *Store) error {
			_, err := s.verifyWhole(t.Context())
			return err
		},
		"compaction": func(t *testing.T, s *Store) error {
			if _, err := s.Compact(t.Context()); !errors.Is(err, errBusy) {
				return err
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
			body := bytes.Repeat([]byte("letter"), 500_000)
			s.mustAdd(t, body, "ann")
			var changed atomic.Bool
			var g sync.WaitGroup
			g.Go(func() {
				for !changed.Load() {
					if err := job(t, s); err != nil {
						t.Error(err)
						return
					}
				}
			})
			s.outgrowArray(t)
			wantFreeList(t, s, bbolt.FreelistMapType)
			changed.Store(true)
			g.Wait()
			wantMail(t, s, "ann", body)
			if got, err := s.Recount(t.Context()); got.Messages != 2 || err != nil {
				t.Errorf("Recount = %+v, %v; want two messages", got, err)
			}
		})
	}
}
