package bolt

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

const diskTimeout = 30 * time.Second

func openWatched(t *testing.T, o Options) *Store {
	t.Helper()
	o.DiskTimeout = diskTimeout
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	s.beginOverlay(t)
	return s
}

// addSlowly deposits a body for ann, in a commit that ends after a delay.
func (s *Store) addSlowly(t *testing.T, body []byte, delay time.Duration) error {
	t.Helper()
	d, err := s.newDeposit([]storage.Envelope{{Recipients: []string{"ann"}, Body: body}})
	if err != nil {
		return err
	}
	return s.add(t.Context(), d.task(func(t *txn) error {
		t.tx.OnDurable(func() { time.Sleep(delay) })
		return t.deposit(d)
	}))
}

func TestACommitThatStallsInBothSyncsIsNoFailure(t *testing.T) {
	bothWays(t, testACommitThatStallsInBothSyncsIsNoFailure)
}

func testACommitThatStallsInBothSyncsIsNoFailure(t *testing.T, o Options) {
	synctest.Test(t, func(t *testing.T) {
		s := openWatched(t, o)
		if err := errors.Join(s.addSlowly(t, []byte("slow"), 20*time.Second), s.Mailbox().Ready(t.Context())); err != nil {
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
			_, err := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: []byte("refused")})
			return err
		}
		queued := make(chan error, 1)
		time.AfterFunc(time.Second, func() { queued <- deposit() })
		late := bytes.Repeat([]byte("late "), 10_000)
		for _, call := range []struct {
			name string
			err  error
		}{
			{"the deposit in the commit", s.addSlowly(t, late, time.Hour)}, {"a deposit behind it", <-queued}, {"a new deposit", deposit()},
			{"Ready", s.Mailbox().Ready(t.Context())}, {"Probe", s.Probe(t.Context())}, {"CheckWriting", s.CheckWriting(t.Context())},
		} {
			if !errors.Is(call.err, storage.ErrNotAnswering) {
				t.Errorf("%s: %v; want %v", call.name, call.err, storage.ErrNotAnswering)
			}
		}
		if took := time.Since(began); took != diskTimeout {
			t.Errorf("the calls took %v, want %v", took, diskTimeout)
		}

		time.Sleep(time.Hour)
		if err := errors.Join(s.Mailbox().Ready(t.Context()), s.Probe(t.Context())); err != nil {
			t.Errorf("when the disk is back: %v", err)
		}
		var kept bytes.Buffer
		for m, err := range s.Mailbox().List(t.Context(), "ann", "") {
			if err == nil {
				_, err = m.Body.WriteTo(&kept)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if failures, _ := s.writer.failures.summary(); !bytes.Equal(kept.Bytes(), late) || failures != 0 {
			t.Errorf("the mail has %d bytes, after %d failed writes; want only the %d of the late commit, and none", kept.Len(), failures, len(late))
		}
	})
}

// The writer of a 32-bit program waits for the whole copy.
func TestWaitingForACopyIsNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openWatched(t, smallOptions())
		for range 8 {
			s.mustAdd(t, make([]byte, stepBytes), "bob")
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
		err := s.addSlowly(t, []byte("waits"), wait)
		if took := <-copied; err != nil || took < wait {
			t.Errorf("a deposit during a copy of %v: %v; want it stored, and a copy of at least %v", took, err, wait)
		}
	})
}

func TestNoMailGoesIntoAFileThatWasRemoved(t *testing.T) {
	bothWays(t, testNoMailGoesIntoAFileThatWasRemoved)
}

func testNoMailGoesIntoAFileThatWasRemoved(t *testing.T, o Options) {
	s := openWatched(t, o)
	if err := os.Remove(s.path); err != nil {
		t.Fatal(err)
	}
	_, errMail := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: []byte("lost")})
	id, received, err := s.Hooks().Reserve()
	if err != nil {
		t.Fatal(err)
	}
	errHook := s.Hooks().Add(t.Context(), storage.Delivery{ID: id, Received: received, Sealed: []byte("lost")})
	for _, err := range []error{errMail, errHook, s.Mailbox().Ready(t.Context())} {
		if !errors.Is(err, errGone{}) {
			t.Errorf("got %v, want %v", err, errGone{})
		}
	}
}

func TestAStoreFindsItsFileAfterAChangeOfTheWorkingDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	s := mustOpen(t, "holdmail.db", smallOptions())
	t.Chdir(t.TempDir())
	s.mustAdd(t, []byte("mail"), "ann")
}

// lateDeposit is a deposit for ann in storage.FollowThrough, which first passes its transaction to a function.
type lateDeposit struct {
	answer  error      // what FollowThrough has returned
	outcome chan error // what the engine has returned
}

func depositLate(t *testing.T, s *Store, prepare func(*layered.Tx)) lateDeposit {
	t.Helper()
	d, err := s.newDeposit([]storage.Envelope{{Recipients: []string{"ann"}, Body: []byte("late")}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel() // as a request does when it has the answer
	late := lateDeposit{outcome: make(chan error, 1)}
	_, late.answer = storage.FollowThrough(ctx, func(ctx context.Context) (struct{}, error) {
		err := s.add(ctx, d.task(func(t *txn) error {
			prepare(t.tx)
			return t.deposit(d)
		}))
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
		if stored := listIDs(t, s, "ann"); len(stored) != 1 {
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
			path := filepath.Join(t.TempDir(), "holdmail.db")
			synctest.Test(t, func(t *testing.T) {
				s := openFailing(t, path, o, tt.failingOpens, func(s *Store) { s.mustAdd(t, []byte("earlier"), "bob") })
				late := depositLate(t, s, tt.prepare)
				if !errors.Is(late.answer, storage.ErrReopening) {
					t.Errorf("the answer: %v; want %v", late.answer, storage.ErrReopening)
				}
				err := <-late.outcome
				if stored := listIDs(t, s, "ann"); len(stored) != tt.stored || (err == nil) != (tt.stored == 1) {
					t.Errorf("the outcome is %v, and the mailbox has %q; want %d messages, and an error only without one", err, stored, tt.stored)
				}
				wantMail(t, s, "bob", []byte("earlier"))
			})
		})
	}
}
