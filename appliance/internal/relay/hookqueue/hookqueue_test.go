package hookqueue_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
)

// noSealer does not encrypt, so that tests can read the deliveries.
type noSealer struct{}

func (noSealer) Seal(_ string, _ time.Time, plaintext []byte) ([]byte, error) {
	return slices.Clone(plaintext), nil
}

var sms, git = storage.Hook{1}, storage.Hook{2}

// openStore opens a store in memory.
func openStore(t testing.TB, o storage.Options) *bolt.Hooks {
	t.Helper()
	s, err := bolt.OpenMemory(bolt.Options{Options: o})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s.Hooks()
}

func newStore(t testing.TB) *bolt.Hooks {
	t.Helper()
	return openStore(t, storage.Options{
		HookTTL: time.Hour, Clock: clock.System{},
		Hooks: storage.HookCaps{Deliveries: 100, Bytes: 100 << 20, HookDeliveries: 100, HookBytes: 100 << 20},
	})
}

// testQueue is a Service with helpers that fail the test after an error.
type testQueue struct {
	*hookqueue.Service
	t testing.TB
}

func newQueue(t testing.TB, store hookqueue.Store) testQueue {
	t.Helper()
	s, err := hookqueue.Open(t.Context(), hookqueue.Options{Store: store, Sealer: noSealer{}, MaxLive: 2, MaxPolls: 16})
	if err != nil {
		t.Fatal(err)
	}
	return testQueue{s, t}
}

func (q testQueue) deliver(text string) *hookqueue.PendingAnswer {
	q.t.Helper()
	answer, err := q.Deliver(q.t.Context(), sms, []byte(text))
	if err != nil {
		q.t.Fatal(err)
	}
	return answer
}

// next polls without a wait.
func (q testQueue) next(renew ...string) []hookqueue.Leased {
	q.t.Helper()
	batch, err := q.Next(q.t.Context(), hookqueue.Poll{Max: hookqueue.MaxBatch, Renew: renew})
	if err != nil {
		q.t.Fatal(err)
	}
	return batch
}

// texts returns the contents of the deliveries.
func (q testQueue) texts(batch []hookqueue.Leased) (texts []string) {
	q.t.Helper()
	for _, leased := range batch {
		sealed, err := q.Sealed(q.t.Context(), leased.ID)
		if err != nil {
			q.t.Fatal(err)
		}
		texts = append(texts, string(sealed))
	}
	return texts
}

func (q testQueue) want(batch []hookqueue.Leased, want ...string) {
	q.t.Helper()
	if got := q.texts(batch); !slices.Equal(got, want) {
		q.t.Errorf("leased %q, want %q", got, want)
	}
}

// poll starts a poll, and returns when it waits for deliveries.
func (q testQueue) poll(ctx context.Context, wait time.Duration) <-chan []hookqueue.Leased {
	leased := make(chan []hookqueue.Leased, 1)
	go func() {
		batch, _ := q.Next(ctx, hookqueue.Poll{Max: hookqueue.MaxBatch, Wait: wait})
		leased <- batch
	}()
	synctest.Wait()
	return leased
}

func (q testQueue) acknowledge(want int, answers map[string]webhook.Response, ids ...string) {
	q.t.Helper()
	if got, err := q.Acknowledge(q.t.Context(), ids, answers); err != nil || got != want {
		q.t.Errorf("Acknowledge = %d, %v; want %d", got, err, want)
	}
}

func TestDeliveryIsLeasedAgainWhenItsLeaseHasExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(t, newStore(t))
		q.deliver("one")
		q.deliver("two")
		first := q.next()
		q.want(first, "one", "two")
		q.want(q.next())
		time.Sleep(hookqueue.LeaseTime - 1)
		q.want(q.next(first[1].ID)) // which renews the lease of the second
		time.Sleep(time.Nanosecond)
		again := q.next()
		q.want(again, "one")
		if first[0].Attempt != 1 || again[0].Attempt != 2 {
			t.Errorf("attempts %d and %d, want 1 and 2", first[0].Attempt, again[0].Attempt)
		}
		q.acknowledge(2, nil, first[0].ID, first[1].ID)
		q.acknowledge(0, nil, first[0].ID, "unknown")
		time.Sleep(hookqueue.LeaseTime)
		q.want(q.next())
	})
}

func TestPollGetsADeliveryWhoseLeaseExpiresMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(t, newStore(t))
		q.deliver("one")
		q.next()
		began := time.Now()
		q.want(<-q.poll(t.Context(), 2*hookqueue.LeaseTime), "one")
		if took := time.Since(began); took != hookqueue.LeaseTime {
			t.Errorf("leased after %v, want %v", took, hookqueue.LeaseTime)
		}
	})
}

func TestBatchesHaveLimits(t *testing.T) {
	q := newQueue(t, newStore(t))
	large := string(make([]byte, hookqueue.MaxBatchBytes+1))
	half := string(make([]byte, hookqueue.MaxBatchBytes/2))
	for _, text := range []string{large, half, half, "x"} {
		q.deliver(text)
	}
	for i := range hookqueue.MaxBatch {
		q.deliver(fmt.Sprint(i))
	}
	for _, want := range []int{1, 2, hookqueue.MaxBatch, 1, 0} {
		if got := len(q.next()); got != want {
			t.Errorf("%d leased, want %d", got, want)
		}
	}
}

func TestSenderGetsTheFirstAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(t, newStore(t))
		leased := q.poll(t.Context(), time.Minute)
		answer := q.deliver("hello")
		batch := <-leased
		q.want(batch, "hello")
		if !batch[0].Live {
			t.Error("the delivery is not live although its sender waits")
		}
		q.acknowledge(1, map[string]webhook.Response{batch[0].ID: {Status: 202}}, batch[0].ID)
		q.acknowledge(0, map[string]webhook.Response{batch[0].ID: {Status: 500}}, batch[0].ID)
		if got := answer.Wait(t.Context()); got == nil || got.Status != 202 {
			t.Errorf("answer %+v, want the first", got)
		}
	})
}

// The relay does not notice that the connection of a poll is dead.
func TestPollFromBeforeARegistrationLeasesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(t, newStore(t))
		dead := q.poll(t.Context(), time.Minute)
		if err := q.Register(t.Context(), []hookqueue.Registration{{Hook: sms}}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		q.deliver("one")
		q.want(<-dead)
		q.want(q.next(), "one")
	})
}

func TestSenderWaitsAsLongAsItsHookAllows(t *testing.T) {
	for _, tt := range []struct {
		name               string
		wait, sender, want time.Duration
	}{
		{"by default", 0, time.Minute, 9 * time.Second},
		{"a shorter wait", 2500 * time.Millisecond, time.Minute, 2500 * time.Millisecond},
		{"a wait above the limit", time.Minute, time.Minute, 9 * time.Second},
		{"an impatient sender", 0, 4 * time.Second, 4 * time.Second},
		{"the longest wait for an impatient sender", 9 * time.Second, 4 * time.Second, 9 * time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := newQueue(t, newStore(t))
				if err := q.Register(t.Context(), []hookqueue.Registration{{Hook: sms, AnswerWait: tt.wait}}); err != nil {
					t.Fatal(err)
				}
				leased := q.poll(t.Context(), time.Minute)
				began := time.Now()
				answer := q.deliver("hello")
				answer.Hurry(began.Add(tt.sender))
				<-leased
				if answer := answer.Wait(t.Context()); answer != nil || time.Since(began) != tt.want {
					t.Errorf("answer %+v after %v, want none after %v", answer, time.Since(began), tt.want)
				}
				if status, err := q.Status(t.Context()); err != nil || status.Deliveries != 1 {
					t.Errorf("%+v, %v: the delivery must stay", status, err)
				}
			})
		})
	}
}

func TestSenderDoesNotWaitForAnAnswerThatCannotCome(t *testing.T) {
	noPoll := func(q testQueue) *hookqueue.PendingAnswer { return q.deliver("x") }
	manySenders := func(q testQueue) *hookqueue.PendingAnswer {
		q.poll(q.t.Context(), time.Minute)
		q.deliver("1")
		q.poll(q.t.Context(), time.Minute)
		q.deliver("2")
		q.poll(q.t.Context(), time.Minute)
		return q.deliver("3") // MaxLive is 2
	}
	acknowledged := func(q testQueue) *hookqueue.PendingAnswer {
		leased := q.poll(q.t.Context(), time.Minute)
		answer := q.deliver("x")
		q.acknowledge(1, nil, (<-leased)[0].ID)
		return answer
	}
	ended := func(q testQueue) *hookqueue.PendingAnswer {
		leased := q.poll(q.t.Context(), time.Minute)
		answer := q.deliver("x")
		<-leased
		q.End()
		return answer
	}
	for name, begin := range map[string]func(testQueue) *hookqueue.PendingAnswer{
		"no poll": noPoll, "too many senders wait": manySenders,
		"acknowledged without an answer": acknowledged, "the relay stops": ended,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := newQueue(t, newStore(t))
				defer q.End()
				began := time.Now()
				if answer := begin(q).Wait(t.Context()); answer != nil || time.Since(began) != 0 {
					t.Errorf("answer %+v after %v, want none at once", answer, time.Since(began))
				}
			})
		})
	}
}

func TestReleasedDeliveriesAreLeasedAgainAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(t, newStore(t))
		leased := q.poll(t.Context(), time.Minute)
		answer := q.deliver("hello")
		lost := <-leased
		q.Release(lost)
		batch := q.next()
		q.want(batch, "hello")
		if batch[0].Attempt != 1 || !batch[0].Live {
			t.Errorf("attempt %d, live %v; want the first, live", batch[0].Attempt, batch[0].Live)
		}
		q.acknowledge(1, map[string]webhook.Response{batch[0].ID: {Status: 200}}, batch[0].ID)
		q.Release(lost) // too late to have an effect
		if answer.Wait(t.Context()) == nil {
			t.Error("no answer")
		}
	})
}

func TestEachDeliveryIsLeasedToOnePoll(t *testing.T) {
	q := newQueue(t, newStore(t))
	const total = 90
	for i := range total {
		q.deliver(fmt.Sprint(i))
	}
	var g sync.WaitGroup
	var mu sync.Mutex
	times := map[string]int{}
	for range 8 {
		g.Go(func() {
			for {
				batch, err := q.Next(t.Context(), hookqueue.Poll{Max: 3})
				if err != nil {
					t.Error(err)
				}
				if len(batch) == 0 {
					return
				}
				mu.Lock()
				for _, leased := range batch {
					times[leased.ID]++
				}
				mu.Unlock()
			}
		})
	}
	g.Wait()
	if len(times) != total {
		t.Errorf("%d deliveries leased, want %d", len(times), total)
	}
	for id, n := range times {
		if n != 1 {
			t.Errorf("%s was leased %d times", id, n)
		}
	}
}

func TestTheNewestPollGetsTheDelivery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(t, newStore(t))
		old := q.poll(t.Context(), hookqueue.LeaseTime/2) // before the lease ends
		fresh := q.poll(t.Context(), time.Minute)
		q.deliver("hello")
		q.want(<-fresh, "hello")
		q.want(<-old)
	})
}

func TestOnePollTooManyEndsTheOldest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(t, newStore(t))
		defer q.End()
		oldest := q.poll(t.Context(), time.Hour)
		began := time.Now()
		for range 16 {
			q.poll(t.Context(), time.Hour)
		}
		if batch := <-oldest; batch != nil || time.Since(began) != 0 {
			t.Errorf("the oldest got %v after %v, want nothing at once", batch, time.Since(began))
		}
	})
}

func TestCanceledPollLeasesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(t, newStore(t))
		ctx, cancel := context.WithCancel(t.Context())
		gone := q.poll(ctx, time.Hour)
		cancel()
		<-gone
		if answer := q.deliver("hello"); answer != nil {
			t.Error("a sender waits although there is no poll")
		}
		q.want(q.next(), "hello")
	})
}

func TestEndEndsAllPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(t, newStore(t))
		waits := q.poll(t.Context(), time.Hour)
		began := time.Now()
		q.End()
		q.End()
		q.want(<-waits)
		q.want(<-q.poll(t.Context(), time.Hour))
		if time.Since(began) != 0 {
			t.Errorf("it took %v", time.Since(began))
		}
	})
}

func TestHooksAndDeliveriesSurviveARestart(t *testing.T) {
	store := newStore(t)
	q := newQueue(t, store)
	if err := q.Register(t.Context(), []hookqueue.Registration{{Hook: sms}, {Hook: sms}}); err != nil {
		t.Fatal(err)
	}
	q.deliver("hello")
	q.next()
	q = newQueue(t, store)
	for hook, want := range map[storage.Hook]bool{sms: true, git: false} {
		if registered, err := q.Registered(t.Context(), hook); registered != want || err != nil {
			t.Errorf("Registered(%x) = %v, %v; want %v", hook[:4], registered, err, want)
		}
	}
	q.want(q.next(), "hello")
}

func TestDeliveryIsStoredAtLeastOnceWhenTheStoreFails(t *testing.T) {
	for _, tt := range []struct {
		name string
		kept bool // the write happened; only its answer was lost
		want int  // copies after the sender's resend: at least one
	}{{"write failed", false, 1}, {"answer lost", true, 2}} {
		t.Run(tt.name, func(t *testing.T) {
			store := &storagetest.FaultyHooks{HookStore: newStore(t)}
			store.Fail(1, tt.kept)
			q := newQueue(t, store)
			if _, err := q.Deliver(t.Context(), sms, []byte("hello")); !errors.Is(err, storagetest.ErrFault) {
				t.Fatalf("Deliver = %v, want %v", err, storagetest.ErrFault)
			}
			q.deliver("hello")
			if got := len(q.next()); got != tt.want {
				t.Errorf("%d copies, want %d", got, tt.want)
			}
		})
	}
}

func TestExpiredDeliveriesAreNotCounted(t *testing.T) {
	now := clock.NewFake(time.Now())
	q := newQueue(t, openStore(t, storage.Options{
		HookTTL: time.Hour, Clock: now,
		Hooks: storage.HookCaps{Deliveries: 1, Bytes: 100, HookDeliveries: 1, HookBytes: 100},
	}))
	q.deliver("hello")
	for _, want := range []int64{1, 0} {
		status, err := q.Status(t.Context())
		if err != nil || status.Deliveries != want || status.Oldest.IsZero() != (want == 0) {
			t.Errorf("%+v, %v; want %d deliveries", status, err, want)
		}
		now.Advance(time.Hour)
	}
	q.want(q.next())
}

// A home computer that was killed registers when it starts again. It first gets the deliveries
// that it had on lease, and then newer ones.
func TestRegisterEndsAllLeases(t *testing.T) {
	q := newQueue(t, newStore(t))
	next := func() (ids []string, attempts []int) {
		for _, leased := range q.next() {
			ids, attempts = append(ids, leased.ID), append(attempts, leased.Attempt)
		}
		return ids, attempts
	}
	q.deliver("1")
	q.deliver("2")
	before, _ := next()
	q.deliver("3")
	if err := q.Register(t.Context(), []hookqueue.Registration{{Hook: sms}}); err != nil {
		t.Fatal(err)
	}
	ids, attempts := next()
	if len(before) != 2 || len(ids) != 3 || !slices.Equal(ids[:2], before) || !slices.Equal(attempts, []int{2, 2, 1}) {
		t.Errorf("leased %v, then %v in attempts %v; want the same two again, and the third", before, ids, attempts)
	}
}
