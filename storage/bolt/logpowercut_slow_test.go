//go:build slow

package bolt

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/bolt/internal/file"
)

const (
	diskSector  = 512
	pageSectors = pageBytes / diskSector
)

// powerCut is a moment at which the disk has a file, and may have any of the sectors that were written since.
type powerCut struct {
	name            string
	synced, written []byte // without the zeros at their end
	size            int
	allowed         []served
	isCommit        bool
}

// file returns the file with the written sectors for which keep is true.
func (c powerCut) file(keep func(sector int) bool) []byte {
	raw, written := make([]byte, c.size), make([]byte, c.size)
	copy(raw, c.synced)
	copy(written, c.written)
	for at := 0; at < max(len(c.synced), len(c.written)); at += diskSector {
		if sector := written[at:][:diskSector]; !bytes.Equal(sector, raw[at:][:diskSector]) && keep(at/diskSector) {
			copy(raw[at:], sector)
		}
	}
	return raw
}

// cutRecorder makes a powerCut of each sync.
type cutRecorder struct {
	*workload
	disk   *watchedDisk
	synced []byte
	cuts   []powerCut
}

func newCutRecorder(t *testing.T, blocks int) *cutRecorder {
	r := &cutRecorder{disk: watchDisk(t), workload: newWorkloadWithoutLog(t, blocks)}
	r.disk.follow(r.Store)
	r.synced = withoutZeros(r.crash())
	return r
}

func withoutZeros(raw []byte) []byte { return bytes.Clone(bytes.TrimRight(raw, "\x00")) }

// record makes a change to the file at path, and wants so many syncs, unless that is 0.
func (r *cutRecorder) record(name, path string, syncs int, change func() error) {
	r.t.Helper()
	first, before := len(r.cuts), r.now()
	r.do(func() error {
		return r.disk.during(r.settled(change), func(isSync bool) unix.Errno {
			if isSync {
				raw, err := os.ReadFile(path)
				if err != nil {
					return unix.EIO
				}
				written := withoutZeros(raw)
				r.cuts = append(r.cuts, powerCut{fmt.Sprint(name, ", sync ", len(r.cuts)-first+1), r.synced, written, len(raw), nil, false})
				r.synced = written
				r.clock.Advance(time.Millisecond)
			}
			return 0
		})
	})
	for i := first; i < len(r.cuts); i++ {
		r.cuts[i].allowed, r.cuts[i].isCommit = []served{before, r.now()}, len(r.cuts) > first+1
	}
	if got := len(r.cuts) - first; got == 0 || syncs > 0 && got != syncs {
		r.t.Fatalf("%s: got %d syncs, want %d", name, got, syncs)
	}
	if raw := bytesOf(r.t, path); !bytes.Equal(withoutZeros(raw), r.synced) {
		r.t.Fatalf("%s was answered with writes that are not synced", name)
	}
}

// recordCuts goes through the life of three logs.
func recordCuts(t *testing.T) *cutRecorder {
	r := newCutRecorder(t, 16)
	path := r.file.Path()
	r.record("creating the log", path, 4, r.setRow("x0", "begins the log"))
	for i, change := range r.everyChange() { // they fill the log once
		r.record(fmt.Sprint("change ", i), path, 0, change)
	}
	r.record("a large deposit", path, 2, r.add("very large", 30_000, "ann"))
	r.record("a record of three blocks", path, 1, r.add("three blocks", 9000, "ann"))
	r.record("the stop", path, 4, func() error {
		if err := r.Close(); err != nil {
			return err
		}
		r.Store = r.disk.follow(mustOpen(t, path, r.options))
		return nil
	})
	r.record("creating the second log", path, 0, r.add("second log", 100, "bob"))
	r.record("a record in the second log", path, 1, r.remove("small", "ann"))
	path = writeStore(t, r.crash())
	r.record("the replay", path, 2, func() error {
		r.Store = r.disk.follow(mustOpen(t, path, r.options))
		return nil
	})
	r.record("creating the third log", path, 0, r.add("third log", 100, "bob"))
	return r
}

func TestEveryCommandHasAllThatWasAnsweredAfterAPowerCut(t *testing.T) {
	r := recordCuts(t)
	for i, c := range r.cuts {
		if isAlike := strings.HasPrefix(c.name, "change") && !c.isCommit; isAlike && i%sized(5, 1) != 0 {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			skipSyncs(t)
			random := rand.New(rand.NewPCG(firstSeed(), uint64(i)))
			for round := range sized(1, 12) {
				// A commit that lacks only one page or sector looks most like a whole one.
				var changed []int
				c.file(func(sector int) bool { changed = append(changed, sector); return false })
				lacking := changed[random.IntN(len(changed))]
				keep := []func(int) bool{
					func(int) bool { return random.IntN(2) == 0 },
					func(sector int) bool { return sector != lacking },
					func(sector int) bool { return sector/pageSectors != lacking/pageSectors },
					func(int) bool { return true },
				}[(i+round)%4]
				r.wantInEveryCommand(t, c.file(keep), c.allowed)
			}
		})
	}
}

// The root of such a commit is the newest in the file, although the first two pages do not name it.
func TestSalvagePrefersTheLogToACommitThatLacksASector(t *testing.T) {
	r := newCutRecorder(t, 2)
	r.record("creating the log", r.file.Path(), 4, r.setRow("x0", "begins the log"))
	r.record("a record", r.file.Path(), 1, r.add("first", 1500, "ann"))
	r.record("a record", r.file.Path(), 1, r.add("second", 3000, "bob"))
	r.record("emptying the log", r.file.Path(), 2, r.add("third", 100, "cid"))
	for _, c := range []powerCut{r.cuts[0], r.cuts[2], r.cuts[6]} {
		t.Run(c.name, func(t *testing.T) {
			skipSyncs(t)
			var changed []int
			c.file(func(sector int) bool { changed = append(changed, sector); return false })
			for i, lacking := range changed {
				var unit int
				switch {
				case i == 0 || changed[i-1]/pageSectors != lacking/pageSectors:
					unit = pageSectors
				case i%sized(11, 1) == 0:
					unit = 1
				default:
					continue
				}
				got, lost := r.salvageAfterCut(t, writeStore(t, c.file(func(sector int) bool { return sector/unit != lacking/unit })))
				if got.want(t, fmt.Sprint("without sector ", lacking), c.allowed...); len(lost) > 0 {
					t.Errorf("without %d sectors at %d: got the losses %q, want none", unit, lacking, lost)
				}
			}
		})
	}
}

// salvage returns what the new store has, and what was reported.
func (w *workload) salvage(t *testing.T, path string) (got served, lost []string) {
	t.Helper()
	to := filepath.Join(t.TempDir(), "salvaged.db")
	_, err := Salvage(t.Context(), path, to, w.options, func(what string) { lost = append(lost, what) })
	must(t, err)
	return w.servedFrom(t, "Salvage", to), lost
}

// salvageAfterCut is salvage without the report of the commit that a power cut has interrupted.
func (w *workload) salvageAfterCut(t *testing.T, path string) (got served, lost []string) {
	t.Helper()
	got, lost = w.salvage(t, path)
	return got, slices.DeleteFunc(lost, func(what string) bool {
		return strings.HasPrefix(what, "a last commit, which may never have been confirmed")
	})
}

// streamFile is CopyFile as it works for a large file on a 32-bit board.
func (w *workload) streamFile(t *testing.T, path string) (copied *os.File, err error) {
	o := w.options.ofFile()
	o.MaxMappedCopy = 1
	err = file.Read(t.Context(), path, o, func(f *file.File) error {
		copied, err = f.Copy(t.Context(), noProgress)
		return err
	})
	return copied, err
}

func (a served) count(kinds ...string) (n int64) {
	for key := range a {
		if kind, _, _ := strings.Cut(key, " "); slices.Contains(kinds, kind) {
			n++
		}
	}
	return n
}

func (w *workload) wantInEveryCommand(t *testing.T, raw []byte, allowed []served) {
	t.Helper()
	ctx, path := t.Context(), writeStore(t, raw)
	s := mustOpen(t, writeStore(t, raw), w.options)
	defer s.Close()
	want := servedBy(t, s)
	want.want(t, "Open", allowed...)
	if damaged := damageIn(t, s); s.file.Damages.Count() > 0 || len(damaged) > 0 {
		t.Errorf("Verify: got %q, want no damage", damaged)
	}
	var copies int64
	for e, err := range s.Transfer().Envelopes(ctx) {
		must(t, err)
		copies += int64(len(e.Copies))
	}
	if copies != want.count("mail") {
		t.Errorf("Transfer: got %d copies, want %d", copies, want.count("mail"))
	}
	mustCompact(t, s)
	must(t, s.Close())
	w.servedFrom(t, "Compact", s.file.Path()).want(t, "Compact", want)

	w.wantInSummaries(t, path, s.file.Path(), want)
	if found, err := CheckFile(ctx, path, w.options); err != nil || len(found.Damaged) > 0 || found.Held.Messages < want.count("mail") {
		t.Errorf("CheckFile: got %+v, %v; want %d messages and no damage", found, err, want.count("mail"))
	}
	f, err := CopyFile(ctx, path, noProgress)
	w.servedFrom(t, "CopyFile", save(t, f, err)).want(t, "CopyFile", want)
	f, err = w.streamFile(t, path)
	w.servedFrom(t, "a streamed copy", save(t, f, err)).want(t, "a streamed copy", want)
	salvaged, lost := w.salvageAfterCut(t, path)
	if salvaged.want(t, "Salvage", allowed...); len(lost) > 0 {
		t.Errorf("Salvage: got the losses %q, want none", lost)
	}
	r, err := PrepareRestore(ctx, path, path, w.options)
	must(t, err)
	defer r.Close()
	if !r.Known || r.Newer > 0 || len(r.Returning) > 0 {
		t.Errorf("PrepareRestore of the file over itself: got %+v, want no difference", r)
	}
	w.servedFrom(t, "PrepareRestore", r.copy.Path()).want(t, "PrepareRestore", want)
	if !bytes.Equal(bytesOf(t, path), raw) {
		t.Error("a reader has changed the file")
	}
}

// wantInSummaries checks the functions that read only a few pages. same is a plain file with the same mail.
func (w *workload) wantInSummaries(t *testing.T, path, same string, want served) {
	t.Helper()
	must(t, Inspect(t.Context(), path))
	if empty, err := IsEmpty(path); empty || err != nil {
		t.Errorf("IsEmpty: got %v, %v; want false", empty, err)
	}
	waiting, err := ReadWaiting(path, w.clock, 1000, "x1")
	var copies int64
	for _, r := range waiting.Records {
		copies += r.Copies
	}
	if err != nil || copies != want.count("mail", "delivery") || waiting.HasRow != (want["row x1"] != "") {
		t.Errorf("ReadWaiting: got %d copies, the row %v, %v; want %d, and the row %q", copies, waiting.HasRow, err, want.count("mail", "delivery"), want["row x1"])
	}
	if later, sameStore, err := HasLaterMail(same, path); later || !sameStore || err != nil {
		t.Errorf("HasLaterMail: got %v, %v, %v; want the same store without later mail", later, sameStore, err)
	}
}

func TestAStoreWhoseOnlyMailIsInTheLogIsNotEmpty(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	s.mustRemove(t, "ann", s.mustAdd(t, []byte("removed"), "ann"))
	must(t, s.Probe(t.Context()))
	before := writeStore(t, s.Crash(t))
	s.mustAdd(t, []byte("logged"), "ann")
	after := writeStore(t, s.Crash(t))
	for path, want := range map[string]bool{before: true, after: false} {
		if got, err := IsEmpty(path); got != want || err != nil {
			t.Errorf("IsEmpty: got %v, %v; want %v", got, err, want)
		}
	}
	if later, _, err := HasLaterMail(after, before); !later || err != nil || s.logState(t).records == 0 {
		t.Errorf("HasLaterMail: got %v, %v; want later mail in the log", later, err)
	}
}

// bbolt itself shows a commit during its last sync. A reader that waited for the writer would hang here.
func TestNoReaderSeesAChangeBeforeItsLastSyncHasEnded(t *testing.T) {
	disk, w := watchDisk(t), newWorkload(t, 2) // one change in three is a commit
	disk.follow(w.Store)
	for i, change := range append(w.everyChange(), w.add("very large", 30_000, "ann")) {
		before, syncs := w.now(), 0
		w.do(func() error {
			return disk.during(w.settled(change), func(isSync bool) unix.Errno {
				if !isSync {
					return 0
				}
				got, err := readServed(t, w.Store)
				if err != nil {
					t.Error(err)
				}
				syncs++
				got.want(t, fmt.Sprint("change ", i, ", sync ", syncs), before)
				return 0
			})
		})
	}
}

// A reader that waited for the writer would hang here.
func TestReadersDoNotWaitWhileTheFileOutgrowsItsMapping(t *testing.T) {
	disk, o := watchDisk(t), smallOptions()
	o.Caps.RecipientBytes, o.Caps.TotalBytes = 1<<30, 1<<30
	var limit unix.Rlimit // with any limit, the first mapping has 64 MiB
	must(t, unix.Getrlimit(unix.RLIMIT_AS, &limit))
	must(t, unix.Setrlimit(unix.RLIMIT_AS, &unix.Rlimit{Cur: min(limit.Cur, 1<<62), Max: limit.Max}))
	s := disk.follow(mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o))
	must(t, unix.Setrlimit(unix.RLIMIT_AS, &limit))
	s.mustAdd(t, []byte("hello"), "ann")
	deposit := func() error {
		s.mustAdd(t, make([]byte, 3<<20), "bob")
		s.awaitWriter(t)
		return nil
	}
	for s.file.Space().Size() < 80<<20 {
		must(t, disk.during(deposit, func(isSync bool) unix.Errno {
			if isSync {
				wantMail(t, s, "ann", []byte("hello"))
			}
			return 0
		}))
	}
}
