//go:build slow

package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redo"
)

// harm is a way in which a disk damages a part of a file.
type harm struct {
	name  string
	bytes int
	apply func(part []byte, offset int) error // it may affect only the calling goroutine
}

func harms() []harm {
	zeros := func(part []byte, _ int) error { clear(part); return nil }
	return []harm{
		{"zeros in a sector", diskSector, zeros},
		{"a changed bit", diskSector, func(part []byte, offset int) error { part[offset/diskSector*37%diskSector] ^= 4; return nil }},
		{"zeros in a block", redo.BlockBytes, zeros},
		{"a read error", redo.BlockBytes, func(part []byte, offset int) error { return failReads(offset, len(part)) }},
	}
}

func (h harm) inCopy(t *testing.T, raw []byte, offset int) []byte {
	raw = bytes.Clone(raw)
	must(t, h.apply(raw[offset:][:h.bytes], offset))
	return raw
}

// inFile harms the file of an open store, for the test and for the writer.
func (h harm) inFile(t *testing.T, s *Store, offset int) {
	f, err := os.OpenFile(s.file.Path(), os.O_RDWR, 0)
	must(t, err)
	defer f.Close()
	part := make([]byte, h.bytes)
	_, err = f.ReadAt(part, int64(offset))
	must(t, err)
	must(t, s.onWriter(t, func() error { return h.apply(bytes.Clone(part), offset) }))
	must(t, h.apply(part, offset))
	_, err = f.WriteAt(part, int64(offset))
	must(t, err)
}

// eachPartOfAShortLog calls test for each harm in each place. The short form leaves out most sectors: package redo has them all.
func eachPartOfAShortLog(t *testing.T, test func(t *testing.T, h harm, at int)) {
	for _, h := range harms() {
		step := h.bytes
		if step == diskSector {
			step *= sized(11, 1)
		}
		for at := 0; at < 6*redo.BlockBytes; at += step {
			t.Run(fmt.Sprint(h.name, " at ", at), func(t *testing.T) {
				skipSyncs(t)
				test(t, h, at)
			})
		}
	}
}

func TestDamageInTheLogOfACrashedFileCostsOneRecordAtMostAndIsReported(t *testing.T) {
	w := newShortLog(t)
	raw, offset := w.crash(), int(w.logState(t).place.Offset)
	eachPartOfAShortLog(t, func(t *testing.T, h harm, at int) {
		var mayLack []string
		if record := []int{1, 2, 2, 3, 0, 0}[at/redo.BlockBytes]; record > 0 {
			mayLack = w.history[record].changedKeys(w.history[record-1])
		}
		path := writeStore(t, h.inCopy(t, raw, offset+at))
		f, errCopy := CopyFile(t.Context(), path, noProgress)
		if errCopy == nil {
			f.Close()
		}
		var lost []string
		to := filepath.Join(t.TempDir(), "salvaged.db")
		_, err := Salvage(t.Context(), path, to, w.options, func(what string) { lost = append(lost, what) })
		must(t, err)
		s := mustOpen(t, path, w.options)
		got := servedBy(t, s)
		got.wantBut(t, "Open", w.now(), mayLack)
		servedBy(t, openUnverified(t, to, w.options)).want(t, "Salvage", got)
		isReported := []bool{s.file.View(format.CheckNothingLost) != nil, len(damageIn(t, s)) > 0, errors.Is(errCopy, storage.ErrDamaged), len(lost) > 0}
		if lacks := len(got.changedKeys(w.now())) > 0; slices.Contains(isReported, !isReported[0]) || lacks && !isReported[0] {
			t.Errorf("mail is missing: %v; the head, Verify, CopyFile and Salvage report damage: %v", lacks, isReported)
		}
	})
}

// openUnverified opens a store without verifying it, which failReads would prevent.
func openUnverified(t *testing.T, path string, o Options) *Store {
	s, err := openVerified(path, o)
	must(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

func TestDamageInTheLogOfARunningStoreCostsNothing(t *testing.T) {
	eachPartOfAShortLog(t, func(t *testing.T, h harm, at int) {
		w := newShortLog(t)
		h.inFile(t, w.Store, int(w.logState(t).place.Offset)+at)
		servedBy(t, w.Store).want(t, "the store", w.now())
		wouldLose := len(redo.Read(w.file.Space().File(), w.logState(t).place, w.names.Secret[:], uint64(w.logState(t).commit)).Records) < 3
		if damaged := damageIn(t, w.Store); wouldLose && len(damaged) == 0 {
			t.Error("a record is damaged, and Verify reports nothing")
		}
		s := mustOpen(t, writeStore(t, w.crash()), w.options)
		if servedBy(t, s).want(t, "a kill after the check", w.now()); s.file.View(format.CheckNothingLost) != nil {
			t.Errorf("a kill after the check: got %v, want no loss", s.file.View(format.CheckNothingLost))
		}
		w.do(w.add("later", 100, "ann"))
		must(t, w.Close())
		wantPlain(t, "Close", w.file.Path())
		servedBy(t, openUnverified(t, w.file.Path(), w.options)).want(t, "a stop", w.now())
	})
}

// recordOffsets returns where each record of a log that has seen no commit begins.
func (w *workload) recordOffsets() (offsets []int) {
	log := w.logState(w.t).place
	raw := w.crash()
	for at := int(log.Offset); at < int(log.Offset)+log.Bytes; at += redo.BlockBytes {
		first := raw[at+24:][:2] // in the head of a sector
		isUsed, index := !bytes.Equal(raw[at+16:][:8], make([]byte, 8)), raw[at+14:][:2]
		if isUsed && bytes.Equal(first, index) {
			offsets = append(offsets, at)
		}
	}
	if len(offsets) != w.logState(w.t).records {
		w.t.Fatalf("found %d records, want %d", len(offsets), w.logState(w.t).records)
	}
	return offsets
}

func TestAStoreGoesOnWithoutAnyOneRecordAndKeepsSayingSo(t *testing.T) {
	w := newLoggedWorkload(t)
	raw := w.crash()
	for i, offset := range w.recordOffsets() {
		t.Run(fmt.Sprint("change ", i), func(t *testing.T) {
			skipSyncs(t)
			damaged := bytes.Clone(raw)
			clear(damaged[offset:][:redo.BlockBytes])
			path, affected := writeStore(t, damaged), w.history[i].changedKeys(w.history[i+1])
			w.wantRefusals(t, path)
			got, lost := w.salvage(t, path)
			if got.wantBut(t, "Salvage", w.now(), affected); !slices.ContainsFunc(lost, func(s string) bool { return strings.Contains(s, "last changes") }) {
				t.Errorf("Salvage: got the losses %q, want the last changes", lost)
			}

			after := &workload{t: t, options: w.options, clock: w.laterClock()}
			after.options.Clock = after.clock
			after.Store = mustOpen(t, path, after.options)
			after.history = []served{servedBy(t, after.Store)}
			after.now().wantBut(t, "Open", w.now(), affected)
			after.wantUsable(w.history, affected)
			if i%sized(6, 1) == 0 {
				after.wantLossReported()
			}
		})
	}
}

// laterClock returns a clock that a test can advance without affecting others.
func (w *workload) laterClock() *clock.Fake {
	c := clock.NewFake(createdAt())
	c.Advance(w.clock.Now().Sub(createdAt()))
	return c
}

func (w *workload) wantRefusals(t *testing.T, path string) {
	t.Helper()
	if _, err := CopyFile(t.Context(), path, noProgress); !errors.Is(err, storage.ErrDamaged) {
		t.Errorf("CopyFile: got %v, want %v", err, storage.ErrDamaged)
	}
	if _, err := PrepareRestore(t.Context(), path, filepath.Join(t.TempDir(), "holdmail.db"), w.options); !errors.Is(err, storage.ErrDamaged) {
		t.Errorf("PrepareRestore: got %v, want %v", err, storage.ErrDamaged)
	}
}

// wantUsable adds mail, removes what has come back for ann, and lets the rest expire.
func (w *workload) wantUsable(earlier []served, affected []string) {
	t, ctx := w.t, w.t.Context()
	w.do(w.add("new", 100, "ann", "bob", "cid"), func() error { _, err := w.deliver(t, labelled("new", 100), "hook"); return err })
	added := w.now().changedKeys(w.history[0])
	for _, key := range added {
		if slices.ContainsFunc(earlier, func(a served) bool { return a[key] != "" }) || len(added) != 4 {
			t.Errorf("got %s among %d changes, want 4 new ids", key, len(added))
		}
	}
	w.do(w.remove("new", "ann"))
	for _, key := range affected {
		if f := strings.Fields(key); f[0] == "mail" && f[1] == "ann" && w.now()[key] != "" {
			w.do(func() error { _, err := w.Mailbox().Remove(ctx, f[1], f[2:]); return err })
			if got := w.now().changedKeys(w.history[len(w.history)-2]); !slices.Contains(got, key) {
				t.Errorf("removing %s has changed %q", key, got)
			}
		}
	}
	w.now().wantBut(t, "after the removals", w.history[0], slices.Concat(affected, added))
	w.clock.Advance(2 * time.Hour)
	w.do(func() error { return errors.Join(w.Mailbox().RemoveExpired(ctx), w.Hooks().RemoveExpired(ctx)) })
	if n := w.now().count("mail", "note", "delivery"); n > 0 {
		t.Errorf("after the expiry: got %v, want no mail", w.now())
	}
	must(t, w.file.View(func(tx *layered.Tx) error {
		for _, l := range []recordLog{w.mailLog(tx, 0), w.hookLog(tx, 0)} {
			if key, _, ok, err := l.next(l.all(), []byte{0}); ok || err != nil {
				t.Errorf("after the expiry: %s still has the record %x, %v", l.layout.Records, key, err)
			}
		}
		return nil
	}))
	w.do(w.add("after the expiry", 100, "ann", "bob", "cid"))
}

func (w *workload) wantLossReported() {
	t := w.t
	for _, next := range []func(){
		func() {},
		func() { w.Store = mustOpen(t, writeStore(t, w.crash()), w.options) },
		func() { mustCompact(t, w.Store) },
		func() { must(t, w.Close()); w.Store = mustOpen(t, w.file.Path(), w.options) },
	} {
		next()
		_, errCopy := w.Copy(t.Context(), noProgress)
		if !errors.Is(w.file.View(format.CheckNothingLost), storage.ErrDamaged) || !errors.Is(errCopy, storage.ErrDamaged) || len(damageIn(t, w.Store)) == 0 {
			t.Errorf("the head = %v, Copy = %v, Verify = %q; want damage from each", w.file.View(format.CheckNothingLost), errCopy, damageIn(t, w.Store))
		}
	}
	must(t, w.Close())
	got, lost := w.salvage(t, w.file.Path())
	if got.wantBut(t, "a late Salvage", w.now(), nil); len(lost) == 0 {
		t.Error("a late Salvage reports nothing")
	}
}

// pagesBesideTheLog returns all pages that bbolt has used, except for those of the log.
func (w *workload) pagesBesideTheLog() (ids []int) {
	log := w.logState(w.t).place
	must(w.t, w.file.View(func(tx *layered.Tx) error {
		for id := range int(tx.Size() / pageBytes) {
			if at := int64(id) * pageBytes; at < log.Offset || at >= log.Offset+int64(log.Bytes) {
				ids = append(ids, id)
			}
		}
		return nil
	}))
	return ids
}

// pagesInUse leaves out the free ones, and in the short form some leaves of the mail.
func (w *workload) pagesInUse() []int {
	raw := w.crash()
	f := pages.Open(bytes.NewReader(raw), int64(len(raw)))
	states, err := f.States()
	must(w.t, err)
	must(w.t, f.Verify(w.t.Context(), states[0], func(err error) error { return err }))
	return slices.DeleteFunc(w.pagesBesideTheLog(), func(id int) bool {
		isFree, isAlike := id >= 2 && !f.Seen(pages.ID(id)), bytes.Count(raw[id*pageBytes:][:pageBytes], []byte("old ")) > 5
		return isFree || isAlike && id%sized(3, 1) != 0
	})
}

func zeroPage() harm { return harms()[2] }

// These are the first two pages, the root, the page before the log, and all trees.
func TestADamagedPageOfACrashedFileLosesNothingInSilence(t *testing.T) {
	w := newLoggedWorkload(t)
	raw := w.crash()
	for _, id := range w.pagesInUse() {
		t.Run(fmt.Sprint("page ", id), func(t *testing.T) {
			skipSyncs(t)
			path := writeStore(t, zeroPage().inCopy(t, raw, id*pageBytes))
			got, lost := w.salvage(t, path)
			if len(lost) == 0 {
				got.want(t, "Salvage without a report", w.now())
			}
			for _, key := range w.now().changedKeys(w.history[0]) {
				if w.now()[key] != "" && got[key] != w.now()[key] {
					t.Errorf("Salvage: %s of the log is %q, want %q; it reports %q", key, got[key], w.now()[key], lost)
				}
			}
			s, err := Open(path, w.options)
			if errors.Is(err, storage.ErrDamaged) {
				return
			}
			must(t, err)
			defer s.Close()
			if len(damageIn(t, s)) == 0 {
				servedBy(t, s).want(t, "Open without a report", w.now())
			}
		})
	}
}

func TestADamagedPageBelowTheOverlayStopsNoOtherMailbox(t *testing.T) {
	for _, id := range newLoggedWorkload(t).pagesInUse() {
		t.Run(fmt.Sprint("page ", id), func(t *testing.T) {
			skipSyncs(t)
			w := newLoggedWorkload(t)
			answered := w.now()
			zeroPage().inFile(t, w.Store, id*pageBytes)
			if id < 2 { // bbolt may fall back to the commit before, so the store must stop
				_ = w.Probe(t.Context())
				w.wantAllOrAReport(answered)
				return
			}
			if err := errors.Join(w.Probe(t.Context()), w.file.Ready()); err != nil || w.logState(t).records > 0 {
				t.Fatalf("got %v and %d records, want a commit of the overlay", err, w.logState(t).records)
			}
			got, _ := readServed(t, w.Store)
			for _, key := range answered.changedKeys(w.history[0]) {
				if got[key] != answered[key] {
					t.Errorf("%s of the log is %q, want %q", key, got[key], answered[key])
				}
			}
			w.wantAllOrAReport(answered)
		})
	}
}

// wantAllOrAReport stops the store, and checks its file.
func (w *workload) wantAllOrAReport(answered served) {
	t := w.t
	_ = w.Close() // it may fail for the damage
	if got, lost := w.salvage(t, w.file.Path()); len(lost) == 0 {
		got.want(t, "Salvage without a report", answered)
	}
	s, err := Open(w.file.Path(), w.options)
	if errors.Is(err, storage.ErrDamaged) {
		return
	}
	must(t, err)
	defer s.Close()
	if len(damageIn(t, s)) == 0 {
		servedBy(t, s).want(t, "Open without a report", answered)
	}
}

// leavesOf returns the leaf that has a body, and any old version of it.
func (w *workload) leavesOf(label string) []int {
	raw := w.crash()
	return slices.DeleteFunc(w.pagesBesideTheLog(), func(id int) bool { return !bytes.Contains(raw[id*pageBytes:][:pageBytes], []byte(label+":")) })
}

// restartAndZeroLeafOf kills and starts the store. A leaf goes bad after the start has verified it, and before the commit
// of the log.
func (w *workload) restartAndZeroLeafOf(label string) {
	path, s := writeStore(w.t, w.crash()), newStore(w.options)
	_, err := s.start(file.Open(w.t.Context(), path, s.opts.ofFile(), func(f *file.File) (file.Tables, error) {
		for _, id := range w.leavesOf(label) {
			if _, err := f.Space().File().WriteAt(make([]byte, pageBytes), int64(id)*pageBytes); err != nil {
				return nil, err
			}
		}
		return s.load(f)
	}))
	must(w.t, err)
	w.t.Cleanup(func() { s.Close() })
	w.Store = s
}

func TestALeafThatGoesBadAfterAChangeToItIsRepaired(t *testing.T) {
	for name, next := range map[string]func(*workload){
		"a stop":          func(*workload) {},
		"other mailboxes": func(w *workload) { w.do(w.add("small", 100, "bob"), w.add("very large", 30_000, "bob")) },
		"a change to it":  func(w *workload) { w.do(w.remove("old 31", boxName(31%workloadBox))) },
		"a compaction":    func(w *workload) { mustCompact(w.t, w.Store) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorkload(t, 8)
			w.do(w.remove("old 30", boxName(30%workloadBox)))
			before := w.now()
			for _, id := range w.leavesOf("old 30") {
				zeroPage().inFile(t, w.Store, id*pageBytes)
			}
			next(w)
			must(t, w.Close())
			got := w.servedFrom(t, "Close", w.file.Path())
			got.wantBut(t, "Close", before, slices.DeleteFunc(got.changedKeys(before), func(key string) bool {
				return before[key] != "" && !strings.HasPrefix(before[key], "old 31:")
			}))
		})
	}
}

func TestAnOverlayThatCannotBeCommittedIsShownAndLeftToSalvage(t *testing.T) {
	w := newWorkload(t, 8)
	w.do(w.remove("old 30", boxName(30%workloadBox)), w.add("logged", 100, "ann"))
	w.restartAndZeroLeafOf("old 30")
	for _, err := range []error{w.Probe(t.Context()), w.Mailbox().Ready(t.Context()), w.add("refused", 100, "bob")()} {
		if !errors.Is(err, storage.ErrDamaged) || !strings.Contains(err.Error(), "keeps all changes from being written") {
			t.Errorf("got %v, want that no change can be written", err)
		}
	}
	if err := w.CheckWriting(t.Context()); err != nil {
		t.Errorf("CheckWriting: got %v, want nil, because a restart would not help", err)
	}
	if got, _ := readServed(t, w.Store); got.id("mail ann", "logged") == nil {
		t.Error("the mail in the log is not served")
	}
	must(t, w.Close())
	if got, lost := w.salvage(t, w.file.Path()); got.id("mail ann", "logged") == nil || got.id("mail bob", "refused") != nil || len(lost) == 0 {
		t.Errorf("Salvage: got %v and the losses %q, want the mail in the log and a report", got, lost)
	}
}
