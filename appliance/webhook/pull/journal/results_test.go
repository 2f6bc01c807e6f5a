package journal_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage/durable"
)

const block = 4096

func (f *fixture) resultsPath() string { return f.path + "-results" }

func (f *fixture) content(path string) []byte {
	f.Helper()
	content, err := os.ReadFile(path)
	check(f, err)
	return content
}

// backlog saves deliveries that wait.
func (f *fixture) backlog(ids ...string) (entries []journal.Entry) {
	f.Helper()
	for _, id := range ids {
		entries = append(entries, f.save(id, journal.Waiting))
	}
	return entries
}

// settle saves a result for each entry in turn.
func (f *fixture) settle(state journal.State, entries ...journal.Entry) {
	f.Helper()
	for _, e := range entries {
		e.Targets = []journal.Target{{To: target(0), State: state}}
		check(f, f.Save(start(), &e))
	}
}

// crashed opens a copy of the journal as a crash would leave it, with this file of results.
func (f *fixture) crashed(results []byte) *fixture {
	f.Helper()
	after := &fixture{TB: f.TB, key: f.key, limits: f.limits, path: filepath.Join(f.TempDir(), "journal.db")}
	check(f, os.WriteFile(after.path, f.content(f.path), 0o600))
	check(f, os.WriteFile(after.resultsPath(), results, 0o600))
	after.open()
	f.Cleanup(func() { after.Close() })
	return after
}

func (f *fixture) wantWaiting(want string) {
	f.Helper()
	if got := ids(f, f.Waiting()); got != want || f.Usage().Waiting != int64(len(strings.Fields(want))) {
		f.Errorf("waiting: %q, counted as %d; want %q", got, f.Usage().Waiting, want)
	}
}

func TestEachResultOfABacklogSurvivesACrashAndFewNeedACommit(t *testing.T) {
	f := newFixture(t)
	all, commits := numbers(70), 0 // more than the file of results holds
	for i, e := range f.backlog(all...) {
		before := f.content(f.path)
		f.settle(journal.Accepted, e)
		if !bytes.Equal(before, f.content(f.path)) {
			commits++
		}
		f.wantWaiting(strings.Join(all[i+1:], " "))
		if found, err := f.Find(e.Number); err != nil || found.Waits() {
			t.Fatalf("found %+v, %v; want it accepted", found, err)
		}
		if i < 2 || i > 60 {
			after := f.crashed(f.content(f.resultsPath()))
			after.wantWaiting(strings.Join(all[i+1:], " "))
			if after.Usage() != f.Usage() || !after.had(e.ID, target(0)) {
				t.Fatalf("after a crash the usage is %+v, want %+v and the request in the ledger", after.Usage(), f.Usage())
			}
		}
	}
	if commits != 2 {
		t.Errorf("%d commits, want one for the full file and one for the last result", commits)
	}
	f.crashed(nil).wantWaiting("")
}

func TestATornResultLeavesTheEarlierOnes(t *testing.T) {
	f := newFixture(t)
	f.settle(journal.Accepted, f.backlog("a", "b", "c")[:2]...)
	whole := f.content(f.resultsPath())
	for _, torn := range [][]byte{
		whole[:block], whole[:block+10], whole[:block+100],
		slices.Concat(whole[:block+100], make([]byte, block-100)),
		slices.Concat(whole[:block], bytes.Repeat([]byte{0xff}, block)),
	} {
		f.crashed(torn).wantWaiting("b c")
	}
}

func TestAnOldResultDoesNotUndoAReplay(t *testing.T) {
	f := newFixture(t)
	a := f.backlog("a", "b")[0]
	f.settle(journal.Accepted, a)
	f.save("c", journal.Waiting) // commits the result
	f.settle(journal.Waiting, a)
	f.wantWaiting("a b c")
	f.crashed(f.content(f.resultsPath())).wantWaiting("a b c")
}

// A commit that has reported a failure may be on the disk all the same.
func TestAResultDoesNotReplaceALaterRecord(t *testing.T) {
	f := newFixture(t)
	a := f.backlog("a", "b")[0]
	replayed := f.StoredFacts(t, a.Number)
	f.settle(journal.Accepted, a)
	f.StoreFacts(t, a.Number, replayed)
	f.save("c", journal.Waiting)
	f.restart()
	f.wantWaiting("a b c")
}

func TestTheLastResultOfADeliveryCounts(t *testing.T) {
	f := newFixture(t)
	entries := f.backlog("a", "b", "c")
	f.settle(journal.Waiting, entries[0])
	f.settle(journal.Accepted, entries[:2]...)
	f.settle(journal.Waiting, entries[1])
	f.wantWaiting("b c")
	f.crashed(f.content(f.resultsPath())).wantWaiting("b c")
}

func TestTwoResultsOfADeliveryInOneSaveCountOnce(t *testing.T) {
	f := newFixture(t)
	a := f.backlog("a", "b", "c")[0]
	a.Targets = []journal.Target{{To: target(0), State: journal.Accepted}}
	check(f, f.Save(start(), &a, &a))
	f.wantWaiting("b c")
	f.crashed(f.content(f.resultsPath())).wantWaiting("b c")
}

func TestResultsOfAnotherJournalHaveNoEffect(t *testing.T) {
	f, other := newFixture(t), newFixture(t)
	other.key = f.key
	other.restart()
	f.backlog("a", "b")
	other.settle(journal.Accepted, other.backlog("a", "b")[0])
	f.crashed(other.content(other.resultsPath())).wantWaiting("a b")
}

func TestAnotherKeyDoesNotLoseResults(t *testing.T) {
	f := newFixture(t)
	f.settle(journal.Accepted, f.backlog("a", "b")[0])
	right := f.key
	var err error
	f.key, err = seal.NewKey(false)
	check(t, err)
	after := f.crashed(f.content(f.resultsPath()))
	after.key = right
	after.restart()
	after.wantWaiting("b")
}

func TestARefusalInABacklogLetsTheRequestComeAgain(t *testing.T) {
	f := newFixture(t)
	f.settle(journal.Refused, f.backlog("a", "b")[0])
	if f.had("a", target(0)) || f.Usage().Failed != 1 {
		t.Errorf("the target had the request: %v, with %d failed; want false and 1", f.had("a", target(0)), f.Usage().Failed)
	}
}

func TestRecentResultsArePrivateAndLeaveWithClose(t *testing.T) {
	f := newFixture(t)
	f.settle(journal.Accepted, f.backlog("a", "b")[0])
	if stat, err := os.Stat(f.resultsPath()); err != nil || durable.Perm(stat) != 0o600 {
		t.Errorf("the file of results is %v, %v; want mode 0600", stat, err)
	}
	check(t, f.Close())
	if _, err := os.Stat(f.resultsPath()); !os.IsNotExist(err) {
		t.Errorf("after Close: %v, want no file of results", err)
	}
	f.open()
	f.wantWaiting("b")
}

func TestResultsAreCommittedIfTheirFileCannotBeMade(t *testing.T) {
	f := newFixture(t)
	check(t, os.Mkdir(f.resultsPath(), 0o700))
	f.settle(journal.Accepted, f.backlog("a", "b")[0])
	f.crashed(nil).wantWaiting("b")
}

func TestAReaderSeesEachResultThatWasSavedBeforeIt(t *testing.T) {
	f := newFixture(t)
	saved := make(chan uint64, 8)
	var reader sync.WaitGroup
	defer reader.Wait()
	defer close(saved)
	reader.Go(func() {
		for number := range saved {
			if e, err := f.Find(number); err != nil || e.Waits() {
				t.Errorf("found %+v, %v; want it accepted", e, err)
			}
		}
	})
	for _, e := range f.backlog(numbers(70)...) {
		f.settle(journal.Accepted, e)
		saved <- e.Number
	}
}
