//go:build slow

package bolt

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/overlay"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/redo"
)

func (a served) bodiesOf(kind string) (bodies []string) {
	for key, value := range a {
		if strings.HasPrefix(key, kind+" ") {
			bodies = append(bodies, value)
		}
	}
	slices.Sort(bodies)
	return bodies
}

func TestSalvageFindsRecordsWithoutAnyHeadAndCallsThemUnverified(t *testing.T) {
	skipSyncs(t)
	w := newShortLog(t)
	for name, isGone := range map[string]func(page []byte) bool{
		"no head":       func(page []byte) bool { return bytes.Contains(page, w.names.Secret[:]) },
		"no other page": func([]byte) bool { return true },
	} {
		raw := w.crash()
		for _, id := range w.pagesBesideTheLog() {
			if page := raw[id*pageBytes:][:pageBytes]; isGone(page) {
				clear(page)
			}
		}
		got, lost := w.salvage(t, writeStore(t, raw))
		for _, key := range w.now().changedKeys(w.history[0]) { // the ids are others without the secret
			if body := w.now()[key]; !slices.Contains(got.bodiesOf("mail"), body) {
				t.Errorf("%s: %s is missing", name, body)
			}
		}
		if name == "no head" && len(got.bodiesOf("mail")) < len(w.now().bodiesOf("mail")) {
			t.Errorf("%s: got %d messages, want %d", name, got.count("mail"), w.now().count("mail"))
		}
		if !slices.ContainsFunc(lost, func(s string) bool { return strings.Contains(s, "unverified") }) {
			t.Errorf("%s: got the losses %q, want that the log is unverified", name, lost)
		}
	}
}

func TestSalvageIgnoresTheRemainsOfEarlierLogs(t *testing.T) {
	skipSyncs(t)
	w := newShortLog(t)
	log := w.logState(t).place
	remains := w.crash()[log.Offset:][:log.Bytes]
	must(t, w.Close())
	w.Store = mustOpen(t, w.file.Path(), w.options)
	w.do(w.remove("first", "ann"), w.remove("second", "bob"), w.add("fourth", 100, "ann"))
	crashed := w.crash()
	must(t, w.Close())
	for name, raw := range map[string][]byte{"crashed": crashed, "closed": w.crash()} {
		copy(raw[len(raw)/pageBytes*pageBytes-len(remains):], remains)
		got, lost := w.salvage(t, writeStore(t, raw))
		if got.want(t, name, w.now()); len(lost) > 0 {
			t.Errorf("%s: got the losses %q, want none", name, lost)
		}
	}
}

type bytesAt []byte

func (b bytesAt) WriteAt(p []byte, at int64) (int, error) { return copy(b[at:], p), nil }

// The imitation sets a row and a late clock. It begins a page of the file.
func TestSalvageIgnoresABodyThatImitatesALog(t *testing.T) {
	skipSyncs(t)
	w := newShortLog(t)
	b, later := overlay.Begin(nil), mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), w.options)
	b.Put(overlay.Path{format.OptionalBucket, format.RowBucket}, []byte("x7"), format.EncodeRow([]byte("x7"), []byte("imitated")))
	b.Put(overlay.Path{format.HeadBucket}, format.ClockKey, append([]byte{0, 0, 0, 1}, later.file.Age.Save()[4:]...))
	writer, imitation := redo.New([]byte("another secret"), 2*redo.BlockBytes)
	must(t, writer.Append(bytesAt(imitation), 1<<40, b.Record()))
	deposit := func(padding int) (offset int) {
		body := slices.Concat(labelled(fmt.Sprint("imitation ", padding), 0), make([]byte, 2*pageBytes))[:pageBytes+padding]
		w.mustAdd(t, slices.Concat(body, imitation, make([]byte, 9000)), "ann")
		raw := w.crash()
		return bytes.Index(raw, body[:32]) + len(body)
	}
	if offset := deposit(pageBytes - deposit(0)%pageBytes); offset%pageBytes != 0 {
		t.Fatalf("the imitation is at %d, want the start of a page", offset)
	}
	w.do(w.add("logged", 100, "bob"))
	for name, isDamaged := range map[string]bool{"a whole head": false, "damaged heads": true} {
		raw := w.crash()
		if isDamaged {
			raw = bytes.ReplaceAll(raw, w.names.Secret[:], make([]byte, len(w.names.Secret)))
		}
		got, lost := w.salvage(t, writeStore(t, raw))
		if got["row x7"] != "" || !slices.Equal(got.bodiesOf("mail"), w.now().bodiesOf("mail")) || len(lost) > 0 != isDamaged {
			t.Errorf("%s: got the row %q, %d of %d messages, and the losses %q", name, got["row x7"], got.count("mail"), w.now().count("mail"), lost)
		}
	}
}

func TestSalvageFindsTheLogBehindManyImitations(t *testing.T) {
	skipSyncs(t)
	w := newWorkloadWithoutLog(t, 6)
	w.do(w.deposit(storage.Envelope{Body: append(labelled("removed", 0), bytes.Repeat([]byte{0xaa}, 700_000)...)}, "ann"))
	w.beginLog()
	w.do(w.remove("removed", "ann"), w.add("logged", 100, "bob"))
	raw := w.crash()
	for sector := range slices.Chunk(raw, 512) { // the sender of the removed body could have chosen these bytes
		if bytes.Count(sector, []byte{0xaa}) == len(sector) {
			_, imitation := redo.New([]byte("another secret"), redo.BlockBytes)
			copy(sector, imitation)
		}
	}
	found, err := redo.Find(t.Context(), bytes.NewReader(raw), int64(len(raw)))
	if must(t, err); slices.Contains(found, w.logState(t).place) {
		t.Fatalf("the log is among the first %d that the file seems to have", len(found))
	}
	for name, isDamaged := range map[string]bool{"a whole head": false, "damaged heads": true} {
		raw := raw
		if isDamaged {
			raw = bytes.ReplaceAll(raw, w.names.Secret[:], make([]byte, len(w.names.Secret)))
		}
		got, lost := w.salvage(t, writeStore(t, raw))
		if !slices.Equal(got.bodiesOf("mail"), w.now().bodiesOf("mail")) || len(lost) > 0 != isDamaged {
			t.Errorf("%s: got %d of %d messages, and the losses %q", name, got.count("mail"), w.now().count("mail"), lost)
		}
	}
}

func TestSalvageFromAnEarlierRootLosesNothingInSilence(t *testing.T) {
	skipSyncs(t)
	w := newWorkload(t, 5)
	earlier := w.crash()
	for i, change := range w.everyChange() {
		before, commit := w.crash(), w.logState(t).commit
		if w.do(change); w.logState(t).commit != commit {
			earlier = before
		}
		if i%sized(3, 1) != 0 {
			continue
		}
		raw := w.crash()
		states, err := pages.Open(bytes.NewReader(raw), int64(len(raw))).States()
		must(t, err)
		lostWrite := slices.Concat(earlier[:2*pageBytes], raw[2*pageBytes:])
		withoutRoot := bytes.Clone(raw)
		clear(withoutRoot[w.rootPage()*pageBytes:][:pageBytes])
		for name, raw := range map[string][]byte{"earlier first pages": lostWrite, "no root": withoutRoot} {
			name = fmt.Sprint(name, " after change ", i, " and commit ", states[0].Commit)
			path := writeStore(t, raw)
			got, lost := w.salvage(t, path)
			if len(lost) == 0 {
				got.want(t, name, w.now())
			}
			for key, value := range w.now() {
				if strings.HasPrefix(key, "mail") && got[key] != value {
					t.Errorf("%s: %s is %q, want %q; the losses are %q", name, key, got[key], value, lost)
				}
			}
			if err := Inspect(t.Context(), path); err == nil && w.logState(t).records > 0 {
				servedBy(t, mustOpen(t, path, w.options)).want(t, "Open with "+name, w.now())
			}
		}
	}
}

func (w *workload) rootPage() (id int) {
	must(w.t, w.file.View(func(tx *layered.Tx) error {
		id = int(tx.Top().Root())
		return nil
	}))
	return id
}
