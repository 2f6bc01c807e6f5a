package mailbox_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
)

const lateEnvelope = `{"protected":"e30","iv":"AA","ciphertext":"AA","tag":"AA","recipients":[{"header":{"kid":"did:cid:ann#1"},"encrypted_key":"AA"}]}`

// lateWrite is a write whose caller gets an error before its outcome is known.
type lateWrite struct {
	answer error
	delay  time.Duration // until the outcome is known
	kept   bool
}

// lateRelay is a mailbox service that also sends each envelope on. Its first write is late.
type lateRelay struct {
	*bolt.Mailbox
	service       *mailbox.Service
	first         *lateWrite
	arrived, jobs int
}

func newLateRelay(t *testing.T, first lateWrite) *lateRelay {
	t.Helper()
	engine, err := bolt.OpenMemory(bolt.Options{Options: storagetest.Options(clock.System{})})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { engine.Close() })
	r := &lateRelay{Mailbox: engine.Mailbox(), first: &first}
	r.service = &mailbox.Service{
		Store: r, Policies: r, MaxRecipients: 1, Waiters: mailbox.NewWaiters(1), Recent: mailbox.NewRecent(24 * time.Hour),
		Arrived: func([]string) { r.arrived++ },
	}
	return r
}

func (r *lateRelay) AddAll(ctx context.Context, all []storage.Envelope) ([][]string, error) {
	if write := r.first; write != nil {
		r.first = nil
		ctx = storagetest.AnswerEarly(ctx, write.answer, write.delay)
		if !write.kept {
			return nil, write.answer
		}
	}
	return r.Mailbox.AddAll(ctx, all)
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
	var stored []string
	for m, err := range r.List(t.Context(), "did:cid:ann", "") {
		if err != nil {
			t.Fatal(err)
		}
		stored = append(stored, m.ID)
	}
	if err != nil || !slices.Equal(ids, stored) {
		t.Errorf("the repeat has got %q, %v; want the only id of %q", ids, err, stored)
	}
	if r.arrived != 1 || r.jobs != 1 {
		t.Errorf("%d notifications and %d calls to send it on; want one of each", r.arrived, r.jobs)
	}
}

func TestADepositInACommitThatHangsIsFollowedThrough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hang = 20 * time.Minute // longer than a repeat is remembered
		r, began := newLateRelay(t, lateWrite{answer: storage.ErrNotAnswering, delay: hang, kept: true}), time.Now()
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
	for name, kept := range map[string]bool{"the commit is on the disk": true, "the commit is not": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newLateRelay(t, lateWrite{answer: storage.ErrReopening, delay: time.Second, kept: kept})
				if _, err := r.deposit(t); !errors.Is(err, storage.ErrReopening) {
					t.Errorf("the deposit: %v; want %v", err, storage.ErrReopening)
				}
				r.wantStoredOnce(t)
			})
		})
	}
}
