//go:build slow

package subscription_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/subscription"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

// openShared returns a Service that shares its documents with all others on the server.
func openShared(t *testing.T, s *redistest.Server, max int) *relay {
	t.Helper()
	store, err := redis.Open(redis.Options{Options: storagetest.Options(clock.System{}), URL: s.URL, CopyBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	return openDocuments(t, store.Peers().Document("urls"), store.Peers().Document("codes"), max)
}

func TestRelaysOnOneServerShareURLs(t *testing.T) {
	server := redistest.New(t)
	server.Start(t)
	a, b, c := openShared(t, server, 10), openShared(t, server, 10), openShared(t, server, 10)
	if _, err := a.Set(t.Context(), ann, target, "", client(1)); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Set(t.Context(), ann, target, "guess", client(1)); !errors.Is(err, subscription.ErrCode) {
		t.Errorf("a wrong code: %v, want ErrCode", err)
	}
	if _, err := b.Set(t.Context(), ann, target, a.sent[1], client(1)); err != nil {
		t.Errorf("confirming at another relay: %v", err)
	}
	wantURL := func(want string) {
		t.Helper()
		for i, r := range []*relay{a, b, c} {
			if err := r.Refresh(t.Context()); err != nil || r.URL(string(ann)) != want {
				t.Errorf("relay %d has the URL %q (%v), want %q", i, r.URL(string(ann)), err, want)
			}
		}
	}
	wantURL(target)
	if err := c.Remove(t.Context(), ann); err != nil {
		t.Error(err)
	}
	wantURL("")
}

func TestConcurrentChangesAtManyRelaysKeepAllURLs(t *testing.T) {
	server := redistest.New(t)
	server.Start(t)
	const count, max = 20, 15
	var g sync.WaitGroup
	results := make(chan error, count)
	for i := range count {
		r := openShared(t, server, max)
		g.Go(func() { results <- r.subscribe(did.ID(fmt.Sprint("did:cid:", i)), target, i) })
	}
	g.Wait()
	full := 0
	for range count {
		if err := <-results; errors.Is(err, subscription.ErrFull) {
			full++
		} else if err != nil {
			t.Error(err)
		}
	}
	r, kept := openShared(t, server, max), 0
	for i := range count {
		if r.URL(fmt.Sprint("did:cid:", i)) == target {
			kept++
		}
	}
	if kept != max || full != count-max {
		t.Errorf("%d URLs are kept and %d refused, want %d and %d", kept, full, max, count-max)
	}
}

func TestURLsAreReadWhenTheServerReturns(t *testing.T) {
	server := redistest.New(t)
	server.Start(t)
	if err := openShared(t, server, 1).subscribe(ann, target, 1); err != nil {
		t.Fatal(err)
	}
	server.Kill(t)
	r := openShared(t, server, 1)
	if _, err := r.Set(context.Background(), ann, target, "", client(1)); !errors.Is(err, storage.ErrUnavailable) {
		t.Errorf("Set without a server: %v; want %v", err, storage.ErrUnavailable)
	}
	server.Start(t)
	if err := r.Refresh(t.Context()); err != nil || r.URL(string(ann)) != target {
		t.Errorf("the URL is %q (%v), want %q", r.URL(string(ann)), err, target)
	}
}
