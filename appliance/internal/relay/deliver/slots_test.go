package deliver_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// client returns the limit of one client: two slots.
func client(name string) quota.Limit { return quota.Limit{Name: name, Max: 2} }

// result is how a delivery ended, and when.
type result struct {
	err  error
	took time.Duration
}

// deliverTo starts a delivery and returns a channel for its result. It returns when the
// delivery runs or waits.
func deliverTo(t *testing.T, s *deliver.Service, size int, limits ...quota.Limit) chan result {
	t.Helper()
	done, start := make(chan result, 1), time.Now()
	go func() {
		_, err := s.Deliver(t.Context(), "https://slow.example", make([]byte, size), limits...)
		done <- result{err, time.Since(start)}
	}()
	synctest.Wait()
	return done
}

// wantResult checks how a delivery ends, and after what time since it was started.
func wantResult(t *testing.T, name string, done chan result, want error, after time.Duration) {
	t.Helper()
	if got := <-done; !errors.Is(got.err, want) || got.took != after {
		t.Errorf("%s: %v after %v; want %v after %v", name, got.err, got.took, want, after)
	}
}

// finish ends one held delivery with success.
func (c *courier) finish() { c.done <- struct{}{}; synctest.Wait() }

func holding(max int) (*deliver.Service, *courier) {
	s, _, c := newService(max)
	c.hold = true
	return s, c
}

func TestDeliveriesWaitForASlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := holding(1)
		first := deliverTo(t, s, 1, client("ann"))
		second := deliverTo(t, s, 1, client("bob"))
		time.Sleep(3 * time.Second)
		c.finish()
		wantResult(t, "the first", first, nil, 3*time.Second)
		c.finish()
		wantResult(t, "the second", second, nil, 3*time.Second)
	})
}

func TestOneClientMayUseFreeSlotsAboveItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := holding(16)
		var all []chan result
		for range 10 {
			all = append(all, deliverTo(t, s, 1, client("ann")))
		}
		for range 8 { // half of the slots
			c.finish()
		}
		for range 2 {
			c.finish()
		}
		for _, done := range all {
			wantResult(t, "one of ten", done, nil, 0)
		}
	})
}

func TestASlowDeliveryMakesWayForAnotherClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := holding(3)
		c.speed = 1000
		honest := deliverTo(t, s, 1, client("bob"))
		c.speed = 1
		mute := []chan result{deliverTo(t, s, 1, client("eve")), deliverTo(t, s, 1, client("eve"))}
		time.Sleep(2 * time.Second)
		waiting := deliverTo(t, s, 1, client("ann"))
		time.Sleep(3 * time.Second) // the mute deliveries are five seconds old
		synctest.Wait()
		select {
		case got := <-mute[0]:
			mute = mute[1:]
			wantBusy(t, got)
		case got := <-mute[1]:
			mute = mute[:1]
			wantBusy(t, got)
		default:
			t.Fatal("no mute delivery ended")
		}
		for range 3 {
			c.finish()
		}
		wantResult(t, "the honest one", honest, nil, 5*time.Second)
		wantResult(t, "the one that waited", waiting, nil, 3*time.Second)
		wantResult(t, "the other mute one", mute[0], nil, 5*time.Second)
	})
}

func TestAnOldDeliveryOfAModestClientContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := holding(3)
		modest := deliverTo(t, s, 1, client("bob"))
		time.Sleep(time.Second)
		mute := []chan result{deliverTo(t, s, 1, client("eve")), deliverTo(t, s, 1, client("eve"))}
		waiting := deliverTo(t, s, 1, client("ann"))
		time.Sleep(5 * time.Second)
		synctest.Wait()
		for range 3 {
			c.finish()
		}
		wantResult(t, "the modest one", modest, nil, 6*time.Second)
		wantResult(t, "the one that waited", waiting, nil, 5*time.Second)
		if a, b := <-mute[0], <-mute[1]; errors.Is(a.err, deliver.ErrBusy) == errors.Is(b.err, deliver.ErrBusy) {
			t.Errorf("the mute ones: %v, %v; want one of them ended", a.err, b.err)
		}
	})
}

func TestClientsThatCannotBeToldApartAreNotOneClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := holding(1)
		mute := deliverTo(t, s, 1)
		honest := deliverTo(t, s, 1)
		wantResult(t, "the mute one", mute, deliver.ErrBusy, 5*time.Second)
		c.finish()
		wantResult(t, "the honest one", honest, nil, 5*time.Second)
	})
}

func wantBusy(t *testing.T, got result) {
	t.Helper()
	if !errors.Is(got.err, deliver.ErrBusy) {
		t.Errorf("%v, want ErrBusy", got.err)
	}
}

func TestSlowDeliveriesContinueWhileSlotsAreFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := holding(3)
		slow := deliverTo(t, s, 1, client("ann"))
		time.Sleep(time.Minute)
		quick := deliverTo(t, s, 1, client("bob"))
		c.finish()
		c.finish()
		wantResult(t, "the slow one", slow, nil, time.Minute)
		wantResult(t, "the quick one", quick, nil, 0)
	})
}

// A client cannot use its own waiting deliveries to end those of others that use no more.
func TestDeliveriesOfOneClientDoNotEndEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := holding(2)
		running := []chan result{deliverTo(t, s, 1, client("ann")), deliverTo(t, s, 1, client("ann"))}
		time.Sleep(time.Second)
		third := deliverTo(t, s, 1, client("ann"))
		time.Sleep(8 * time.Second)
		c.finish()
		c.finish()
		c.finish()
		for _, done := range running {
			wantResult(t, "a slow one", done, nil, 9*time.Second)
		}
		wantResult(t, "the third", third, nil, 8*time.Second)
	})
}

// An attacker can share the address of an honest client.
func TestADeliveryEndsAnotherOfItsClientBeforeItIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := holding(2)
		mute := []chan result{deliverTo(t, s, 1, client("shared")), deliverTo(t, s, 1, client("shared"))}
		honest := deliverTo(t, s, 1, client("shared"))
		time.Sleep(10 * time.Second)
		synctest.Wait()
		c.finish()
		c.finish()
		wantResult(t, "the honest one", honest, nil, 10*time.Second)
		busy := 0
		for _, done := range mute {
			if errors.Is((<-done).err, deliver.ErrBusy) {
				busy++
			}
		}
		if busy != 1 {
			t.Errorf("%d mute deliveries ended, want 1", busy)
		}
	})
}

func TestADeliveryIsRefusedAfterTenSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := holding(1)
		first, second, last := deliverTo(t, s, 1, client("ann")), deliverTo(t, s, 1, client("ann")), deliverTo(t, s, 1, client("ann"))
		time.Sleep(6 * time.Second)
		c.finish()
		wantResult(t, "the first", first, nil, 6*time.Second)
		wantResult(t, "the last", last, deliver.ErrBusy, 10*time.Second) // the second one is four seconds old
		c.finish()
		wantResult(t, "the second", second, nil, 10*time.Second)
	})
}

func TestTheQueueIsSharedFairly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := holding(1)
		running := deliverTo(t, s, 1, client("eve"))
		queued := []chan result{deliverTo(t, s, 1, client("eve")), deliverTo(t, s, 1, client("eve"))} // the queue is full
		honest := deliverTo(t, s, 1, client("ann"))
		wantResult(t, "the last one of eve", queued[1], deliver.ErrBusy, 0)
		c.finish()
		wantResult(t, "the first one of eve", running, nil, 0)
		c.finish()
		c.finish()
		wantResult(t, "the second one of eve", queued[0], nil, 0)
		wantResult(t, "the honest one", honest, nil, 0)
	})
}

func TestMemoryOfDeliveriesIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := holding(9)
		large := memory/2 - memory/32
		mute := deliverTo(t, s, large, client("eve"))
		wantResult(t, "a second large one of eve", deliverTo(t, s, large, client("eve")), deliver.ErrBusy, 0)
		wantResult(t, "one above all limits", deliverTo(t, s, memory, client("bob")), deliver.ErrBusy, 0)
		c.speed = 1000
		small := deliverTo(t, s, 1, client("eve")) // some memory is kept for small envelopes
		other := deliverTo(t, s, large/4, client("bob"))
		time.Sleep(5 * time.Second)
		honest := deliverTo(t, s, large, client("ann"))
		wantResult(t, "the slow large one", mute, deliver.ErrBusy, 5*time.Second)
		for range 3 {
			c.finish()
		}
		wantResult(t, "the small one", small, nil, 5*time.Second)
		wantResult(t, "the one of bob", other, nil, 5*time.Second)
		wantResult(t, "the honest large one", honest, nil, 0)
	})
}

func TestSlotsAndMemoryAreFreedAfterEachDelivery(t *testing.T) {
	s, _, _ := newService(1)
	for range 10 {
		if _, err := s.Deliver(t.Context(), "https://relay.example", make([]byte, memory/2-memory/32), client("ann")); err != nil {
			t.Fatal(err)
		}
	}
}

func TestCloseCancelsDeliveries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := holding(1)
		running, waiting := deliverTo(t, s, 1), deliverTo(t, s, 1)
		s.Slots.Close()
		wantResult(t, "in progress", running, deliver.ErrStopping, 0)
		wantResult(t, "waiting", waiting, deliver.ErrStopping, 0)
		wantResult(t, "after Close", deliverTo(t, s, 1), deliver.ErrStopping, 0)
	})
}

// relays is a Courier whose endpoints answer after the time that their host names, or never.
type relays struct{}

func (relays) Send(ctx context.Context, to safehttp.Endpoint, m safehttp.Message) error {
	m.Progress(3000) // the TLS handshake and an envelope
	var answered <-chan time.Time
	if d, err := time.ParseDuration(to.Host); err == nil {
		answered = time.After(d)
	}
	select {
	case <-answered:
		return m.Targets[0].Accept(200, []byte(`{"ids":[]}`))
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// forgetful is a mailbox that accepts everything and is safe for concurrent use.
type forgetful struct{}

func (forgetful) Deposit(context.Context, []byte, mailbox.Labels) ([]string, error) { return nil, nil }
func (forgetful) CheckAndCharge(context.Context, []byte) error                      { return nil }

// Clients of 48 addresses, three for each slot, deliver to mute servers without a pause. Others
// must still reach quick relays, and slow ones, such as those behind Tor.
func TestManyClientsOfMuteServersDoNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _, _ := newService(16)
		s.Mailbox, s.Courier = forgetful{}, relays{}
		ctx, stop := context.WithCancel(t.Context())
		for i := range 48 {
			go func() {
				for ctx.Err() == nil {
					s.Deliver(ctx, "https://mute", []byte("x"), client(fmt.Sprint("attacker ", i)))
					time.Sleep(time.Second)
				}
			}()
		}
		time.Sleep(30 * time.Second)
		for i := range 10 {
			for _, relay := range []string{"300ms", "12s"} {
				start := time.Now()
				_, err := s.Deliver(ctx, "https://"+relay, []byte("x"), client(fmt.Sprint("honest ", i, relay)))
				if err != nil {
					t.Errorf("delivery %d to a relay that takes %s: %v after %v", i, relay, err, time.Since(start))
				}
			}
		}
		stop()
		time.Sleep(time.Minute) // the attackers leave
	})
}
