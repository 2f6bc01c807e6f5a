package bolt

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/mailbox"
	"github.com/holdmail/holdmail/storage"
)

const lateEnvelope = `{"protected":"e30","iv":"AA","ciphertext":"AA","tag":"AA","recipients":[{"header":{"kid":"did:cid:ann#1"},"encrypted_key":"AA"}]}`

// lateRelay is a mailbox service that also sends each envelope on. Its first commit calls a function when it is on the disk.
type lateRelay struct {
	*Mailbox
	service       *mailbox.Service
	afterFirst    func()
	arrived, jobs int
}

func newLateRelay(s *Store, afterFirst func()) *lateRelay {
	r := &lateRelay{Mailbox: s.Mailbox(), afterFirst: afterFirst}
	r.service = &mailbox.Service{
		Store: r, Policies: r, MaxRecipients: 1, Waiters: mailbox.NewWaiters(1), Recent: mailbox.NewRecent(24 * time.Hour),
		Arrived: func([]string) { r.arrived++ },
	}
	return r
}

func (r *lateRelay) AddAll(ctx context.Context, all []storage.Envelope) ([][]string, error) {
	d, err := r.store.newDeposit(all)
	if err != nil {
		return nil, err
	}
	after := r.afterFirst
	r.afterFirst = func() {}
	err = r.store.add(ctx, d.task(func(t *txn) error {
		t.tx.OnCommit(after)
		return t.deposit(d)
	}))
	if err != nil {
		return nil, err
	}
	return d.ids(r.store.names), nil
}

func (r *lateRelay) Decide(context.Context, []byte, mailbox.Labels, []string, func(int64) error) ([]mailbox.Decision, error) {
	return []mailbox.Decision{{Job: []byte("copy")}}, nil
}

func (r *lateRelay) JobsStored() { r.jobs++ }

// deposit ends its context when it has the answer, as a request does.
func (r *lateRelay) deposit(t *testing.T) ([]string, error) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	return r.service.Deposit(ctx, []byte(lateEnvelope), mailbox.Labels{})
}

// wantStoredOnce repeats the deposit.
func (r *lateRelay) wantStoredOnce(t *testing.T) {
	t.Helper()
	ids, err := r.deposit(t)
	if stored := listIDs(t, r.store, "did:cid:ann"); err != nil || !slices.Equal(ids, stored) {
		t.Errorf("the repeat has got %q, %v; want the only id of %q", ids, err, stored)
	}
	if r.arrived != 1 || r.jobs != 1 {
		t.Errorf("%d notifications and %d calls to send it on; want one of each", r.arrived, r.jobs)
	}
}

func TestADepositInACommitThatHangsIsFollowedThrough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hang = 20 * time.Minute // longer than a repeat is remembered
		r, began := newLateRelay(openWatched(t), func() { time.Sleep(hang) }), time.Now()
		woken := make(chan time.Duration, 1)
		go func() {
			if err := r.service.Await(t.Context(), "did:cid:ann", "", time.Hour); err != nil {
				t.Error(err)
			}
			woken <- time.Since(began)
		}()
		synctest.Wait()
		for _, name := range []string{"the deposit", "its repeat"} {
			if _, err := r.deposit(t); !errors.Is(err, storage.ErrNotAnswering) || time.Since(began) > time.Minute {
				t.Errorf("%s: %v after %v; want %v within a minute", name, err, time.Since(began), storage.ErrNotAnswering)
			}
		}
		if got := <-woken; got != hang {
			t.Errorf("a fetch has waited for %v, want %v", got, hang)
		}
		synctest.Wait()
		r.wantStoredOnce(t)
	})
}

func TestADepositInACommitThatFailsIsStoredOnce(t *testing.T) {
	for name, tt := range map[string]struct {
		options    Options
		afterFirst func()
	}{
		"the commit is on the disk": {smallOptions(), func() { panic("the sync has failed") }},
		"the commit is not":         {failingOpens(1), func() {}},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "holdmail.db")
			if err := mustOpen(t, path, smallOptions()).Close(); err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				r := newLateRelay(mustOpen(t, path, tt.options), tt.afterFirst)
				if _, err := r.deposit(t); !errors.Is(err, storage.ErrReopening) {
					t.Errorf("the deposit: %v; want %v", err, storage.ErrReopening)
				}
				r.wantStoredOnce(t)
			})
		})
	}
}
