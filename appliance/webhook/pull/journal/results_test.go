package journal_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// The tests of package command open the files of results that the releases themselves have written.

// withResults closes a journal in which "a", "b" and "c" wait. It returns the frames with which release 13 would have
// accepted each of them at the time saved.
func withResults(t *testing.T, saved time.Time) (f *fixture, frames [][]byte) {
	f = newFixture(t)
	entries := f.backlog("a", "b", "c")
	later := f.killed()
	later.open()
	later.settle(journal.Accepted, entries...)
	for _, e := range entries {
		replaces := sha256.Sum256(f.Record(t, e.Number))
		text, err := json.Marshal([]map[string]any{{"number": e.Number, "saved": saved, "record": later.Record(t, e.Number), "replaces": replaces[:]}})
		check(t, err)
		sum, frame := sha256.Sum256(text), make([]byte, block)
		copy(frame, append(binary.BigEndian.AppendUint32(sum[:], uint32(len(text))), text...))
		frames = append(frames, frame)
	}
	check(t, f.Close())
	return f, frames
}

func TestTheResultsOfRelease13AreTakenInAndRenewTheLedger(t *testing.T) {
	f, frames := withResults(t, start().Add(time.Hour))
	after := f.copyWith("-results", slices.Concat(frames[:2]...))
	after.wantRecovered("c")
	if _, err := os.Stat(after.path + "-results"); !os.IsNotExist(err) {
		t.Errorf("after Open: %v, want no file of results", err)
	}
	check(t, after.Expire(start().Add(journal.Keep)))
	if a, c := after.had("a", target(0)), after.had("c", target(0)); !a || c {
		t.Errorf("the ledger has a: %v, and c: %v; want only a", a, c)
	}
}

func TestATornResultLeavesTheEarlierOnes(t *testing.T) {
	f, frames := withResults(t, start())
	for _, torn := range [][]byte{
		nil, frames[1][:10], frames[1][:100], slices.Concat(frames[1][:100], make([]byte, block-100), frames[2]), bytes.Repeat([]byte{0xff}, block),
	} {
		f.copyWith("-results", slices.Concat(frames[0], torn)).wantRecovered("b c")
	}
}

func TestAnOldResultDoesNotUndoAReplay(t *testing.T) {
	f, frames := withResults(t, start())
	f.open()
	a, err := f.Find(1)
	check(t, err)
	f.settle(journal.Waiting, a)
	check(t, f.Close())
	f.copyWith("-results", frames[0]).wantRecovered("a b c")
}
