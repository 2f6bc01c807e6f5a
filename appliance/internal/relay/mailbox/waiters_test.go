//go:build slow

package mailbox_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// newRelay returns the mailboxes of a relay on a Redis server. run gets its connection to the other relays, and
// ends with its context, at the end of the test.
func newRelay(t *testing.T, server *redistest.Server, run func(context.Context, *redis.Peers, *mailbox.Waiters)) fixture {
	t.Helper()
	store, err := redis.Open(redis.Options{URL: server.URL, CopyBytes: 1 << 20,
		Caps:       storage.Caps{RecipientBytes: 1 << 20, TotalBytes: 1 << 20, RecipientMessages: 1000, TotalMessages: 1000, Challenges: 1},
		MessageTTL: time.Hour,
		Clock:      clock.System{}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	waiters := mailbox.NewWaiters(10)
	waiters.Share(store.Peers())
	ctx, cancel := context.WithCancel(context.Background())
	var g sync.WaitGroup
	g.Go(func() { run(ctx, store.Peers(), waiters) })
	t.Cleanup(func() { cancel(); g.Wait() })
	return fixture{t, &mailbox.Service{Store: store.Mailbox(), MaxRecipients: 10, Waiters: waiters}}
}

// messages sends and receives messages.
func messages(ctx context.Context, p *redis.Peers, _ *mailbox.Waiters) { p.Run(ctx) }

// watching only looks for mail in the store.
func watching(ctx context.Context, p *redis.Peers, w *mailbox.Waiters) { w.Watch(ctx, p) }

// awaitNext waits for a message after another one, for a long time.
func (f fixture) awaitNext(after string) <-chan error {
	returned := make(chan error, 1)
	go func() { returned <- f.Await(f.Context(), ann, after, 10*time.Minute) }()
	return returned
}

func TestADepositWakesTheCallsAtOtherRelays(t *testing.T) {
	server := redistest.New(t, "--appendonly", "no")
	server.Start(t)
	a, b := newRelay(t, server, messages), newRelay(t, server, messages)
	last := b.deposit(ann)[0]
	for range 20 { // in most rounds, the call looks before the deposit
		returned, after := a.awaitNext(last), last
		for tries := 0; after == last || len(returned) == 0; tries++ { // the first messages may be lost
			if tries == 300 {
				t.Fatal("a deposit at another relay wakes nobody")
			}
			last = b.deposit(ann)[0]
			time.Sleep(10 * time.Millisecond)
		}
		if err := <-returned; err != nil {
			t.Fatal(err)
		}
	}
}

func TestMailOfTheReferenceServiceWakesCalls(t *testing.T) {
	server := redistest.New(t, "--appendonly", "no")
	server.Start(t)
	a := newRelay(t, server, watching)
	first := a.deposit(ann)[0]
	returned := a.awaitNext(first)
	time.Sleep(50 * time.Millisecond) // by then the call has usually looked
	server.Do(t, "SET", "didcomm:msg:did:cid:ann:foreign", `{"id":"foreign","recipient":"did:cid:ann","envelope":"{}","received":"2026-01-02T03:04:05.678Z"}`)
	server.Do(t, "SADD", "didcomm:inbox:did:cid:ann", "foreign")
	if err := <-returned; err != nil {
		t.Fatal(err)
	}
}
