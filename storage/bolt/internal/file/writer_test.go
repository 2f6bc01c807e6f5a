package file

import (
	"bytes"
	"context"
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

const diskTimeout = 30 * time.Second

func openWatched(t *testing.T, o Options) *fake {
	t.Helper()
	o.DiskTimeout = diskTimeout
	s := mustOpen(t, newPath(t), o)
	s.beginOverlay(t)
	return s
}

// putSlowly puts a value for ann, in a commit that ends after a delay.
func (s *fake) putSlowly(t *testing.T, value []byte, delay time.Duration) error {
	_, err := s.put(t.Context(), value, "ann", func(tx *layered.Tx) { tx.OnDurable(func() { time.Sleep(delay) }) })
	return err
}

func TestACommitThatStallsInBothSyncsIsNoFailure(t *testing.T) {
	bothWays(t, testACommitThatStallsInBothSyncsIsNoFailure)
}

func testACommitThatStallsInBothSyncsIsNoFailure(t *testing.T, o Options) {
	synctest.Test(t, func(t *testing.T) {
		s := openWatched(t, o)
		if err := errors.Join(s.putSlowly(t, []byte("slow"), 20*time.Second), s.Ready()); err != nil {
			t.Error(err)
		}
	})
}

func TestAllCallersLeaveACommitThatHangsAndItEndsWhole(t *testing.T) {
	bothWays(t, testAllCallersLeaveACommitThatHangsAndItEndsWhole)
}

func testAllCallersLeaveACommitThatHangsAndItEndsWhole(t *testing.T, o Options) {
	synctest.Test(t, func(t *testing.T) {
		s, began := openWatched(t, o), time.Now()
		deposit := func() error {
			_, err := s.put(t.Context(), []byte("refused"), "ann")
			return err
		}
		queued := make(chan error, 1)
		time.AfterFunc(time.Second, func() { queued <- deposit() })
		late := bytes.Repeat([]byte("late "), 10_000)
		for _, call := range []struct {
			name string
			err  error
		}{
			{"the deposit in the commit", s.putSlowly(t, late, time.Hour)}, {"a deposit behind it", <-queued}, {"a new deposit", deposit()},
			{"Ready", s.Ready()}, {"Probe", s.Probe(t.Context())}, {"CheckWriting", s.CheckWriting(t.Context())},
		} {
			if !errors.Is(call.err, storage.ErrNotAnswering) {
				t.Errorf("%s: %v; want %v", call.name, call.err, storage.ErrNotAnswering)
			}
		}
		if took := time.Since(began); took != diskTimeout {
			t.Errorf("the calls took %v, want %v", took, diskTimeout)
		}

		time.Sleep(time.Hour)
		if err := errors.Join(s.Ready(), s.Probe(t.Context())); err != nil {
			t.Errorf("when the disk is back: %v", err)
		}
		wantValues(t, s, "ann", late)
		if failures, _ := s.WriteFailures(); failures != 0 {
			t.Errorf("%d writes have failed, want none", failures)
		}
	})
}

// The writer of a 32-bit program waits for the whole copy.
func TestWaitingForACopyIsNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openWatched(t, testOptions())
		for range 8 {
			s.mustPut(t, make([]byte, stepBytes), "bob")
		}
		copied := make(chan time.Duration, 1)
		go func() {
			began := time.Now()
			f, err := s.Copy(t.Context(), func(int64) { time.Sleep(20 * time.Second) })
			if err := errors.Join(err, f.Close()); err != nil {
				t.Error(err)
			}
			copied <- time.Since(began)
		}()
		const wait = 3 * diskTimeout
		err := s.putSlowly(t, []byte("waits"), wait)
		if took := <-copied; err != nil || took < wait {
			t.Errorf("a deposit during a copy of %v: %v; want it stored, and a copy of at least %v", took, err, wait)
		}
	})
}

func TestNothingGoesIntoAFileThatWasRemoved(t *testing.T) {
	bothWays(t, testNothingGoesIntoAFileThatWasRemoved)
}

func testNothingGoesIntoAFileThatWasRemoved(t *testing.T, o Options) {
	s := openWatched(t, o)
	if err := os.Remove(s.path); err != nil {
		t.Fatal(err)
	}
	_, errPut := s.put(t.Context(), []byte("lost"), "ann")
	for _, err := range []error{errPut, s.Ready()} {
		if !errors.Is(err, errGone{}) {
			t.Errorf("got %v, want %v", err, errGone{})
		}
	}
}

func TestAStoreFindsItsFileAfterAChangeOfTheWorkingDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	s := mustOpen(t, "holdmail.db", testOptions())
	t.Chdir(t.TempDir())
	s.mustPut(t, []byte("mail"), "ann")
}

// lateDeposit is a deposit for ann in storage.FollowThrough, which first passes its transaction to a function.
type lateDeposit struct {
	answer  error      // what FollowThrough has returned
	outcome chan error // what the engine has returned
}

func depositLate(t *testing.T, s *fake, prepare func(*layered.Tx)) lateDeposit {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel() // as a request does when it has the answer
	late := lateDeposit{outcome: make(chan error, 1)}
	_, late.answer = storage.FollowThrough(ctx, func(ctx context.Context) (struct{}, error) {
		_, err := s.put(ctx, []byte("late"), "ann", prepare)
		late.outcome <- err
		return struct{}{}, err
	})
	return late
}

func TestACommitThatHangsReportsItsOutcomeLater(t *testing.T) {
	bothWays(t, testACommitThatHangsReportsItsOutcomeLater)
}

func testACommitThatHangsReportsItsOutcomeLater(t *testing.T, o Options) {
	synctest.Test(t, func(t *testing.T) {
		const hang = 20 * time.Minute
		s, began := openWatched(t, o), time.Now()
		late := depositLate(t, s, func(tx *layered.Tx) { tx.OnDurable(func() { time.Sleep(hang) }) })
		if !errors.Is(late.answer, storage.ErrNotAnswering) || time.Since(began) != diskTimeout {
			t.Errorf("the answer: %v after %v; want %v after %v", late.answer, time.Since(began), storage.ErrNotAnswering, diskTimeout)
		}
		if err := <-late.outcome; err != nil || time.Since(began) != hang {
			t.Errorf("the outcome: %v after %v; want nil after %v", err, time.Since(began), hang)
		}
		if stored := s.keys(t, "ann"); len(stored) != 1 {
			t.Errorf("the mailbox has %q, want one message", stored)
		}
	})
}

func TestACommitThatFailsReportsWhetherItIsOnTheDisk(t *testing.T) {
	bothWays(t, testACommitThatFailsReportsWhetherItIsOnTheDisk)
}

func testACommitThatFailsReportsWhetherItIsOnTheDisk(t *testing.T, o Options) {
	for name, tt := range map[string]struct {
		failingOpens int64
		prepare      func(*layered.Tx)
		stored       int
	}{
		"it is": {0, func(tx *layered.Tx) {
			tx.NeedCommit()
			tx.OnDurable(func() { panic("the sync has failed") })
		}, 1},
		"it is not": {1, func(*layered.Tx) {}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			path := newPath(t)
			synctest.Test(t, func(t *testing.T) {
				s := mustOpen(t, path, o)
				s.beginOverlay(t)
				s.mustPut(t, []byte("earlier"), "bob")
				if tt.failingOpens > 0 {
					s.failWrites(t, tt.failingOpens)
				}
				late := depositLate(t, s, tt.prepare)
				if !errors.Is(late.answer, storage.ErrReopening) {
					t.Errorf("the answer: %v; want %v", late.answer, storage.ErrReopening)
				}
				err := <-late.outcome
				if stored := s.keys(t, "ann"); len(stored) != tt.stored || (err == nil) != (tt.stored == 1) {
					t.Errorf("the outcome is %v, and the mailbox has %q; want %d messages, and an error only without one", err, stored, tt.stored)
				}
				wantValues(t, s, "bob", []byte("earlier"))
			})
		})
	}
}
