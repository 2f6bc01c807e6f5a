//go:build slow

package dispatch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

var _ restarting = (*redis.Peers)(nil)

// sharing is a relay that shares its store with others.
type sharing struct {
	*world
	redis *redis.Store
	cut   atomic.Bool // the relay cannot renew its lease
}

// newSharing returns a relay that knows the others of w, and has its store on a Redis server.
func newSharing(w *world, s *redistest.Server, leaseTime time.Duration) *sharing {
	w.Helper()
	o := storagetest.Options(clock.System{})
	o.Caps = storage.Caps{RecipientBytes: 1 << 28, TotalBytes: 1 << 28, RecipientMessages: 1e5, TotalMessages: 1e5, Challenges: 1}
	store, err := redis.Open(redis.Options{Options: o, URL: s.URL, CopyBytes: 1 << 20})
	if err != nil {
		w.Fatal(err)
	}
	w.Cleanup(func() { store.Close() })
	r := &sharing{world: newWorld(w), redis: store}
	r.others, r.client = w.others, w.client
	r.wrapStore = func(Store) Store { return store.Mailbox() }
	r.open()
	r.service.Peers, r.service.lease = r, &lease{time: leaseTime}
	store.Peers().Hear(JobsTopic, r.service.JobsStoredElsewhere)
	ctx, cancel := context.WithCancel(context.Background())
	var g sync.WaitGroup
	g.Go(func() { store.Peers().Run(ctx) })
	w.Cleanup(func() {
		cancel()
		g.Wait()
	})
	return r
}

// Hold implements Peers.
func (r *sharing) Hold(ctx context.Context, lock string, d time.Duration) (bool, error) {
	if r.cut.Load() {
		return false, errors.New("no connection")
	}
	return r.redis.Peers().Hold(ctx, lock, d)
}

// Release implements Peers.
func (r *sharing) Release(ctx context.Context, lock string) error {
	return r.redis.Peers().Release(ctx, lock)
}

// Restarts implements restarting.
func (r *sharing) Restarts() int64 { return r.redis.Peers().Restarts() }

// Tell implements Peers.
func (r *sharing) Tell(topic string, text []byte) { r.redis.Peers().Tell(topic, text) }

// deposit stores an envelope that is to be copied to a relay.
func (r *sharing) deposit(body, to string) {
	r.Helper()
	p := newPlan(copyTo(to), 0, asListed, isHere, anywhere)
	p.advance()
	p.storeHere()
	note := job{Mailbox: ann, Plan: p}.encode()
	e := storage.Envelope{Recipients: []string{ann, mailbox.OutboxOf(ann)}, Body: []byte(body), Note: note}
	if _, err := r.redis.Mailbox().Add(r.Context(), e); err != nil {
		r.Fatal(err)
	}
	r.service.JobsStored()
}

// sent reports whether the outbox is empty.
func (r *sharing) sent() bool {
	for range r.redis.Mailbox().List(context.Background(), mailbox.OutboxOf(ann), "") {
		return false
	}
	return true
}

func TestRelaysThatShareAStoreSendEachCopyOnce(t *testing.T) {
	server := redistest.New(t)
	server.Start(t)
	w := newWorld(t, "friend")
	var relays []*sharing
	for range 3 {
		r := newSharing(w, server, time.Minute)
		r.run()
		relays = append(relays, r)
	}
	var want []string
	for i := range 60 {
		want = append(want, fmt.Sprint("message ", i))
		relays[i%len(relays)].deposit(want[i], "friend")
	}
	w.eventually("all copies arrive", relays[0].sent)
	wantBodies(t, "the friend", w.others["friend"].received, want...)
}

func TestAnotherRelayGoesOnWithoutTheFirst(t *testing.T) {
	for _, tt := range []struct {
		name string
		end  func(r *sharing)
	}{
		{"which is stopped", func(r *sharing) { r.end() }},
		{"which cannot reach the server", func(r *sharing) { r.cut.Store(true) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			server := redistest.New(t)
			server.Start(t)
			w := newWorld(t, "friend")
			first, second := newSharing(w, server, time.Second), newSharing(w, server, time.Second)
			first.run()
			w.eventually("the first relay has the lease", func() bool { return first.service.lease.left() > 0 })
			second.run()
			first.deposit("one", "friend")
			w.eventually("the first copy arrives", first.sent)
			tt.end(first)
			w.eventually("the second relay has the lease", func() bool { return second.service.lease.left() > 0 })
			if first.service.lease.left() > 0 {
				t.Error("both relays have the lease")
			}
			first.deposit("two", "friend")
			w.eventually("the second copy arrives", first.sent)
			wantBodies(t, "the friend", w.others["friend"].got(), "one", "two")
		})
	}
}

func TestWorkThatAFailoverHasUndoneIsTakenUpAgain(t *testing.T) {
	server := redistest.New(t, "--appendonly", "no")
	server.Start(t)
	w := newWorld(t, "friend")
	r := newSharing(w, server, 5*time.Second)
	r.deposit("one", "friend")
	server.Do(t, "SAVE")
	r.run()
	w.eventually("the copy arrives", r.sent)
	time.Sleep(300 * time.Millisecond) // a scan that the deposit has caused would find the note too
	server.Kill(t)
	server.Start(t) // the server has lost the result
	w.eventually("the outbox is empty again", r.sent)
}

func TestARelayThatWasStoppedForTooLongSendsNothing(t *testing.T) {
	l := &lease{time: time.Hour}
	l.end.Store(int64(clock.System{}.Elapsed() + time.Hour))
	read := func() error {
		_, err := leasedBody{bytes.NewBufferString("one"), l}.WriteTo(&strings.Builder{})
		return err
	}
	if err := read(); err != nil {
		t.Error(err)
	}
	l.end.Store(int64(clock.System{}.Elapsed()))
	if err := read(); !errors.Is(err, errLeaseOver) {
		t.Errorf("after the end of the lease: %v; want %v", err, errLeaseOver)
	}
}

func TestARelayWithoutTheLeaseReportsWhatTheOtherHasDone(t *testing.T) {
	server := redistest.New(t)
	server.Start(t)
	w, reads := newWorld(t, "friend"), new(atomic.Int64)
	w.others["friend"].stop()
	sender, other := newSharing(w, server, time.Second), newSharing(w, server, 24*time.Hour)
	other.service.Store = counted{other.service.Store, reads}
	for i := range 20 {
		sender.deposit(fmt.Sprint(i), "friend")
	}
	for _, want := range []int64{20, 0} {
		wantFigures(t, other.service, 20, 0)
		if n := reads.Swap(0); n != want {
			t.Errorf("while no relay has the lease, a report reads %d notes, want %d", n, want)
		}
	}
	sender.run()
	w.eventually("the sender has the lease", func() bool { return sender.service.lease.left() > 0 })
	wantFigures(t, other.service, 20, 0)
	reads.Store(0)
	sender.deposit("one more", "friend")
	wantFigures(t, other.service, 21, 0)
	wantReads(t, "a report", reads, 2) // the new note, and the first if its time of waiting was saved
	w.others["friend"].start(t)
	w.eventually("all copies arrive", sender.sent)
	wantFigures(t, other.service, 0, 0)
	wantReads(t, "a report", reads, 0)
}
