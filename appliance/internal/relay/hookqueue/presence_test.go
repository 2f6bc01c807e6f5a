package hookqueue_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/appliance/webhook"
)

// wire is the Peers of one of two relays.
type wire struct {
	ctx     context.Context
	in, out chan []byte
}

func (w wire) Tell(_ string, text []byte) { w.out <- text }

func (w wire) Hear(_ string, f func([]byte)) {
	go func() {
		for {
			select {
			case text := <-w.in:
				f(text)
			case <-w.ctx.Done():
				return
			}
		}
	}()
}

// atOneAndTwoRelays runs a story in which the home computer and the senders use the same relay, and then two.
func atOneAndTwoRelays(t *testing.T, story func(t *testing.T, home, senders testQueue)) {
	t.Run("one relay", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			q := newQueue(t, newStore(t))
			story(t, q, q)
		})
	})
	t.Run("two relays", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			store, there, back := newStore(t), make(chan []byte, 100), make(chan []byte, 100)
			open := func(peers wire) testQueue {
				s, err := hookqueue.Open(t.Context(), hookqueue.Options{Store: store, Sealer: noSealer{}, MaxLive: 2, MaxPolls: 16, Peers: peers})
				if err != nil {
					t.Fatal(err)
				}
				return testQueue{s, t}
			}
			story(t, open(wire{t.Context(), back, there}), open(wire{t.Context(), there, back}))
		})
	})
}

func TestSenderBetweenTwoPollsGetsItsAnswer(t *testing.T) {
	atOneAndTwoRelays(t, func(t *testing.T, home, senders testQueue) {
		first := home.poll(t.Context(), time.Minute)
		senders.deliver("first")
		home.want(<-first, "first")
		time.Sleep(100 * time.Millisecond)
		answer := senders.deliver("second")
		time.Sleep(time.Second)
		batch := <-home.poll(t.Context(), time.Minute)
		home.want(batch, "second")
		time.Sleep(5 * time.Second) // the program may take longer than the time between two polls
		home.acknowledge(1, map[string]webhook.Response{batch[0].ID: {Status: 202}}, batch[0].ID)
		if got := answer.Wait(t.Context()); got == nil || got.Status != 202 {
			t.Errorf("answer %+v, want that of the home computer", got)
		}
	})
}

func TestSenderDoesNotWaitLongForAHomeThatHasGone(t *testing.T) {
	for _, tt := range []struct {
		name  string
		leave func(t *testing.T, home testQueue)
		want  time.Duration
	}{
		{"after a poll that ended normally", func(t *testing.T, home testQueue) { <-home.poll(t.Context(), time.Second) }, 2 * time.Second},
		{"long after it", func(t *testing.T, home testQueue) {
			<-home.poll(t.Context(), time.Second)
			time.Sleep(2 * time.Second)
		}, 0},
		{"after a poll without a wait", func(_ *testing.T, home testQueue) { home.next() }, 0},
		{"after a poll that was broken off", func(t *testing.T, home testQueue) {
			<-home.poll(t.Context(), time.Second)
			ctx, cancel := context.WithCancel(t.Context())
			home.poll(ctx, time.Minute)
			cancel()
		}, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			atOneAndTwoRelays(t, func(t *testing.T, home, senders testQueue) {
				tt.leave(t, home)
				synctest.Wait()
				began := time.Now()
				if got := senders.deliver("x").Wait(t.Context()); got != nil || time.Since(began) != tt.want {
					t.Errorf("answer %+v after %v, want none after %v", got, time.Since(began), tt.want)
				}
			})
		})
	}
}

func TestSenderDoesNotWaitLongForADeliveryThatDidNotReachHome(t *testing.T) {
	atOneAndTwoRelays(t, func(t *testing.T, home, senders testQueue) {
		leased := home.poll(t.Context(), time.Minute)
		began := time.Now()
		answer := senders.deliver("x")
		home.Release(<-leased)
		if got := answer.Wait(t.Context()); got != nil || time.Since(began) != 2*time.Second {
			t.Errorf("answer %+v after %v, want none after 2s", got, time.Since(began))
		}
	})
}
