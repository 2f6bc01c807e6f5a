//go:build slow

package bolt

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
)

// failCall makes a change to the store of w, whose write or sync with this number fails. It returns for each call whether that is a sync.
func (d *watchedDisk) failCall(w *workload, number int, errno unix.Errno, change func() error) (calls []bool, err error) {
	path := w.file.Path()
	err = d.during(change, func(isSync bool) unix.Errno {
		if calls = append(calls, isSync); len(calls) == number {
			w.failed, _ = os.ReadFile(path) // an empty file fails the test
			return errno
		}
		return 0
	})
	return calls, err
}

// failing makes a change to a store, during which one call to the disk may fail.
type failing func(w *workload, change func() error) error

// eachFailure calls test without a failure, and then with a failure of each call that it has made. The short form leaves
// out most writes that no sync follows.
func eachFailure(t *testing.T, name string, test func(t *testing.T, fail failing)) {
	run := func(number int, errno unix.Errno) (calls []bool) {
		t.Run(fmt.Sprint(name, ", call ", number, ", ", errno), func(t *testing.T) {
			disk := watchDisk(t)
			test(t, func(w *workload, change func() error) (err error) {
				disk.follow(w.Store)
				calls, err = disk.failCall(w, number, errno, w.settled(change))
				return err
			})
			if number == 0 && !slices.Contains(calls, true) {
				t.Error("got no sync")
			}
		})
		return calls
	}
	calls := run(0, 0)
	for i := range calls {
		if i%sized(8, 1) == 0 || slices.Contains(calls[i:min(i+2, len(calls))], true) {
			run(i+1, unix.EIO)
			run(i+1, unix.ENOSPC)
		}
	}
}

func TestAFailedWriteOrSyncLosesNothingAndRefusesNothingThatThenExists(t *testing.T) {
	eachFailure(t, "creating the log", func(t *testing.T, fail failing) {
		w := newWorkloadWithoutLog(t, 6)
		w.wantOutcome(fail(w, w.add("doubtful", 100, "ann")))
	})
	for name, size := range map[string]int{"a record": 5000, "a full log": 9000} {
		eachFailure(t, name, func(t *testing.T, fail failing) {
			w := newShortLog(t)
			w.wantOutcome(fail(w, w.add("doubtful", size, "ann")))
		})
	}
}

// wantOutcome checks a store after the deposit of "doubtful" has ended with err.
func (w *workload) wantOutcome(err error) {
	t := w.t
	if !errors.Is(err, storage.ErrReopening) { // otherwise the repair has changed the file since the answer
		w.failed = w.crash()
	}
	killed := mustOpen(t, writeStore(t, w.failed), w.options)
	isRefused := err != nil && !errors.Is(err, storage.ErrReopening)
	answered := w.now()
	want := func(who string, got served) (exists bool) {
		var but []string
		if id := got.id("mail ann", "doubtful"); id != nil {
			but, exists = []string{"mail ann " + id[0]}, true
		}
		if got.wantBut(t, who, answered, but); exists && isRefused || !exists && err == nil {
			t.Errorf("%s: the deposit has ended with %v, and exists: %v", who, err, exists)
		}
		return exists
	}
	atOnce := servedBy(t, killed)
	if want("a kill", atOnce); killed.file.View(format.CheckNothingLost) != nil {
		t.Errorf("a kill: %v", killed.file.View(format.CheckNothingLost))
	}
	for errors.Is(w.CheckWriting(t.Context()), storage.ErrReopening) {
	}
	repaired := servedBy(t, w.Store)
	exists := want("the repair", repaired)
	w.history = []served{repaired}
	w.do(w.add("next", 100, "ann"))
	if id := w.now().id("mail ann", "next"); !exists && atOnce["mail ann "+id[0]] != "" {
		t.Errorf("the id %s is used again", id)
	}
	servedBy(t, mustOpen(t, writeStore(t, w.crash()), w.options)).want(t, "a later kill", w.now())
	must(t, w.Close())
	w.servedFrom(t, "Close", w.file.Path()).want(t, "Close", w.now())
}

func TestAFailedWriteOrSyncOfTheStopOrTheReplayLosesNothing(t *testing.T) {
	wantAll := func(t *testing.T, w *workload) {
		s := mustOpen(t, w.file.Path(), w.options)
		if servedBy(t, s).want(t, "the next start", w.now()); len(damageIn(t, s)) > 0 {
			t.Errorf("the next start: got %q, want no damage", damageIn(t, s))
		}
	}
	eachFailure(t, "the stop", func(t *testing.T, fail failing) {
		w := newShortLog(t)
		_ = fail(w, w.Close) // it may report the failure
		wantAll(t, w)
	})
	eachFailure(t, "the replay", func(t *testing.T, fail failing) {
		w := newShortLog(t)
		path := writeStore(t, w.crash())
		must(t, fail(w, func() (err error) { w.Store, err = Open(path, w.options); return err }))
		servedBy(t, w.Store).want(t, "the start", w.now())
		must(t, w.Close())
		wantAll(t, w)
	})
}

func TestTheOverlayIsServedWhileTheStoreIsReadOnly(t *testing.T) {
	disk, w := watchDisk(t), newWorkloadWithoutLog(t, 30)
	must(t, w.Close())
	var isReadOnly atomic.Bool
	o := w.options
	o.tuning.OpenFile = func(path string, flag int, mode os.FileMode) (*os.File, error) {
		if isReadOnly.Load() {
			return nil, unix.EROFS
		}
		return os.OpenFile(path, flag, mode)
	}
	w.Store = disk.follow(mustOpen(t, w.file.Path(), o))
	w.beginLog()
	w.do(w.everyChange()...)
	isReadOnly.Store(true)
	if _, err := disk.failCall(w, 1, unix.EROFS, w.add("refused", 100, "ann")); !errors.Is(err, storage.ErrReopening) {
		t.Fatalf("got %v, want %v", err, storage.ErrReopening)
	}
	awaitReadOnly(t, w.Store)
	servedBy(t, w.Store).want(t, "the read-only store", w.now())
	f, err := w.Copy(t.Context(), noProgress)
	w.servedFrom(t, "Copy", save(t, f, err)).want(t, "Copy", w.now())
	must(t, w.Close())
	servedBy(t, mustOpen(t, w.file.Path(), w.options)).want(t, "the next start", w.now())
}

// The commit has the overlay. A disk that is reset forgets it after the store has read it.
func TestTheOverlayOutlastsAFailedCommitThatTheDiskShowsOnlyForAWhile(t *testing.T) {
	disk, w := watchDisk(t), newWorkloadWithoutLog(t, 6)
	must(t, w.Close())
	var firstPages []byte
	o, opens := w.options, 0
	o.tuning.OpenFile = func(path string, flag int, mode os.FileMode) (*os.File, error) {
		if opens++; opens == 2 {
			return nil, unix.EROFS
		}
		f, err := os.OpenFile(path, flag, mode)
		if err == nil && opens == 3 {
			_, err = f.WriteAt(firstPages, 0)
		}
		return f, err
	}
	w.Store = disk.follow(mustOpen(t, w.file.Path(), o))
	w.beginLog()
	w.do(w.add("answered", 100, "ann"))
	firstPages = w.crash()[:2*pageBytes]
	syncs := 0
	err := disk.during(w.add("doubtful", 30_000, "ann"), func(isSync bool) unix.Errno {
		if isSync {
			if syncs++; syncs == 2 {
				return unix.EIO
			}
		}
		return 0
	})
	if !errors.Is(err, storage.ErrReopening) {
		t.Fatalf("got %v, want %v", err, storage.ErrReopening)
	}
	for errors.Is(w.CheckWriting(t.Context()), storage.ErrReopening) {
	}
	servedBy(t, w.Store).want(t, "the repair", w.now())
	must(t, w.Close())
	w.servedFrom(t, "Close", w.file.Path()).want(t, "Close", w.now())
}

// The task meets a damaged page once, as in a batch with another task that needs that page.
func TestAFailedSyncAfterADamagedPageStopsTheWriting(t *testing.T) {
	for failing := 1; failing <= 2; failing++ {
		t.Run(fmt.Sprint("sync ", failing), func(t *testing.T) {
			disk, w := watchDisk(t), newWorkloadWithoutLog(t, 6)
			disk.follow(w.Store)
			d, err := w.newDeposit([]storage.Envelope{{Recipients: []string{"ann"}, Body: labelled("doubtful", 100)}})
			must(t, err)
			runs, syncs := 0, 0
			deposit := d.task(func(t *txn) error {
				if runs++; runs == 1 {
					return guard.ErrPage
				}
				return t.deposit(d)
			})
			err = disk.during(func() error { return w.Store.do(t.Context(), deposit) }, func(isSync bool) unix.Errno {
				if isSync {
					if syncs++; syncs == failing {
						w.failed, _ = os.ReadFile(w.file.Path()) // an empty file fails the test
						return unix.EIO
					}
				}
				return 0
			})
			if !errors.Is(err, storage.ErrReopening) {
				t.Errorf("got %v, want %v", err, storage.ErrReopening)
			}
			w.wantOutcome(err)
		})
	}
}

func (s *Store) setFloor(t *testing.T, bytes int64) {
	must(t, s.onWriter(t, func() error { s.file.Space().Floor = bytes; return nil }))
}

// newScatteredOverlay returns a store on a small disk, whose overlay changes as many full leaves as it may, and whose
// file has no more free pages than the store insists on. want has the number of messages of each mailbox.
func newScatteredOverlay(t *testing.T, disk string) (s *Store, want map[string]int) {
	const mailboxes = 4000
	o := smallOptions()
	o.tuning.RedoPause = time.Nanosecond
	s, want = mustOpen(t, filepath.Join(disk, "holdmail.db"), o), map[string]int{}
	ids := map[string][]string{}
	for first := 0; first < mailboxes; first += 20 {
		var all []storage.Envelope
		for i := range 20 {
			all = append(all, storage.Envelope{Recipients: []string{boxName(first + i)}, Body: labelled("old", 200)})
		}
		added, err := s.Mailbox().AddAll(t.Context(), all)
		must(t, err)
		for i, id := range added {
			ids[boxName(first+i)], want[boxName(first+i)] = id, 1
		}
	}
	s.setFloor(t, 1<<40) // the file grows no more, and has no spare pages after these deposits
	for err := error(nil); !errors.Is(err, storage.ErrDiskFull); {
		_, err = s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: make([]byte, 30_000)})
	}
	s.setFloor(t, 0)
	must(t, s.Probe(t.Context()))
	random, longest := rand.New(rand.NewPCG(1, 1)), 0
	for i, box := range random.Perm(mailboxes) {
		name, before := boxName(box), s.logState(t).records
		if i%4 == 0 {
			s.mustAdd(t, labelled("new", 2000), name)
			want[name]++
		} else {
			s.mustRemove(t, name, ids[name])
			want[name]--
		}
		records := s.logState(t).records
		if records == 0 && before > 0 { // the overlay had become too large
			longest = before
		}
		if longest > 0 && records >= longest-1 {
			return s, want
		}
	}
	t.Fatal("the overlay never became too large")
	return nil, nil
}

func TestAScatteredOverlayIsCommittedOnAFullDisk(t *testing.T) {
	for _, name := range []string{"a stop", "a kill", "a probe"} {
		t.Run(name, func(t *testing.T) {
			disk := mountDisk(t, 64<<20)
			s, want := newScatteredOverlay(t, disk)
			path := s.file.Path()
			if name == "a kill" {
				path += ".killed"
				must(t, os.WriteFile(path, s.Crash(t), 0o600))
			}
			fillDisk(t, disk)
			switch name {
			case "a stop":
				must(t, s.Close())
				wantPlain(t, name, path)
				s = mustOpen(t, path, s.opts)
			case "a kill":
				s = mustOpen(t, path, s.opts)
			default:
				must(t, s.Probe(t.Context()))
			}
			if log := s.logState(t); log.records > 0 || log.hasLog() != (name == "a probe") {
				t.Error("the overlay is not committed")
			}
			for box, n := range want {
				if got := listIDs(t, s, box); len(got) != n {
					t.Errorf("%s has %d messages, want %d", box, len(got), n)
				}
			}
			s.mustRemove(t, "ann", listIDs(t, s, "ann"))
			if damaged := damageIn(t, s); len(damaged) > 0 {
				t.Errorf("got the damage %q, want none", damaged)
			}
			must(t, s.Close())
			wantPlain(t, name, path)
		})
	}
}
