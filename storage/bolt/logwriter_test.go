package bolt

import (
	"bytes"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/redo"
)

// A file without other free pages takes some of the first log's, so one later log needs a place of its own.
func TestTwentyRestartsGrowTheFileByOneLogAtMost(t *testing.T) {
	for _, killed := range []bool{false, true} {
		w := newWorkload(t, redo.Size/redo.BlockBytes)
		var sizes []int64
		for range 20 {
			w.do(w.add("kept", 100, "ann"))
			path := w.file.Path()
			if killed {
				path = writeStore(t, w.crash())
			}
			must(t, w.Close())
			w.Store = mustOpen(t, path, w.options)
			servedBy(t, w.Store).want(t, "a restart", w.now())
			w.do(w.remove("kept", "ann"))
			w.beginLog()
			sizes = append(sizes, fileBytes(t, path))
		}
		if sizes[19] > sizes[0]+redo.Size+pageBytes {
			t.Errorf("killed %v: got files of %v bytes, want one log more at most", killed, sizes)
		}
	}
}

func TestATaskThatChangesNothingLeavesTheLogAndTheFileAlone(t *testing.T) {
	w := newLoggedWorkload(t)
	ctx, before := t.Context(), w.crash()
	for name, change := range map[string]func() error{
		"CheckWriting":  func() error { return w.CheckWriting(ctx) },
		"RemoveExpired": func() error { return w.Mailbox().RemoveExpired(ctx) },
		"a missing row": w.setRow("x9", ""),
		"a second removal": func() error {
			_, err := w.Mailbox().Remove(ctx, "ann", w.history[0].id("mail ann", "old large"))
			return err
		},
		"a small refusal": w.deposit(storage.Envelope{Body: labelled("refused", 100), SpareBytes: 1 << 40}, "ann"),
		"a large refusal": w.deposit(storage.Envelope{Body: labelled("refused", 100_000), SpareBytes: 1 << 40}, "ann"),
	} {
		if err := change(); err != nil && !errors.Is(err, storage.ErrFull) {
			t.Errorf("%s: %v", name, err)
		}
		if now := w.crash(); !bytes.Equal(now, before) {
			t.Errorf("%s has changed the file", name)
			before = now
		}
	}
	w.do(w.add("next", 100, "ann"))
	servedBy(t, mustOpen(t, writeStore(t, w.crash()), w.options)).want(t, "a restart", w.now())
}

func TestProbeCommitsTheOverlayOnce(t *testing.T) {
	w := newShortLog(t)
	before := w.logState(t).commit
	must(t, w.Probe(t.Context()))
	if w.logState(t).records > 0 || w.logState(t).commit != before+1 || !w.logState(t).hasLog() {
		t.Errorf("got %d records and %d commits, want an empty log after one commit", w.logState(t).records, w.logState(t).commit-before)
	}
	raw := w.crash()
	clear(raw[w.logState(t).place.Offset+redo.BlockBytes:][:w.logState(t).place.Bytes-redo.BlockBytes])
	servedBy(t, mustOpen(t, writeStore(t, raw), w.options)).want(t, "the commit", w.now())
}

func TestCopiesAndCompactionsOfARunningStoreHaveTheOverlayAndNoLog(t *testing.T) {
	streamed := newLoggedWorkload(t, func(o *file.Tuning) { o.MaxMappedCopy = 1 })
	w := newLoggedWorkload(t, func(o *file.Tuning) { o.RedoPause = time.Nanosecond })
	for _, w := range []*workload{streamed, w} {
		f, err := w.Copy(t.Context(), noProgress)
		w.servedFrom(t, "Copy", save(t, f, err)).want(t, "Copy", w.now())
	}
	mustCompact(t, w.Store)
	w.servedFrom(t, "Compact", writeStore(t, w.crash())).want(t, "Compact", w.now())
	w.beginLog()
	w.do(w.add("after", 100, "ann"))
	servedBy(t, mustOpen(t, writeStore(t, w.crash()), w.options)).want(t, "a new log", w.now())
}

func TestSharesAndTheChangesToNotesFollowARecord(t *testing.T) {
	w := newWorkload(t, 30)
	version := w.changesSince(t, "").Version
	for i, change := range w.everyChange() {
		before := w.now()
		w.do(change)
		var want []string
		for _, key := range before.changedKeys(w.now()) {
			if id, ok := bytes.CutPrefix([]byte(key), []byte("note ")); ok && before[key] != "" {
				want = append(want, string(id))
			}
		}
		c := w.changesSince(t, version)
		if version = c.Version; !slices.Equal(append(c.Replaced, c.Removed...), want) || !c.Complete {
			t.Errorf("change %d: got %+v, want changes to the notes %q", i, c, want)
		}
		if _, err := w.Recount(t.Context()); err != nil || w.logState(t).records != i+1 {
			t.Errorf("change %d: got %v and %d records, want right shares and %d", i, err, w.logState(t).records, i+1)
		}
	}
}

// The log has room for three records, so the readers meet many commits.
func TestReadersSeeEachAnsweredChangeAndNeverGoBack(t *testing.T) {
	const changes = 40
	w := newWorkload(t, 3)
	must(t, w.Mailbox().RemoveExpired(t.Context()))
	var answered atomic.Int64
	var readers sync.WaitGroup
	for range 2 {
		readers.Go(func() {
			for seen := int64(0); seen < changes && t.Context().Err() == nil && !t.Failed(); {
				least := max(seen, answered.Load())
				totals, err := w.Totals(t.Context())
				seen = totals.Messages - int64(6*workloadBox+4)
				if most := answered.Load() + 1; err != nil || seen < least || seen > most {
					t.Errorf("got %d deposits, %v; want %d to %d", seen, err, least, most)
				}
			}
		})
	}
	t.Cleanup(readers.Wait)
	for range changes {
		must(t, w.add("counted", 10, "ann")())
		answered.Add(1)
	}
	readers.Wait()
}
