package file

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/filelock"
)

// The disk damages the length of the list of free pages while the store is open. The next commit frees as many pages.
func TestDamagedFreeListFreesNoUsedPage(t *testing.T) {
	for _, overflow := range []uint32{3, 1<<32 - 1} {
		s := mustOpen(t, newFileOnDisk(t, true), testOptions())
		length := binary.LittleEndian.AppendUint32(nil, overflow)
		if _, err := s.writer.space.File().WriteAt(length, s.writer.freeList.Offset()+12); err != nil {
			t.Fatal(err)
		}
		s.mustPut(t, []byte("hello"), "bob")
		if s.Damages.Count() != 1 {
			t.Errorf("%d damages were reported; want 1", s.Damages.Count())
		}
		s.between(t, func() {})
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
func wantFreeList(t *testing.T, s *fake, want bbolt.FreelistType) {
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
func (s *fake) outgrowArray(t *testing.T) (ids []string) {
	t.Helper()
	return s.mustPut(t, make([]byte, arrayBytes), "bob")
}

func TestFreeListFollowsTheSizeOfTheFile(t *testing.T) {
	path := newPath(t)
	s := mustOpen(t, path, testOptions())
	s.mustPut(t, []byte("hello"), "ann")
	wantFreeList(t, s, bbolt.FreelistArrayType)

	large := s.outgrowArray(t)
	wantFreeList(t, s, bbolt.FreelistMapType)
	if err := Inspect(t.Context(), path); !errors.Is(err, ErrInUse) {
		t.Errorf("Inspect after the change: %v; want %v", err, ErrInUse)
	}

	crashed := mustOpen(t, s.crash(t), testOptions())
	wantFreeList(t, crashed, bbolt.FreelistMapType)
	wantValues(t, crashed, "ann", []byte("hello"))
	crashed.mustRemove(t, large)

	s.mustRemove(t, large)
	s.mustPut(t, []byte("again"), "ann")
	mustCompact(t, s)
	wantFreeList(t, s, bbolt.FreelistArrayType)
	wantValues(t, s, "ann", []byte("hello"), []byte("again"))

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
	s := mustOpen(t, newPath(t), testOptions())
	var changed atomic.Bool
	var g sync.WaitGroup
	for i := range 4 {
		g.Go(func() {
			name, body := fmt.Sprint("mailbox ", i), bytes.Repeat([]byte{byte(i)}, 1000<<i)
			for last := false; !last; {
				last = changed.Load()
				ids := s.mustPut(t, body, name)
				wantValues(t, s, name, body)
				s.mustRemove(t, ids)
			}
		})
	}
	s.outgrowArray(t)
	wantFreeList(t, s, bbolt.FreelistMapType)
	changed.Store(true)
	g.Wait()
	wantWhole(t, s)
}

func TestDamagedPageDoesNotStopTheChangeOfTheFreeList(t *testing.T) {
	bothWays(t, testDamagedPageDoesNotStopTheChangeOfTheFreeList)
}

func testDamagedPageDoesNotStopTheChangeOfTheFreeList(t *testing.T, o Options) {
	s := mustOpen(t, newPath(t), o)
	large := s.mustPut(t, make([]byte, 10_000), "cid")
	s.mustPut(t, []byte("hello"), "ann")
	s.damageValue(t, large[0])
	s.outgrowArray(t)
	wantFreeList(t, s, bbolt.FreelistMapType)
	wantValues(t, s, "ann", []byte("hello"))
}

// A backup, a restore or a second relay may be waiting for the file.
func TestChangeOfTheFreeListKeepsTheLock(t *testing.T) {
	path := newPath(t)
	o := testOptions()
	o.OpenFile = func(name string, flag int, mode os.FileMode) (*os.File, error) {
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
	s.mustRemove(t, large)
	if failures, _ := s.WriteFailures(); failures > 0 || len(locked) > 0 {
		t.Errorf("%d failures are recorded, and %d others have the lock; want none", failures, len(locked))
	}
	must(t, s.Close())
	must(t, <-locked)
}

// The open file is then the only place that has the mail.
func TestChangeOfTheFreeListKeepsAFileThatWasRemoved(t *testing.T) {
	path := newPath(t)
	s := mustOpen(t, path, testOptions())
	small := s.mustPut(t, []byte("hello"), "ann")
	large, _ := s.putTask(make([]byte, arrayBytes), "bob")
	s.between(t, func() {})
	s.replacing.RLock() // the change waits for this reader
	before := s.batches.Load()
	added := make(chan error, 1)
	go func() { added <- s.Do(t.Context(), large) }()
	for s.batches.Load() < before+2 { // the value, and the list of free pages
		time.Sleep(time.Millisecond)
	}
	err := os.Remove(path)
	s.replacing.RUnlock()
	must(t, errors.Join(err, <-added))

	wantFreeList(t, s, bbolt.FreelistMapType)
	wantValues(t, s, "ann", []byte("hello"))
	s.mustRemove(t, small)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Stat of the store's path: %v; want no new file there", err)
	}
}

func TestStoreKeepsTheArrayUntilItGrowsAgainIfTheChangeFails(t *testing.T) {
	s := mustOpen(t, newPath(t), withoutLog(testOptions())) // a log needs the descriptor
	locked := s.dbFile
	s.between(t, func() { s.dbFile = nil }) // it cannot be duplicated, as when the process has too many open files
	s.outgrowArray(t)
	wantFreeList(t, s, bbolt.FreelistArrayType)
	s.between(t, func() { s.dbFile = locked })
	s.mustRemove(t, s.mustPut(t, []byte("hello"), "ann"))
	wantFreeList(t, s, bbolt.FreelistArrayType)

	s.mustPut(t, make([]byte, 8<<20), "bob")
	wantFreeList(t, s, bbolt.FreelistMapType)
	if failures, _ := s.WriteFailures(); failures != 0 {
		t.Errorf("%d failures are recorded; want none", failures)
	}
}

func TestFreeListChangesAfterARepairAndInMemory(t *testing.T) {
	repaired := mustOpen(t, newPath(t), testOptions())
	must(t, repaired.betweenCommits(t.Context(), repaired.reopen))
	for _, s := range []*fake{repaired, mustOpenMemory(t)} {
		large := s.outgrowArray(t)
		wantFreeList(t, s, bbolt.FreelistMapType)
		s.mustRemove(t, large)
	}
}

func TestAFileStaysLockedIfBboltCannotOpenItAgain(t *testing.T) {
	path := newPath(t)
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
	path := newPath(t)
	s := mustOpen(t, path, testOptions())
	readOnly, err := os.Open(path)
	must(t, err)
	defer readOnly.Close()
	large := make([]byte, arrayBytes)
	var errDup error
	_, err = s.put(t.Context(), large, "bob", func(tx *layered.Tx) {
		tx.OnDurable(func() { errDup = unix.Dup3(int(readOnly.Fd()), int(s.dbFile.Fd()), unix.O_CLOEXEC) })
	})
	must(t, errors.Join(err, errDup))
	_ = s.CheckWriting(t.Context()) // it comes after the change of the list, and may meet its failure
	s.writer.repairs.Wait()
	wantFreeList(t, s, bbolt.FreelistMapType)
	if failures, _ := s.WriteFailures(); failures != 1 {
		t.Errorf("%d failures are recorded; want 1", failures)
	}
	wantValues(t, s, "bob", large)
}

func TestFreeListChangesDuringABackupACheckAndACompaction(t *testing.T) {
	for name, job := range map[string]func(*testing.T, *fake) error{
		"backup": func(t *testing.T, s *fake) error {
			f, err := s.Copy(t.Context(), noProgress)
			if err != nil {
				return err
			}
			return f.Close()
		},
		"check": func(t *testing.T, s *fake) error {
			_, _, err := s.list("ann")
			return errors.Join(err, s.CheckRedo(t.Context()))
		},
		"compaction": func(t *testing.T, s *fake) error {
			if _, err := s.Compact(t.Context()); !errors.Is(err, ErrBusy) {
				return err
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := mustOpen(t, newPath(t), testOptions())
			body := bytes.Repeat([]byte("letter"), 500_000)
			s.mustPut(t, body, "ann")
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
			s.between(t, func() { changed.Store(true) })
			g.Wait()
			must(t, s.CheckWriting(t.Context())) // a compaction that began before the growth has made a file with the array
			wantFreeList(t, s, bbolt.FreelistMapType)
			wantValues(t, s, "ann", body)
			wantWhole(t, s)
		})
	}
}
