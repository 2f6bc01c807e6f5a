package mailbox_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
)

const (
	ann = did.ID("did:cid:ann")
	bob = did.ID("did:cid:bob")
)

// fixture is a mailbox service on an engine in memory.
type fixture struct {
	*testing.T
	*mailbox.Service
}

func newFixture(t *testing.T, waiters int) fixture {
	engine, err := bolt.OpenMemory(bolt.Options{
		Caps:       storage.Caps{RecipientBytes: 1 << 20, TotalBytes: 1 << 20, RecipientMessages: 100, TotalMessages: 100, Challenges: 1},
		MessageTTL: time.Hour,
		Clock:      clock.NewFake(time.Now())})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { engine.Close() })
	return fixture{t, &mailbox.Service{Store: engine.Mailbox(), MaxRecipients: 10, Waiters: mailbox.NewWaiters(waiters)}}
}

// deposit stores a message for each DID and returns the ids.
func (f fixture) deposit(to ...did.ID) []string {
	f.Helper()
	var kids []string
	for _, id := range to {
		kids = append(kids, string(id)+"#key-1")
	}
	ids, err := f.Deposit(f.Context(), []byte(general(kids...)), mailbox.Labels{})
	if err != nil {
		f.Fatal(err)
	}
	return ids
}

// waiting is a call of Await in its own goroutine.
type waiting struct {
	cancel   context.CancelFunc
	returned bool
	err      error
	took     time.Duration
}

func (f fixture) await(owner did.ID, after string, timeout time.Duration, limits ...quota.Limit) *waiting {
	ctx, cancel := context.WithCancel(f.Context())
	w, start := &waiting{cancel: cancel}, time.Now()
	go func() {
		err := f.Await(ctx, owner, after, timeout, limits...)
		w.returned, w.err, w.took = true, err, time.Since(start)
	}()
	synctest.Wait()
	return w
}

// check fails the test unless the call has returned this error, or has not returned.
func (w *waiting) check(t testing.TB, returned bool, err error) {
	t.Helper()
	synctest.Wait()
	if w.returned != returned || !errors.Is(w.err, err) {
		t.Errorf("returned: %t with error %v; want %t, %v", w.returned, w.err, returned, err)
	}
}

func TestADepositWakesTheCallsOfItsRecipientsOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 10)
		anns, bobs := f.await(ann, "", time.Minute), f.await(bob, "", time.Minute)
		phone, eves := f.await(ann, "", time.Minute), f.await("did:cid:eve", "", time.Minute)
		anns.check(t, false, nil)
		f.deposit(ann)
		anns.check(t, true, nil)
		phone.check(t, true, nil)
		bobs.check(t, false, nil)
		if anns.took != 0 {
			t.Errorf("Await returned after %v, want at once", anns.took)
		}
		f.deposit("did:cid:cid", bob)
		bobs.check(t, true, nil)
		eves.check(t, false, nil)
		eves.cancel()
	})
}

func TestAwaitReturnsAtOnceIfThereIsMail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 10)
		first := f.deposit(ann)[0]
		f.await(ann, "", time.Minute).check(t, true, nil)
		later := f.await(ann, first, time.Minute)
		later.check(t, false, nil) // first is the last message
		f.deposit(ann)
		later.check(t, true, nil)
	})
}

func TestAwaitEndsWithItsTimeoutItsContextOrClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 10)
		whole := f.await(ann, "", time.Minute)
		left := f.await(ann, "", time.Minute)
		left.cancel()
		left.check(t, true, context.Canceled)
		time.Sleep(time.Minute)
		whole.check(t, true, nil)

		late := f.await(ann, "", time.Minute)
		f.Waiters.Close()
		late.check(t, true, nil)
		f.await(ann, "", time.Minute).check(t, true, nil) // after Close
		if whole.took != time.Minute || late.took != 0 {
			t.Errorf("Await took %v and %v, want a minute and 0s", whole.took, late.took)
		}
		f.Waiters.Close()
	})
}

// Another device of the owner may remove a message before Await sees it.
func TestAwaitContinuesIfTheMessageIsAlreadyRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 10)
		removing := &removesAtOnce{Store: f.Store}
		f.Store = removing
		one := f.await(ann, "", time.Minute)
		f.deposit(ann)
		one.check(t, false, nil)
		removing.off = true
		f.deposit(ann)
		one.check(t, true, nil)
	})
}

// removesAtOnce is a store that removes each message before AddAll returns.
type removesAtOnce struct {
	mailbox.Store
	off bool
}

func (s *removesAtOnce) AddAll(ctx context.Context, all []storage.Envelope) ([][]string, error) {
	ids, err := s.Store.AddAll(ctx, all)
	if err == nil && !s.off {
		_, err = s.Remove(ctx, all[0].Recipients[0], ids[0])
	}
	return ids, err
}

func TestWaitersKeepToTheCapAndToEachLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 3)
		client := quota.Limit{Name: "203.0.113.1", Max: 2}
		first, second := f.await(ann, "", time.Minute, client), f.await(ann, "", time.Minute, client)
		f.await(ann, "", time.Minute, client).check(t, true, nil) // above the client's limit
		third := f.await(bob, "", time.Minute)
		f.await(bob, "", time.Minute).check(t, true, nil) // above the cap
		first.cancel()
		first.check(t, true, context.Canceled)
		fourth := f.await(ann, "", time.Minute, client)
		for _, w := range []*waiting{second, third, fourth} {
			w.check(t, false, nil)
			w.cancel()
		}
	})
}

func TestMailCanBeFetchedIfAwaitMayNotWait(t *testing.T) {
	f := newFixture(t, 0)
	f.deposit(ann)
	if err := f.Await(t.Context(), ann, "", time.Minute); err != nil {
		t.Fatal(err)
	}
	n := 0
	for range f.Fetch(t.Context(), ann, "") {
		n++
	}
	if n != 1 {
		t.Errorf("%d messages, want 1", n)
	}
}

func TestAwaitReturnsTheErrorsOfTheStore(t *testing.T) {
	f := newFixture(t, 1)
	if err := f.Await(t.Context(), ann, "no id", time.Minute); !errors.Is(err, storage.ErrInvalidID) {
		t.Errorf("Await = %v, want %v", err, storage.ErrInvalidID)
	}
}

// A deposit between Await's look into the mailbox and its wait must end the call.
func TestAwaitMissesNoDeposit(t *testing.T) {
	f := newFixture(t, 4)
	after := ""
	for range 100 {
		done := make(chan error)
		go func() { done <- f.Await(t.Context(), ann, after, time.Minute) }()
		next := f.deposit(ann)[0]
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if _, err := f.Remove(t.Context(), ann, []string{next}); err != nil {
			t.Fatal(err)
		}
		after = next
	}
}

func TestEvery64thCallIsReportedAsABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 1000)
		for n := 1; n <= 200; n++ {
			f.await(ann, "", time.Minute).cancel()
			select {
			case <-f.Waiters.Bursts():
				if n%64 != 0 {
					t.Errorf("a burst was reported at call %d", n)
				}
			default:
				if n%64 == 0 {
					t.Errorf("no burst was reported at call %d", n)
				}
			}
		}
	})
}

// Until December 2026, this DID had a mailbox of its own.
func TestMailFromBeforeAnUpgradeStaysReadable(t *testing.T) {
	const id = did.ID("did:key:z6MkhaXgBZDvotDkL5257faiztiGiC2QtKLGpbnnEGta2doK")
	store, err := bolt.OpenMemory(bolt.Options{Options: storagetest.Options(clock.System{})})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	s := &mailbox.Service{Store: store.Mailbox(), MaxRecipients: 1}
	owner := id.Canonical()
	if owner == id {
		t.Fatal("this DID names its mailbox")
	}
	old, err := store.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{string(id)}, Body: []byte("old")})
	if err != nil {
		t.Fatal(err)
	}
	recent, err := s.Deposit(t.Context(), []byte(general(string(id))), mailbox.Labels{})
	if err != nil {
		t.Fatal(err)
	}
	ids := slices.Concat(old, recent)
	for after, want := range map[string][]string{"": ids, ids[0]: ids[1:], ids[1]: nil} {
		var got []string
		for m, err := range s.Fetch(t.Context(), owner, after) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, m.ID)
		}
		if !slices.Equal(got, want) {
			t.Errorf("after %q: %q, want %q", after, got, want)
		}
	}
	for _, err := range s.Fetch(t.Context(), owner, "6f1c2a3e-58a1-4c52-9d0b-6a3f0e0f7b11") {
		if !errors.Is(err, storage.ErrInvalidID) {
			t.Errorf("after an unknown id: %v, want ErrInvalidID", err)
		}
	}
	if n, err := s.Remove(t.Context(), owner, ids); n != 2 || err != nil {
		t.Errorf("Remove = %d, %v; want 2", n, err)
	}
}
