//go:build slow

package bolt

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
)

// failCall makes a change, whose write or sync with this number fails. It reports whether there were so many.
func (d *watchedDisk) failCall(number int, errno unix.Errno, change func() error) (reached bool, err error) {
	calls := 0
	err = d.during(change, func(bool) unix.Errno {
		if calls++; calls == number {
			return errno
		}
		return 0
	})
	return calls >= number, err
}

func TestAFailedWriteOrSyncLosesNothingAndRefusesNothingThatThenExists(t *testing.T) {
	for name, prepare := range map[string]func(t *testing.T) (w *workload, size int){
		"creating the log": func(t *testing.T) (*workload, int) { return newWorkloadWithoutLog(t, 6), 100 },
		"a record":         func(t *testing.T) (*workload, int) { return newShortLog(t), 5000 },
		"a full log":       func(t *testing.T) (*workload, int) { return newShortLog(t), 9000 },
	} {
		for _, errno := range []unix.Errno{unix.EIO, unix.ENOSPC} {
			for number, reached := 1, true; reached; number++ {
				reached = false
				t.Run(fmt.Sprint(name, ", ", errno, ", call ", number), func(t *testing.T) {
					disk := watchDisk(t)
					w, size := prepare(t)
					var err error
					reached, err = disk.failCall(number, errno, w.add("doubtful", size, "ann"))
					w.wantOutcome(err)
				})
			}
		}
	}
}

// wantOutcome checks a store after the deposit of "doubtful" has ended with err.
func (w *workload) wantOutcome(err error) {
	t := w.t
	killed := mustOpen(t, writeStore(t, w.crash()), w.options)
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
	if want("a kill", atOnce); killed.view(checkNothingLost) != nil {
		t.Errorf("a kill: %v", killed.view(checkNothingLost))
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
	w.servedFrom(t, "Close", w.path).want(t, "Close", w.now())
}

func TestAFailedWriteOrSyncOfTheStopOrTheReplayLosesNothing(t *testing.T) {
	for _, name := range []string{"the stop", "the replay"} {
		for _, errno := range []unix.Errno{unix.EIO, unix.ENOSPC} {
			for number, reached := 1, true; reached; number++ {
				reached = false
				t.Run(fmt.Sprint(name, ", ", errno, ", call ", number), func(t *testing.T) {
					disk, w := watchDisk(t), newShortLog(t)
					change := w.Close
					if name == "the replay" {
						path := writeStore(t, w.crash())
						change = func() error { w.Store = mustOpen(t, path, w.options); return nil }
					}
					reached, _ = disk.failCall(number, errno, change) // Close may report the failure
					if name == "the replay" {
						servedBy(t, w.Store).want(t, name, w.now())
						must(t, w.Close())
					}
					s := mustOpen(t, w.path, w.options)
					if servedBy(t, s).want(t, "the next start", w.now()); len(damageIn(t, s)) > 0 {
						t.Errorf("the next start: got %q, want no damage", damageIn(t, s))
					}
				})
			}
		}
	}
}

func TestTheOverlayIsServedWhileTheStoreIsReadOnly(t *testing.T) {
	disk, w := watchDisk(t), newWorkloadWithoutLog(t, 30)
	must(t, w.Close())
	var isReadOnly atomic.Bool
	o := w.options
	o.openFile = func(path string, flag int, mode os.FileMode) (*os.File, error) {
		if isReadOnly.Load() {
			return nil, unix.EROFS
		}
		return os.OpenFile(path, flag, mode)
	}
	w.Store = mustOpen(t, w.path, o)
	w.beginLog()
	w.do(w.everyChange()...)
	isReadOnly.Store(true)
	if _, err := disk.failCall(1, unix.EROFS, w.add("refused", 100, "ann")); !errors.Is(err, storage.ErrReopening) {
		t.Fatalf("got %v, want %v", err, storage.ErrReopening)
	}
	awaitReadOnly(t, w.Store)
	servedBy(t, w.Store).want(t, "the read-only store", w.now())
	f, err := w.Copy(t.Context(), noProgress)
	w.servedFrom(t, "Copy", save(t, f, err)).want(t, "Copy", w.now())
	must(t, w.Close())
	servedBy(t, mustOpen(t, w.path, w.options)).want(t, "the next start", w.now())
}

// newScatteredOverlay returns a store on a small disk, whose overlay changes as many full leaves as it may, and whose
// file has no more free pages than the store insists on. want has the number of messages of each mailbox.
func newScatteredOverlay(t *testing.T, disk string) (s *Store, want map[string]int) {
	const mailboxes = 4000
	s, want = mustOpen(t, filepath.Join(disk, "holdmail.db"), smallOptions()), map[string]int{}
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
	s.writer.space.Floor = 1 << 40 // the file grows no more, and has no spare pages after these deposits
	for err := error(nil); !errors.Is(err, storage.ErrDiskFull); {
		_, err = s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: make([]byte, 30_000)})
	}
	s.writer.space.Floor, s.writer.redoEnded = 0, time.Time{}
	must(t, s.Probe(t.Context()))
	random, longest := rand.New(rand.NewPCG(1, 1)), 0
	for i, box := range random.Perm(mailboxes) {
		name, before := boxName(box), s.overlay.Load().Records()
		if i%4 == 0 {
			s.mustAdd(t, labelled("new", 2000), name)
			want[name]++
		} else {
			s.mustRemove(t, name, ids[name])
			want[name]--
		}
		records := s.overlay.Load().Records()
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
			disk := mountDisk(t, 40<<20)
			s, want := newScatteredOverlay(t, disk)
			path := s.path
			if name == "a kill" {
				path += ".killed"
				must(t, os.WriteFile(path, bytesOf(t, s.path), 0o600))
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
			if s.overlay.Load() != nil {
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
