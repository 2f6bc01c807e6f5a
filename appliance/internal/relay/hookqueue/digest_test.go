package hookqueue_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/storage"
)

func TestDigestIsThatOfTheSortedSet(t *testing.T) {
	want := sha256.Sum256(slices.Concat(sms[:], git[:]))
	if got := hookqueue.DigestOf([]storage.Hook{git, sms, git}); got != want {
		t.Errorf("digest %x, want %x", got, want)
	}
	if got, want := hookqueue.DigestOf(nil), sha256.Sum256(nil); got != want {
		t.Errorf("digest of no hooks %x, want %x", got, want)
	}
}

// watchedStore counts how often the hooks are read, and fails that with err.
type watchedStore struct {
	hookqueue.Store
	reads int
	err   error
}

func (s *watchedStore) Registered(ctx context.Context) ([]storage.Hook, error) {
	if s.reads++; s.err != nil {
		return nil, s.err
	}
	return s.Store.Registered(ctx)
}

// queueWithHook returns a queue in which sms is registered.
func queueWithHook(t *testing.T) (testQueue, *watchedStore) {
	t.Helper()
	store := &watchedStore{Store: newStore(t)}
	q := newQueue(t, store)
	if err := q.Register(t.Context(), []hookqueue.Registration{{Hook: sms}}); err != nil {
		t.Fatal(err)
	}
	store.reads = 0
	return q, store
}

func expecting(hooks ...storage.Hook) hookqueue.Poll {
	return hookqueue.Poll{Max: hookqueue.MaxBatch, Wait: 25 * time.Second, Hooks: new(hookqueue.DigestOf(hooks))}
}

func TestPollThatExpectsOtherHooksEndsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, _ := queueWithHook(t)
		q.deliver("kept")
		began := time.Now()
		for _, want := range [][]string{{"kept"}, nil} {
			batch, err := q.Next(t.Context(), expecting(sms, git))
			if !errors.Is(err, hookqueue.ErrOtherHooks) || time.Since(began) != 0 {
				t.Errorf("Next = %v after %v, want %v at once", err, time.Since(began), hookqueue.ErrOtherHooks)
			}
			q.want(batch, want...)
		}
	})
}

func TestWaitingPollNoticesLostHooks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, store := queueWithHook(t)
		time.AfterFunc(6*time.Second, func() {
			if err := store.Register(t.Context(), nil); err != nil {
				t.Error(err)
			}
		})
		began := time.Now()
		if _, err := q.Next(t.Context(), expecting(sms)); !errors.Is(err, hookqueue.ErrOtherHooks) || time.Since(began) != 10*time.Second {
			t.Errorf("Next = %v after %v, want %v at the next look", err, time.Since(began), hookqueue.ErrOtherHooks)
		}
	})
}

func TestSteadyTrafficSeldomReadsTheHooks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, store := queueWithHook(t)
		for range 40 {
			q.deliver("x")
			batch, err := q.Next(t.Context(), expecting(sms))
			if err != nil {
				t.Fatal(err)
			}
			q.acknowledge(1, nil, batch[0].ID)
			time.Sleep(100 * time.Millisecond)
		}
		if store.reads != 2 {
			t.Errorf("the hooks were read %d times in four seconds, want 2", store.reads)
		}
	})
}

func TestHooksThatAnotherRelayHasRegisteredCountAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, store := queueWithHook(t)
		for _, hook := range []storage.Hook{sms, git} {
			if err := store.Register(t.Context(), []storage.Hook{hook}); err != nil {
				t.Fatal(err)
			}
			if _, err := q.Next(t.Context(), hookqueue.Poll{Hooks: expecting(hook).Hooks}); err != nil {
				t.Errorf("Next = %v, want nil", err)
			}
		}
	})
}

func TestUnreadableHooksDoNotStopPolls(t *testing.T) {
	q, store := queueWithHook(t)
	store.err = storage.ErrDamaged
	q.deliver("kept")
	batch, err := q.Next(t.Context(), expecting(git))
	if err != nil {
		t.Errorf("Next = %v, want nil", err)
	}
	q.want(batch, "kept")
}
