package journal_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/appliance/internal/hooks/evicted"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	block  = 4096
	sector = 512
)

func (f *fixture) redoPath() string { return f.path + "-redo" }

func (f *fixture) content(path string) []byte {
	f.Helper()
	content, err := os.ReadFile(path)
	check(f, err)
	return content
}

// backlog saves deliveries that wait, and commits them. The redo log is then open and empty.
func (f *fixture) backlog(ids ...string) (entries []journal.Entry) {
	f.Helper()
	for _, id := range ids {
		entries = append(entries, f.save(id, journal.Waiting))
	}
	check(f, f.Commit())
	return entries
}

// settle saves a result for each entry in turn.
func (f *fixture) settle(state journal.State, entries ...journal.Entry) {
	f.Helper()
	for _, e := range entries {
		e.Targets = []journal.Target{{To: target(0), State: state}}
		check(f, f.SaveUnsynced(start(), &e))
	}
}

// copyWith returns a copy of the journal that is not open yet. It has one file beside it, unless content is nil.
func (f *fixture) copyWith(suffix string, content []byte) *fixture {
	f.Helper()
	after := &fixture{TB: f.TB, key: f.key, limits: f.limits, path: filepath.Join(f.TempDir(), "journal.db")}
	check(f, os.WriteFile(after.path, f.content(f.path), 0o600))
	if content != nil {
		check(f, os.WriteFile(after.path+suffix, content, 0o600))
	}
	f.Cleanup(func() {
		if after.Journal != nil {
			after.Close()
		}
	})
	return after
}

// killed returns a copy of the journal as a kill would leave it. The copy is not open yet.
func (f *fixture) killed() *fixture {
	f.Helper()
	log, err := os.ReadFile(f.redoPath())
	if !os.IsNotExist(err) {
		check(f, err)
	}
	return f.copyWith("-redo", log)
}

func (f *fixture) wantWaiting(want string) {
	f.Helper()
	if got := ids(f, f.Waiting()); got != want || f.Usage().Waiting != int64(len(strings.Fields(want))) {
		f.Errorf("waiting: %q, counted as %d; want %q", got, f.Usage().Waiting, want)
	}
}

// wantRecovered opens the journal for reading, and then for writing. Both must find that these deliveries wait.
func (f *fixture) wantRecovered(waiting string) {
	f.Helper()
	reader, err := journal.OpenReadOnly(f.path, f.key)
	check(f, err)
	if got := ids(f, reader.Waiting()); got != waiting {
		f.Errorf("waiting for a reader: %q, want %q", got, waiting)
	}
	f.open()
	f.wantWaiting(waiting)
}

func TestFewSmallChangesNeedACommit(t *testing.T) {
	f := newFixture(t)
	all, commits := numbers(150), 0 // more than the redo log holds
	for _, id := range all {
		before := f.WrittenBytes()
		f.save(id, journal.Waiting)
		if f.WrittenBytes() != before {
			commits++
		}
	}
	if commits != 2 {
		t.Errorf("%d commits, want one that names the redo log, and one when it is full", commits)
	}
	f.killed().wantRecovered(strings.Join(all, " "))
}

// describe returns all that a journal answers about the deliveries with these ids.
func describe(t testing.TB, j *journal.Journal, all []string) string {
	t.Helper()
	var text strings.Builder
	fmt.Fprintln(&text, ids(t, j.Newest()), "/", ids(t, j.Search(0, "", true)), "/", ids(t, j.Search(20, "", false)))
	for e, err := range j.Oldest() {
		check(t, err)
		sealed, err := j.Sealed(e.Number)
		fmt.Fprintln(&text, e.Number, e.ID, e.Targets[0].State, e.LogBytes, len(sealed), err)
	}
	f := fixture{Journal: j, TB: t}
	for _, id := range all {
		fmt.Fprintln(&text, id, f.seen(id), f.had(id, target(0)))
	}
	return text.String()
}

// The log is so small that deliveries leave it, from the file and from the overlay.
func TestTheRedoLogAnswersAsCommitsDoAlsoAfterAKill(t *testing.T) {
	logged, plain, random := newFixture(t), newFixture(t), rand.New(rand.NewPCG(1, 1))
	for _, f := range []*fixture{logged, plain} {
		f.limits.LogBytes = 60_000
		f.restart()
	}
	var all []string
	var entries []journal.Entry
	for step := range 120 {
		state := []journal.State{journal.Waiting, journal.Accepted, journal.Accepted, journal.Refused}[random.IntN(4)]
		e := delivery(fmt.Sprint(step), state)
		e.Sealed = make([]byte, []int{0, 100, 100, 3000, 9000}[random.IntN(5)])
		if step > 0 && random.IntN(3) == 0 {
			old := entries[random.IntN(len(entries))]
			old.Targets = e.Targets
			e = old
		}
		now := start().Add(time.Duration(step) * time.Second)
		check(t, errors.Join(plain.Save(now, new(e)), plain.Commit(), logged.SaveUnsynced(now, &e)))
		all, entries = append(all, e.ID), append(entries, e)
		want := describe(t, plain.Journal, all)
		if got := describe(t, logged.Journal, all); got != want || logged.Usage() != plain.Usage() {
			t.Fatalf("step %d: got %+v and\n%s\nwant %+v and\n%s", step, logged.Usage(), got, plain.Usage(), want)
		}
		if step%20 != 19 {
			continue
		}
		after := logged.killed()
		reader, err := journal.OpenReadOnly(after.path, after.key)
		check(t, err)
		read := describe(t, reader, all)
		after.open()
		if got := describe(t, after.Journal, all); got != want || read != want || after.Usage() != plain.Usage() {
			t.Fatalf("a kill at step %d: got %+v and\n%s\nand for a reader\n%s\nwant %+v and\n%s", step, after.Usage(), got, read, plain.Usage(), want)
		}
	}
}

func TestANumberIsNotUsedAgainAfterAKill(t *testing.T) {
	f := newFixture(t)
	f.limits.LogBytes = 1
	f.restart()
	f.saveAll(journal.Accepted, "a")
	f.saveAll(journal.Accepted, "b", "c") // they leave the log at once
	after := f.killed()
	after.open()
	if got := after.save("d", journal.Waiting).Number; got != 4 {
		t.Errorf("the number is %d, want 4", got)
	}
}

func TestAPowerCutKeepsWhatWasSyncedAndTheResultsBeforeTheFirstGap(t *testing.T) {
	f, all := newFixture(t), numbers(6)
	entries := f.backlog(all...)
	f.settle(journal.Accepted, entries[0])
	check(t, f.Save(start()))
	synced := f.content(f.redoPath())
	f.settle(journal.Accepted, entries[1:]...) // each has the block of its index
	for gap := 1; gap < len(all); gap++ {
		for _, lost := range []int{sector, block} {
			log := f.content(f.redoPath())
			copy(log[gap*block:][:lost], synced[gap*block:])
			f.copyWith("-redo", log).wantRecovered(strings.Join(all[gap:], " "))
		}
	}
}

// wantLoss opens a journal, which must report a loss once, and then have these deliveries.
func (f *fixture) wantLoss(rest string) {
	f.Helper()
	j, err := journal.Open(f.path, f.key, f.limits)
	if err == nil {
		j.Close()
	}
	if err == nil || !strings.Contains(err.Error(), "redo log was damaged or missing") {
		f.Errorf("got %v, want a report of the loss", err)
	}
	if _, exists := evicted.Read(filepath.Dir(f.path), time.Now())[evicted.RedoLog]; !exists {
		f.Error("doctor finds no record of the loss")
	}
	f.wantRecovered(rest)
	if !f.Interrupted() {
		f.Error("the journal has forgotten the crash")
	}
}

func TestADamagedRecordCostsOnlyItsChangeAndIsReported(t *testing.T) {
	f := newFixture(t)
	f.backlog("a")
	for _, id := range []string{"b", "c", "d"} {
		f.save(id, journal.Waiting)
	}
	for i, rest := range []string{"a c d", "a b d", "a b c"} {
		for _, damage := range []func([]byte){func(b []byte) { b[100] ^= 1 }, func(b []byte) { clear(b[:block]) }} {
			log := f.content(f.redoPath())
			damage(log[i*block:])
			f.copyWith("-redo", log).wantLoss(rest)
		}
	}
	f.copyWith("-redo", f.content(f.redoPath())[:block]).wantLoss("a b")
	f.copyWith("-redo", nil).wantLoss("a")
}

func TestAFileThatIsOlderThanItsRedoLogIsReported(t *testing.T) {
	f := newFixture(t)
	f.backlog("a")
	older := f.killed()
	f.backlog("b")
	f.save("c", journal.Waiting)
	older.copyWith("-redo", f.content(f.redoPath())).wantLoss("a c")
}

// bbolt then uses the commit before the last.
func TestDamageToTheLastCommitOfAStopLosesNothing(t *testing.T) {
	f := newFixture(t)
	f.backlog("a")
	f.save("b", journal.Waiting)
	check(t, f.Close())
	for page := range 2 {
		after, content := f.killed(), f.content(f.path)
		content[page*block+64] ^= 1 // in the number of the commit
		check(t, os.WriteFile(after.path, content, 0o600))
		after.wantRecovered("a b")
	}
}

func TestARedoLogThatCannotBeReadIsKept(t *testing.T) {
	f := newFixture(t)
	f.backlog("a")
	f.save("b", journal.Waiting)
	after := f.copyWith("-redo", nil)
	check(t, os.Mkdir(after.redoPath(), 0o700))
	if _, err := journal.Open(after.path, f.key, f.limits); err == nil {
		t.Fatal("Open has succeeded, want the error of the disk")
	}
	check(t, os.Remove(after.redoPath()))
	check(t, os.WriteFile(after.redoPath(), f.content(f.redoPath()), 0o600))
	after.wantRecovered("a b")
}

func TestAChangeThatADamagedPageWouldKeepOutOfTheFileIsRefused(t *testing.T) {
	f := newFixture(t)
	f.saveAll(journal.Accepted, numbers(200)...)
	f.backlog("a")
	file, err := os.OpenFile(f.path, os.O_WRONLY, 0)
	check(t, err)
	defer file.Close()
	page := branchOf(t, f.killed().path, "requests")
	_, err = file.WriteAt(bytes.Repeat([]byte{0xff}, block), int64(page*block))
	check(t, err)
	if err := f.Save(start(), new(delivery("b", journal.Waiting))); !errors.Is(err, journal.ErrDamaged) {
		t.Errorf("got %v, want ErrDamaged", err)
	}
}

func TestAnOldRecordDoesNotUndoALaterCommit(t *testing.T) {
	f := newFixture(t)
	a := f.backlog("a", "b")[0]
	f.settle(journal.Accepted, a)
	old := f.content(f.redoPath())
	f.settle(journal.Waiting, a)
	check(t, f.Commit())
	f.copyWith("-redo", old).wantRecovered("a b")
}

// The remedy for a damaged journal is to move only that file away.
func TestANewJournalIgnoresTheRedoLogOfAnother(t *testing.T) {
	f := newFixture(t)
	f.backlog("a")
	f.save("b", journal.Waiting)
	after := f.killed()
	check(t, os.Remove(after.path))
	after.open()
	after.backlog("c")
	after.killed().wantRecovered("c")
}

func TestAnotherKeyDoesNotLoseChanges(t *testing.T) {
	f := newFixture(t)
	f.settle(journal.Accepted, f.backlog("a")...)
	f.save("b", journal.Waiting)
	after := f.killed()
	after.key = newFixture(t).key
	after.open()
	check(t, after.Close())
	after.key = f.key
	after.wantRecovered("b")
}

func TestAFailedRecordIsCommittedWithTheEarlierOnes(t *testing.T) {
	f := newFixture(t)
	f.settle(journal.Accepted, f.backlog("a", "b")[0])
	check(t, f.FailRedo())
	f.save("c", journal.Waiting)
	f.copyWith("-redo", nil).wantRecovered("b c")
	f.save("d", journal.Waiting)
	f.save("e", journal.Waiting)
	f.killed().wantRecovered("b c d e")
}

func TestAChangeCanBeReadAndSurvivesAKillBeforeItsSync(t *testing.T) {
	f := newFixture(t)
	f.backlog("a")
	var killed *fixture
	var waiting string
	check(t, f.SaveOverlapping(start(), func() { killed, waiting = f.killed(), ids(f, f.Waiting()) }, new(delivery("b", journal.Waiting))))
	if waiting != "a b" {
		t.Fatalf("waiting before the sync: %q, want a and b", waiting)
	}
	killed.wantRecovered("a b")
}

func TestAChangeIsTakenBackIfItsSyncAndItsCommitFail(t *testing.T) {
	f := newFixture(t)
	f.backlog("a")
	f.save("b", journal.Waiting)
	c := delivery("c", journal.Waiting)
	c.Sealed = make([]byte, 50_000)
	f.FailCommits(true)
	if err := f.SaveOverlapping(start(), func() { check(t, f.FailRedo()) }, &c); err == nil || f.seen("c") {
		t.Fatalf("got %v, want an error, and no entry in the ledger", err)
	}
	f.wantWaiting("a b")
	f.FailCommits(false)
	check(t, f.Save(start(), &c))
	f.killed().wantRecovered("a b c")
}

func TestAFailedCommitLosesOnlyItsOwnChange(t *testing.T) {
	f := newFixture(t)
	f.settle(journal.Accepted, f.backlog("a", "b")[0])
	f.save("c", journal.Waiting)
	large, before := delivery("large", journal.Waiting), f.Usage()
	large.Sealed = make([]byte, 500_000)
	f.FailCommits(true)
	if err := f.Save(start(), &large); err == nil || f.Usage() != before || f.seen("large") {
		t.Fatalf("got %v and %+v, want an error, %+v, and no entry in the ledger", err, f.Usage(), before)
	}
	f.wantWaiting("b c")
	f.killed().wantRecovered("b c")
	f.FailCommits(false)
	check(t, f.Save(start(), &large))
	f.killed().wantRecovered("b c large")
}

func TestChangesAreCommittedIfTheRedoLogCannotBeMade(t *testing.T) {
	f := newFixture(t)
	check(t, os.MkdirAll(filepath.Join(f.redoPath(), "in the way"), 0o700))
	f.settle(journal.Accepted, f.backlog("a", "b")[0])
	f.copyWith("-redo", nil).wantRecovered("b")
}

func TestSaveKeepsNoMemoryOfItsCaller(t *testing.T) {
	f := newFixture(t)
	f.backlog("a")
	e, request := delivery("b", journal.Waiting), bytes.Repeat([]byte("b"), 5000)
	e.Sealed = slices.Clone(request)
	given := e.Sealed
	check(t, f.Save(start(), &e))
	clear(given)
	if got, err := f.Sealed(e.Number); err != nil || !bytes.Equal(got, request) {
		t.Errorf("got %.20q, %v; want the request", got, err)
	}
}

func (f *fixture) version() (version byte) {
	f.Helper()
	db, err := bbolt.Open(f.path, 0o600, &bbolt.Options{ReadOnly: true})
	check(f, err)
	defer db.Close()
	check(f, db.View(func(tx *bbolt.Tx) error {
		version = tx.Bucket([]byte("holdmail-ledger")).Get([]byte("schema"))[0]
		return nil
	}))
	return version
}

// Release 13 reads version 2, and would miss what is in the redo log.
func TestOnlyAFileWithARedoLogHasVersion3(t *testing.T) {
	f := newFixture(t)
	f.backlog("a")
	after := f.killed()
	killed := after.version()
	after.open()
	check(t, errors.Join(f.Close(), after.Close()))
	if got, want := []byte{killed, after.version(), f.version()}, []byte{3, 2, 2}; !bytes.Equal(got, want) {
		t.Errorf("the versions after a kill, its recovery and a stop are %v, want %v", got, want)
	}
}

func TestTheRedoLogIsPrivateAndLeavesWithClose(t *testing.T) {
	f := newFixture(t)
	f.backlog("a")
	f.save("b", journal.Waiting)
	if stat, err := os.Stat(f.redoPath()); err != nil || durable.Perm(stat) != 0o600 {
		t.Errorf("the redo log is %v, %v; want mode 0600", stat, err)
	}
	if raw := f.content(f.redoPath()); bytes.Contains(raw, []byte("secret")) || !bytes.Contains(raw, []byte("sealed b")) {
		t.Error("the redo log has the name of a hook or a path in clear, or lacks the request")
	}
	check(t, f.Close())
	if _, err := os.Stat(f.redoPath()); !os.IsNotExist(err) {
		t.Errorf("after Close: %v, want no redo log", err)
	}
	f.wantRecovered("a b")
}

func TestExpireCommitsOnceEvenIfNothingExpires(t *testing.T) {
	f := newFixture(t)
	f.backlog("a")
	f.save("b", journal.Waiting)
	check(t, f.Expire(start()))
	f.copyWith("-redo", nil).wantLoss("a b")
	before := f.WrittenBytes()
	check(t, f.Expire(start()))
	if got := f.WrittenBytes() - before; got != 0 {
		t.Errorf("the second call has written %d bytes, want 0", got)
	}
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
	for _, e := range f.backlog(numbers(150)...) {
		f.settle(journal.Accepted, e)
		saved <- e.Number
	}
}
