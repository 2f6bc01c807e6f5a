package file

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// callsDuring returns what the file asks of the tables while fn runs.
func (s *fake) callsDuring(t *testing.T, fn func()) (calls string) {
	t.Helper()
	s.between(t, func() { s.calls = nil })
	fn()
	s.between(t, func() { calls = strings.Join(s.calls, ", ") })
	return calls
}

// together makes one batch of tasks, and returns their outcomes.
func (s *fake) together(t *testing.T, batch ...Task) (outcomes []error) {
	var tasks []*task
	for _, one := range batch {
		tasks = append(tasks, &task{Task: one, ctx: t.Context(), outcome: make(chan error, 1)})
	}
	s.between(t, func() { s.writer.commit(slices.Clone(tasks)) })
	for _, one := range tasks {
		outcomes = append(outcomes, <-one.outcome)
	}
	return outcomes
}

func TestWhatATaskLeavesDependsOnItsError(t *testing.T) {
	bothWays(t, testWhatATaskLeavesDependsOnItsError)
}

func testWhatATaskLeavesDependsOnItsError(t *testing.T, o Options) {
	for _, tt := range []struct {
		err          error
		values, runs int // what the task leaves, and how often the one before it runs
		calls        string
	}{
		{nil, 1, 1, "Begin, Finish, End true"},
		{errRefused, 1, 1, "Begin, Finish, End true"},
		{errors.New("failed"), 0, 2, "Begin, End false, Begin, Finish, End true"},
	} {
		s := mustOpen(t, newPath(t), o)
		s.beginOverlay(t)
		runs := 0
		before, _ := s.putTask([]byte("before"), "ann", func(*layered.Tx) { runs++ })
		writes, _ := s.putTask([]byte("written"), "bob")
		ends := Task{Run: func(tx *layered.Tx, w Work) error { return cmp.Or(writes.Run(tx, w), tt.err) }}
		var outcomes []error
		calls := s.callsDuring(t, func() { outcomes = s.together(t, before, ends) })
		if !slices.Equal(outcomes, []error{nil, tt.err}) || calls != tt.calls {
			t.Errorf("%v: got the outcomes %v and the calls %q, want the calls %q", tt.err, outcomes, calls, tt.calls)
		}
		if got := len(s.keys(t, "bob")); got != tt.values || runs != tt.runs {
			t.Errorf("%v: the task leaves %d values, and the other runs %d times; want %d and %d", tt.err, got, runs, tt.values, tt.runs)
		}
		wantValues(t, s, "ann", []byte("before"))
	}
}

func TestATaskThatPanicsLeavesNothingAndTheOthersRunAgain(t *testing.T) {
	s := mustOpen(t, newPath(t), testOptions())
	before, _ := s.putTask([]byte("before"), "ann")
	writes, _ := s.putTask([]byte("written"), "bob")
	panics := Task{Run: func(tx *layered.Tx, w Work) error { panic(fmt.Sprint("a damaged page after ", writes.Run(tx, w))) }}
	if got := s.together(t, before, panics); got[0] != nil || !errors.Is(got[1], storage.ErrDamaged) {
		t.Errorf("got the outcomes %v, want nil and %v", got, storage.ErrDamaged)
	}
	wantValues(t, s, "ann", []byte("before"))
	wantValues(t, s, "bob")
}

func TestReadGivesNoAdviceThatIsAboutARelay(t *testing.T) {
	err := Read(t.Context(), t.TempDir(), testOptions(), func(*File) error { return nil })
	if _, isRefusal := errors.AsType[*Refusal](err); isRefusal || !errors.Is(err, errNoFile) {
		t.Errorf("reading a folder: got %v, want %v and no Refusal", err, errNoFile)
	}
}

func TestABatchWithoutAChangeIsKeptAndNotFinished(t *testing.T) {
	s := mustOpen(t, newPath(t), testOptions())
	if got, want := s.callsDuring(t, func() { must(t, s.CheckWriting(t.Context())) }), "Begin, End true"; got != want {
		t.Errorf("got the calls %q, want %q", got, want)
	}
}

func TestTheTablesAreReloadedAfterAFailedWrite(t *testing.T) {
	bothWays(t, func(t *testing.T, o Options) {
		s := mustOpen(t, newPath(t), o)
		s.beginOverlay(t)
		s.failWrites(t, 1)
		got := s.callsDuring(t, func() {
			if _, err := s.put(t.Context(), []byte("lost"), "ann"); !errors.Is(err, storage.ErrReopening) {
				t.Errorf("got %v, want %v", err, storage.ErrReopening)
			}
			s.writer.repairs.Wait()
		})
		if want := "Begin, Finish, End false, Reload, Begin, Finish, End true"; got != want {
			t.Errorf("got the calls %q, want %q", got, want)
		}
	})
}

func TestTheTablesMakeRoomInAFileThatCannotGrow(t *testing.T) {
	s := mustOpen(t, newPath(t), testOptions())
	old := s.mustPut(t, make([]byte, 4<<20), "ann")
	s.between(t, func() { s.writer.space.Floor = 1 << 60 })
	if _, err := s.put(t.Context(), make([]byte, 3<<20), "bob"); !errors.Is(err, storage.ErrDiskFull) {
		t.Fatalf("without anything to remove: got %v, want %v", err, storage.ErrDiskFull)
	}
	s.between(t, func() {
		s.makeRoom = func(tx *layered.Tx) (bool, error) { return true, removeValue(valuesOf(tx), old[0]) }
	})
	s.mustPut(t, make([]byte, 3<<20), "bob")
	wantValues(t, s, "ann")
}

func TestUpkeepEndsIfOnlyThatNeedsADamagedPage(t *testing.T) {
	s := mustOpen(t, newPath(t), testOptions())
	hasUpkeep := func(isInTheWay bool) (has bool, err error) {
		err = s.Do(t.Context(), Task{Run: func(_ *layered.Tx, w Work) error {
			if has = w.(*fakeWork).upkeep; has && isInTheWay {
				return guard.ErrPage
			}
			return nil
		}})
		return has, err
	}
	if err := s.Do(t.Context(), Task{Run: func(*layered.Tx, Work) error { return guard.ErrPage }}); !errors.Is(err, storage.ErrDamaged) {
		t.Errorf("a task that needs the page itself: got %v, want %v", err, storage.ErrDamaged)
	}
	for i, tt := range []struct{ isInTheWay, want bool }{{false, true}, {true, false}, {false, false}} {
		if got, err := hasUpkeep(tt.isInTheWay); got != tt.want || err != nil {
			t.Errorf("task %d has upkeep: %v, %v; want %v", i, got, err, tt.want)
		}
	}
}

func TestReadShowsTheLogAndAnUpdateAndChangesNothing(t *testing.T) {
	s := mustOpen(t, newPath(t), testOptions())
	s.beginOverlay(t)
	s.mustPut(t, []byte("logged"), "ann")
	path := s.crash(t)
	before, err := os.ReadFile(path)
	must(t, err)
	must(t, Read(t.Context(), path, testOptions(), func(f *File) error {
		read := &fake{File: f}
		must(t, f.Update(func(tx *layered.Tx) error { return valuesOf(tx).Put([]byte("ann/updated"), []byte("updated")) }))
		if _, err := read.put(t.Context(), []byte("refused"), "ann"); !errors.Is(err, storage.ErrBroken) {
			t.Errorf("a task: got %v, want %v", err, storage.ErrBroken)
		}
		wantValues(t, read, "ann", []byte("logged"), []byte("updated"))
		return nil
	}))
	if after, err := os.ReadFile(path); err != nil || !bytes.Equal(before, after) {
		t.Errorf("the file has changed, %v", err)
	}
}
