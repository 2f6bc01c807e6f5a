//go:build slow

package hookqueue_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// newRelay returns the queue of a relay on a Redis server. Without messages, it neither sends nor receives any.
func newRelay(t *testing.T, server *redistest.Server, messages bool) testQueue {
	t.Helper()
	store, err := redis.Open(redis.Options{URL: server.URL, CopyBytes: 1 << 20,
		HookTTL: time.Hour, Clock: clock.System{},
		Hooks: storage.HookCaps{Deliveries: 100, Bytes: 100 << 20, HookDeliveries: 100, HookBytes: 100 << 20}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	s, err := hookqueue.Open(t.Context(), hookqueue.Options{
		Store: store.Hooks(), Sealer: noSealer{}, MaxLive: 100, MaxPolls: 16, Topic: "webhooks", Registry: store.Hooks().Registry(), Peers: store.Peers(),
	})
	if err != nil {
		t.Fatal(err)
	}
	if messages {
		ctx, cancel := context.WithCancel(context.Background())
		var g sync.WaitGroup
		g.Go(func() { store.Peers().Run(ctx) })
		t.Cleanup(func() { cancel(); g.Wait() })
	}
	return testQueue{s, t}
}

// newRelays returns the queues of three relays that share a Redis server.
func newRelays(t *testing.T, messages bool) (a, b, c testQueue) {
	t.Helper()
	server := redistest.New(t, "--appendonly", "no")
	server.Start(t)
	a, b, c = newRelay(t, server, messages), newRelay(t, server, messages), newRelay(t, server, messages)
	if err := a.Register(t.Context(), []hookqueue.Registration{{Hook: sms}}); err != nil {
		t.Fatal(err)
	}
	return a, b, c
}

// keepPolling polls until the test ends, and passes on what it leases.
func (q testQueue) keepPolling(t *testing.T) <-chan hookqueue.Leased {
	leased := make(chan hookqueue.Leased, 1000)
	ctx, cancel := context.WithCancel(context.Background())
	var g sync.WaitGroup
	g.Go(func() {
		for ctx.Err() == nil {
			batch, err := q.Next(ctx, hookqueue.Poll{Max: hookqueue.MaxBatch, Wait: time.Minute})
			if err != nil && ctx.Err() == nil {
				t.Error(err)
				return
			}
			for _, one := range batch {
				leased <- one
			}
		}
	})
	t.Cleanup(func() { cancel(); g.Wait() })
	return leased
}

// The home computer polls at one relay, the sender is at the second, and the answer comes to the third.
func TestAnswerReachesASenderAtAnotherRelay(t *testing.T) {
	a, b, c := newRelays(t, true)
	leased := a.keepPolling(t)
	var answer *hookqueue.PendingAnswer
	for tries := 0; answer == nil; tries++ { // until the second relay has heard of the poll
		if tries == 3000 {
			t.Fatal("the sender does not wait although the home computer polls")
		}
		time.Sleep(10 * time.Millisecond)
		answer = b.deliver("hello")
		if d := <-leased; answer == nil {
			b.acknowledge(1, nil, d.ID)
		} else {
			if !d.Live {
				t.Error("the delivery is not live although its sender waits")
			}
			c.acknowledge(1, map[string]webhook.Response{d.ID: {Status: 202, Body: []byte("done")}}, d.ID)
		}
	}
	if got := answer.Wait(t.Context()); got == nil || got.Status != 202 || string(got.Body) != "done" {
		t.Errorf("answer %+v, want that of the home computer", got)
	}
}

func TestRegistrationEndsAPollAtAnotherRelay(t *testing.T) {
	a, b, _ := newRelays(t, true)
	ended := make(chan error, 1)
	go func() {
		_, err := a.Next(t.Context(), hookqueue.Poll{Max: 1, Wait: time.Hour})
		ended <- err
	}()
	for tries := 0; len(ended) == 0; tries++ { // until the poll has begun, and the first relay listens
		if err := b.Register(t.Context(), []hookqueue.Registration{{Hook: sms}}); err != nil || tries == 1000 {
			t.Fatalf("the poll goes on after %d registrations: %v", tries, err)
		}
		time.Sleep(10 * time.Millisecond)
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func TestRelaysShareHooks(t *testing.T) {
	a, b, c := newRelays(t, false)
	for _, hook := range []storage.Hook{git, sms} {
		if err := a.Register(t.Context(), []hookqueue.Registration{{Hook: hook}}); err != nil {
			t.Fatal(err)
		}
		for _, relay := range []testQueue{a, b, c} {
			for _, other := range []storage.Hook{git, sms} {
				if registered, err := relay.Registered(t.Context(), other); err != nil || registered != (hook == other) {
					t.Errorf("Registered = %v, %v; want %v", registered, err, hook == other)
				}
			}
		}
	}
}

func TestRelaysShareLeases(t *testing.T) {
	a, b, c := newRelays(t, false)
	for _, text := range []string{"1", "2", "3"} {
		b.deliver(text)
	}
	first := a.next()
	a.want(first, "1", "2", "3")
	b.want(b.next())
	c.want(c.next(first[0].ID))
	b.acknowledge(1, nil, first[0].ID)
	a.Release(first[1:2])
	again := c.next()
	c.want(again, "2")
	a.Release(first[:1]) // it is gone
	if err := b.Register(t.Context(), []hookqueue.Registration{{Hook: sms}}); err != nil {
		t.Fatal(err)
	}
	last := a.next()
	a.want(last, "2", "3")
	if got := []int{first[0].Attempt, again[0].Attempt, last[0].Attempt, last[1].Attempt}; !slices.Equal(got, []int{1, 1, 2, 2}) {
		t.Errorf("attempts %v; a released lease does not count, and one that Register ended does", got)
	}
}

func TestEachDeliveryIsLeasedAtOneRelay(t *testing.T) {
	a, b, c := newRelays(t, true)
	relays, total := []testQueue{a, b, c}, 90
	all := make(chan hookqueue.Leased, 10*total)
	for _, q := range relays {
		leased := q.keepPolling(t)
		go func() {
			for {
				select {
				case d := <-leased:
					all <- d
				case <-t.Context().Done():
					return
				}
			}
		}()
	}
	var g sync.WaitGroup
	for i, q := range relays {
		g.Go(func() {
			for range total / 3 {
				if _, err := q.Deliver(t.Context(), sms, []byte{byte(i)}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	g.Wait()
	times := map[string]int{}
	for len(times) < total {
		d := <-all
		if times[d.ID]++; times[d.ID] > 1 {
			t.Fatalf("%s was leased twice", d.ID)
		}
	}
}

// Without messages, senders get their usual reply, and a poll finds deliveries by itself.
func TestLostMessagesDelayDeliveries(t *testing.T) {
	a, b, _ := newRelays(t, false)
	leased := a.keepPolling(t)
	time.Sleep(50 * time.Millisecond) // by then the poll has usually found nothing, and waits
	if answer := b.deliver("hello"); answer != nil {
		t.Error("the sender waits although its relay does not know of a poll")
	}
	d := <-leased
	b.acknowledge(1, nil, d.ID)
}

func TestLeaseExpiresAtAllRelays(t *testing.T) {
	server := redistest.New(t, "--appendonly", "no")
	server.Start(t)
	a := newRelay(t, server, false)
	a.deliver("hello")
	store, err := redis.Open(redis.Options{URL: server.URL, CopyBytes: 1, Clock: clock.System{}})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	for attempt := range 3 {
		leased, err := store.Hooks().Registry().Lease(t.Context(), 1, 1, time.Millisecond)
		if err != nil || len(leased) != 1 || leased[0].Attempt != attempt+1 {
			t.Errorf("leased %+v, %v; want attempt %d", leased, err, attempt+1)
		}
		time.Sleep(2 * time.Millisecond)
	}
	if err := store.Hooks().Registry().Renew(t.Context(), []string{a.next()[0].ID, "unknown"}, time.Millisecond); err != nil {
		t.Error(err)
	}
	time.Sleep(2 * time.Millisecond)
	a.want(a.next(), "hello")
}
