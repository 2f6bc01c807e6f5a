package resolve_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
)

// slow is a resolver that takes some time, and counts its calls.
type slow struct {
	takes time.Duration
	calls atomic.Int32

	mu  sync.Mutex // guards both
	key did.Key
	err error
}

func (s *slow) Resolve(ctx context.Context, id did.ID) (did.Document, error) {
	s.calls.Add(1)
	s.mu.Lock()
	key, err := s.key, s.err
	s.mu.Unlock()
	select {
	case <-time.After(s.takes):
		return did.Document{ID: "did:other:" + string(id), SigningKey: key}, err
	case <-ctx.Done():
		return did.Document{}, fmt.Errorf("%w: %w", resolve.ErrUnreachable, ctx.Err())
	}
}

func (s *slow) set(key did.Key, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.key, s.err = key, err
}

// cached runs a test of a cache for next in a synctest bubble.
func cached(t *testing.T, next resolve.Resolver, test func(t *testing.T, c *resolve.Cache)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := resolve.NewCache(next)
		defer c.Close()
		test(t, c)
	})
}

// cid is a DID whose document can change. That of ann cannot.
const cid = did.ID("did:cid:ann")

var keyA, keyB = did.Key{Curve: did.Ed25519, Point: "a"}, did.Key{Curve: did.Ed25519, Point: "b"}

func TestResultsExpire(t *testing.T) {
	for name, tt := range map[string]struct {
		id  did.ID
		err error
		ttl time.Duration
	}{
		"a key":                   {cid, nil, 5 * time.Second},
		"a key that stays":        {ann, nil, time.Minute},
		"not found":               {cid, resolve.ErrNotFound, 5 * time.Second},
		"not found for a did:key": {ann, resolve.ErrNotFound, 5 * time.Second},
		"no key":                  {cid, did.ErrNoKey, 5 * time.Second},
		"unreachable":             {cid, resolve.ErrUnreachable, time.Second},
		"another error":           {cid, context.DeadlineExceeded, 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			next := &slow{takes: 100 * time.Millisecond, key: keyA, err: tt.err}
			cached(t, next, func(t *testing.T, c *resolve.Cache) {
				start := time.Now()
				check := func(want error, calls int32) {
					t.Helper()
					if _, err := c.Resolve(t.Context(), tt.id); !errors.Is(err, want) {
						t.Errorf("after %v: %v, want %v", time.Since(start), err, want)
					}
					if n := next.calls.Load(); n != calls {
						t.Errorf("after %v: %d calls, want %d", time.Since(start), n, calls)
					}
				}
				check(tt.err, 1)
				next.set(keyB, nil)
				time.Sleep(tt.ttl - time.Since(start) - time.Nanosecond) // the time counts from the start of the lookup
				check(tt.err, 1)
				time.Sleep(time.Nanosecond)
				check(nil, 2)
				if doc, _ := c.Resolve(t.Context(), tt.id); doc.SigningKey != keyB || doc.ID != string(tt.id) {
					t.Errorf("document = %v, want %s with the new key", doc, tt.id)
				}
			})
		})
	}
}

func TestConcurrentRequestsForADIDShareOneLookup(t *testing.T) {
	next := &slow{takes: time.Second, key: keyA}
	cached(t, next, func(t *testing.T, c *resolve.Cache) {
		var callers sync.WaitGroup
		for i := range 100 {
			callers.Go(func() {
				id := did.ID(fmt.Sprintf("did:cid:%d", i%2))
				if doc, err := c.Resolve(t.Context(), id); err != nil || doc.SigningKey != keyA || doc.ID != string(id) {
					t.Errorf("%s: %v, %v", id, doc, err)
				}
			})
		}
		callers.Wait()
		if n := next.calls.Load(); n != 2 {
			t.Errorf("%d lookups for two DIDs, want 2", n)
		}
	})
}

func TestALookupContinuesWhenItsRequestIsCancelled(t *testing.T) {
	next := &slow{takes: time.Second, key: keyA}
	cached(t, next, func(t *testing.T, c *resolve.Cache) {
		impatient, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		start := time.Now()
		if _, err := c.Resolve(impatient, ann); !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != time.Millisecond {
			t.Errorf("error = %v after %v, want DeadlineExceeded after 1ms", err, time.Since(start))
		}
		if _, err := c.Resolve(t.Context(), ann); err != nil || next.calls.Load() != 1 {
			t.Errorf("%v after %d lookups, want the result of the first", err, next.calls.Load())
		}
	})
}

func TestConcurrentLookupsAreLimited(t *testing.T) {
	next := &slow{takes: time.Second, key: keyA}
	cached(t, next, func(t *testing.T, c *resolve.Cache) {
		var refused atomic.Int32
		var callers sync.WaitGroup
		for i := range 300 {
			callers.Go(func() {
				if _, err := c.Resolve(t.Context(), did.ID(fmt.Sprintf("did:cid:%d", i))); errors.Is(err, resolve.ErrUnreachable) {
					refused.Add(1)
				}
			})
		}
		callers.Wait()
		if n, r := next.calls.Load(), refused.Load(); n != 256 || r != 44 {
			t.Errorf("%d lookups, %d refused; want 256 and 44", n, r)
		}
		for i := range 300 { // refusals are not cached
			if _, err := c.Resolve(t.Context(), did.ID(fmt.Sprintf("did:cid:%d", i))); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestTheCacheForgetsTheOldestResult(t *testing.T) {
	const max, more = 10_000, 100
	next := &slow{key: keyA}
	cached(t, next, func(t *testing.T, c *resolve.Cache) {
		for i := range max + more {
			if _, err := c.Resolve(t.Context(), did.ID(fmt.Sprintf("did:cid:%d", i))); err != nil {
				t.Fatal(err)
			}
		}
		for i := max + more; i > more; i-- {
			c.Resolve(t.Context(), did.ID(fmt.Sprintf("did:cid:%d", i-1)))
		}
		if n := next.calls.Load(); n != max+more {
			t.Errorf("%d lookups, want %d: the newest results are cached", n, max+more)
		}
		c.Resolve(t.Context(), "did:cid:0")
		if n := next.calls.Load(); n != max+more+1 {
			t.Errorf("%d lookups: the oldest result is still cached", n)
		}
	})
}

func TestCloseCancelsLookups(t *testing.T) {
	next := &slow{takes: time.Hour}
	synctest.Test(t, func(t *testing.T) {
		c := resolve.NewCache(next)
		start, done := time.Now(), make(chan error)
		go func() {
			_, err := c.Resolve(t.Context(), ann)
			done <- err
		}()
		synctest.Wait()
		c.Close()
		if err := <-done; !errors.Is(err, resolve.ErrUnreachable) || time.Since(start) != 0 {
			t.Errorf("error = %v after %v, want ErrUnreachable at once", err, time.Since(start))
		}
		if _, err := c.Resolve(t.Context(), "did:cid:late"); !errors.Is(err, resolve.ErrUnreachable) {
			t.Errorf("after Close: %v, want ErrUnreachable", err)
		}
	})
}

var _ resolve.Refresher = resolve.Methods{}

// wantKey fails the test unless a call returned this key after some time.
func wantKey(t testing.TB, doc did.Document, err error, key did.Key, start time.Time, took time.Duration) {
	t.Helper()
	if err != nil || doc.SigningKey != key || time.Since(start) != took {
		t.Errorf("%v, %v after %v; want the key %v after %v", doc, err, time.Since(start), key, took)
	}
}

func TestRefreshFindsANewKeyAtOnce(t *testing.T) {
	for name, old := range map[string]error{"another key": nil, "not found": resolve.ErrNotFound, "no key": did.ErrNoKey} {
		t.Run(name, func(t *testing.T) {
			next := &slow{key: keyA, err: old}
			cached(t, next, func(t *testing.T, c *resolve.Cache) {
				c.Resolve(t.Context(), cid)
				next.set(keyB, nil)
				time.Sleep(time.Second)
				start := time.Now()
				doc, err := c.Refresh(t.Context(), cid, start)
				wantKey(t, doc, err, keyB, start, 0)
				doc, err = c.Resolve(t.Context(), cid)
				wantKey(t, doc, err, keyB, start, 0)
			})
		})
	}
}

func TestRefreshNeedsNoLookupAfterARecentOne(t *testing.T) {
	next := &slow{key: keyA}
	cached(t, next, func(t *testing.T, c *resolve.Cache) {
		start := time.Now()
		c.Resolve(t.Context(), cid)
		doc, err := c.Refresh(t.Context(), cid, start)
		wantKey(t, doc, err, keyA, start, 0)
		if n := next.calls.Load(); n != 1 {
			t.Errorf("%d lookups, want 1", n)
		}
	})
}

func TestADIDIsRefreshedOnceASecond(t *testing.T) {
	next := &slow{key: keyA, takes: 10 * time.Millisecond}
	cached(t, next, func(t *testing.T, c *resolve.Cache) {
		c.Resolve(t.Context(), cid)
		var callers sync.WaitGroup
		for i := range 1000 { // over ten seconds
			callers.Go(func() {
				time.Sleep(time.Duration(i) * 10 * time.Millisecond)
				start := time.Now()
				if doc, err := c.Refresh(t.Context(), cid, start); err != nil || doc.SigningKey != keyA || time.Since(start) > 1020*time.Millisecond {
					t.Errorf("%v, %v after %v; want the key within a second and two lookups", doc, err, time.Since(start))
				}
			})
		}
		callers.Wait()
		if n := next.calls.Load(); n != 11 {
			t.Errorf("%d lookups in ten seconds, want 11", n)
		}
	})
}

func TestRefreshIgnoresALookupThatStartedTooEarly(t *testing.T) {
	next := &slow{key: keyA, takes: 3 * time.Second}
	cached(t, next, func(t *testing.T, c *resolve.Cache) {
		go c.Resolve(t.Context(), cid)
		time.Sleep(time.Second)
		next.set(keyB, nil)
		start := time.Now()
		doc, err := c.Refresh(t.Context(), cid, start)
		wantKey(t, doc, err, keyB, start, 5*time.Second)
	})
}

func TestRefreshesOfAllDIDsAreLimited(t *testing.T) {
	next := &slow{key: keyA}
	cached(t, next, func(t *testing.T, c *resolve.Cache) {
		const dids = 1000
		id := func(i int) did.ID { return did.ID(fmt.Sprintf("did:cid:%d", i)) }
		for i := range dids {
			c.Resolve(t.Context(), id(i))
		}
		time.Sleep(time.Second)
		start := time.Now()
		var refused atomic.Int32
		var callers sync.WaitGroup
		for i := range dids {
			callers.Go(func() {
				if _, err := c.Refresh(t.Context(), id(i), start); errors.Is(err, resolve.ErrUnreachable) {
					refused.Add(1)
				}
			})
		}
		doc, err := c.Resolve(t.Context(), id(0))
		wantKey(t, doc, err, keyA, start, 0) // those with a good signature do not wait
		callers.Wait()
		// The limiter counts in fractions, so the last refresh can fall a nanosecond after the five seconds.
		if n := next.calls.Load() - dids; n < 299 || n > 300 || refused.Load() != int32(dids-n) || time.Since(start) != 5*time.Second {
			t.Errorf("%d refreshes and %d refusals in %v, want 300 (50, and 50 a second) in 5s", n, refused.Load(), time.Since(start))
		}
	})
}

func TestAFailedRefreshLeavesTheCachedKeyValid(t *testing.T) {
	next := &slow{key: keyA}
	cached(t, next, func(t *testing.T, c *resolve.Cache) {
		start := time.Now()
		c.Resolve(t.Context(), cid)
		next.set(did.Key{}, resolve.ErrUnreachable)
		for range 3 {
			if _, err := c.Refresh(t.Context(), cid, time.Now().Add(1)); !errors.Is(err, resolve.ErrUnreachable) {
				t.Errorf("error = %v, want ErrUnreachable", err)
			}
		}
		if n := next.calls.Load(); n != 4 {
			t.Errorf("%d lookups, want 4", n)
		}
		doc, err := c.Resolve(t.Context(), cid)
		wantKey(t, doc, err, keyA, start, 3*time.Second)
		time.Sleep(2 * time.Second)
		if _, err := c.Resolve(t.Context(), cid); !errors.Is(err, resolve.ErrUnreachable) {
			t.Errorf("five seconds after the lookup of the key: %v, want ErrUnreachable", err)
		}
	})
}

func TestDocumentsThatCannotChangeAreNotRefreshed(t *testing.T) {
	next := &slow{key: keyA}
	cached(t, next, func(t *testing.T, c *resolve.Cache) {
		for _, id := range []did.ID{ann, "did:jwk:e30", "did:peer:0z6Mk"} {
			next.calls.Store(0)
			c.Resolve(t.Context(), id)
			time.Sleep(10 * time.Second)
			if _, err := c.Refresh(t.Context(), id, time.Now()); err != nil || next.calls.Load() != 1 {
				t.Errorf("%s: %v after %d lookups, want the cached key", id, err, next.calls.Load())
			}
		}
	})
}

func TestCloseEndsRefreshes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := resolve.NewCache(&slow{key: keyA})
		c.Resolve(t.Context(), cid)
		start, done := time.Now(), make(chan error)
		go func() {
			_, err := c.Refresh(t.Context(), cid, start.Add(1))
			done <- err
		}()
		synctest.Wait()
		c.Close()
		if err := <-done; !errors.Is(err, resolve.ErrUnreachable) || time.Since(start) != 0 {
			t.Errorf("error = %v after %v, want ErrUnreachable at once", err, time.Since(start))
		}
	})
}

func TestMethodsRefreshOnlyWhatIsCached(t *testing.T) {
	next := &slow{key: keyA}
	cached(t, next, func(t *testing.T, c *resolve.Cache) {
		m := resolve.Methods{{"key", named("key's")}, {"cid", c}}
		c.Resolve(t.Context(), cid)
		next.set(keyB, nil)
		if doc, err := m.Refresh(t.Context(), cid, time.Now().Add(1)); err != nil || doc.SigningKey != keyB {
			t.Errorf("did:cid: %v, %v; want the new key", doc, err)
		}
		if doc, err := m.Refresh(t.Context(), ann, time.Now()); err != nil || doc.ID != "key's" {
			t.Errorf("did:key: %v, %v", doc, err)
		}
		if _, err := m.Refresh(t.Context(), "did:web:x", time.Now()); !errors.Is(err, resolve.ErrNotFound) {
			t.Errorf("a method without a resolver: %v, want ErrNotFound", err)
		}
	})
}
