package resolve

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/sync/singleflight"
	"golang.org/x/time/rate"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
)

// The time for which a result is cached, counted from the start of its lookup.
const (
	keyTTL         = 5 * time.Second // limits the use of a stolen key after its owner has replaced it
	staticKeyTTL   = time.Minute     // applies if the document of the DID cannot change
	notFoundTTL    = 5 * time.Second // the DID may be about to be created
	unreachableTTL = time.Second     // the resolver may be restarting
)

const (
	maxEntries = 10_000 // each takes a few hundred bytes
	maxLookups = 256    // lookups at the same time
)

// Cache remembers the results of another resolver, including failures. Concurrent
// requests for the same DID share one lookup. It is safe for concurrent use.
//
// A lookup continues if the request that started it is cancelled, because other requests
// may be waiting for it. Close cancels the lookups in progress.
type Cache struct {
	next      Resolver
	entries   *lru.Cache[digest, entry]
	lookups   singleflight.Group
	slots     chan struct{}      // holds one value per lookup in progress
	refreshes singleflight.Group // the refreshes that wait for their turn or for their lookup
	refresh   *rate.Limiter      // counts the refreshes of all DIDs
	ctx       context.Context    // the context of all lookups
	cancel    context.CancelFunc
}

// digest is the hash of a DID. As a key it takes the same memory for a DID of any length.
type digest [sha256.Size]byte

// entry is the result of a lookup.
type entry struct {
	key     did.Key
	err     error
	started time.Time // when the lookup started
	expires time.Time
	retry   time.Time // before this time, Refresh starts no other lookup
}

// NewCache returns a cache for the results of next. The caller must Close it.
func NewCache(next Resolver) *Cache {
	entries, err := lru.New[digest, entry](maxEntries)
	if err != nil {
		panic("resolve: " + err.Error()) // only a size below 1 is an error
	}
	c := &Cache{
		next:    next,
		entries: entries,
		slots:   make(chan struct{}, maxLookups),
		refresh: rate.NewLimiter(maxRefreshes, maxRefreshes),
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Resolve implements Resolver. If ctx ends before the lookup does, it returns
// ErrUnreachable wrapped with the error of ctx.
func (c *Cache) Resolve(ctx context.Context, id did.ID) (did.Document, error) {
	hash := digest(sha256.Sum256([]byte(id)))
	if e, ok := c.entries.Get(hash); ok && time.Now().Before(e.expires) {
		return e.document(id)
	}
	return await(ctx, c.startLookup(hash, id)).document(id)
}

// startLookup starts a lookup, or joins the one in progress for the same DID.
func (c *Cache) startLookup(hash digest, id did.ID) <-chan singleflight.Result {
	return c.lookups.DoChan(string(hash[:]), func() (any, error) { return c.lookUp(hash, id), nil })
}

// await returns the entry from result, or ErrUnreachable if ctx ends first.
func await(ctx context.Context, result <-chan singleflight.Result) entry {
	select {
	case r := <-result:
		return r.Val.(entry)
	case <-ctx.Done():
		return entry{err: fmt.Errorf("%w: %w", ErrUnreachable, ctx.Err())}
	}
}

// Close cancels the lookups in progress and waits until they have returned. It keeps all
// slots, so that later lookups fail. It must be called once.
func (c *Cache) Close() error {
	c.cancel()
	for range maxLookups {
		c.slots <- struct{}{}
	}
	return nil
}

// lookUp asks the next resolver and caches the result. If the resolver is unreachable, a
// key that is still valid stays in the cache.
func (c *Cache) lookUp(hash digest, id did.ID) entry {
	select {
	case c.slots <- struct{}{}:
		defer func() { <-c.slots }()
	default:
		return entry{err: fmt.Errorf("%w: too many lookups are in progress", ErrUnreachable)}
	}
	start := time.Now()
	doc, err := c.next.Resolve(c.ctx, id)
	e := entry{key: doc.SigningKey, err: err, started: start, expires: start.Add(ttl(id, err)), retry: start.Add(refreshInterval)}
	switch old, ok := c.entries.Peek(hash); {
	case errors.Is(err, context.Canceled):
	case ok && errors.Is(err, ErrUnreachable) && old.err == nil && time.Now().Before(old.expires):
		old.retry = e.retry
		c.entries.Add(hash, old)
	default:
		c.entries.Add(hash, e)
	}
	return e
}

// ttl returns how long the result of a lookup of id is cached.
func ttl(id did.ID, err error) time.Duration {
	switch {
	case err == nil && isStatic(id):
		return staticKeyTTL
	case err == nil:
		return keyTTL
	case errors.Is(err, ErrUnreachable):
		return unreachableTTL
	}
	return notFoundTTL
}

// document returns the result as Resolve does.
func (e entry) document(id did.ID) (did.Document, error) {
	if e.err != nil {
		return did.Document{}, e.err
	}
	return did.Document{ID: string(id), SigningKey: e.key}, nil
}

// Anyone can send signatures that do not verify, and each may cause a refresh. These
// limits protect the Gatekeeper, and the hosts of did:web, from a flood of lookups.
const (
	refreshInterval = time.Second     // the shortest time between two refreshes of one DID
	maxRefreshes    = 50              // refreshes per second, of all DIDs together
	maxRefreshWait  = 5 * time.Second // the longest wait to stay below maxRefreshes
)

// Refresh implements Refresher. If the DID was looked up less than a second ago, Refresh
// waits until that second is over. Concurrent calls for the same DID share one lookup. It
// returns ErrUnreachable if too many DIDs are being refreshed.
func (c *Cache) Refresh(ctx context.Context, id did.ID, since time.Time) (did.Document, error) {
	if isStatic(id) {
		return c.Resolve(ctx, id)
	}
	hash := digest(sha256.Sum256([]byte(id)))
	e, _ := c.entries.Get(hash)
	// If a call joins a refresh whose lookup started before since, it needs a second one.
	for e.started.Before(since) {
		e = await(ctx, c.refreshes.DoChan(string(hash[:]), func() (any, error) { return c.lookUpAgain(hash, id), nil }))
		if errors.Is(e.err, ErrUnreachable) {
			break
		}
	}
	return e.document(id)
}

// lookUpAgain waits until the limits allow a refresh, and then for its lookup.
func (c *Cache) lookUpAgain(hash digest, id did.ID) entry {
	waiting, cancel := context.WithTimeout(c.ctx, maxRefreshWait)
	defer cancel()
	if err := c.refresh.Wait(waiting); err != nil {
		return entry{err: fmt.Errorf("%w: too many DIDs are being looked up again", ErrUnreachable)}
	}
	if last, ok := c.entries.Peek(hash); ok {
		times.Sleep(c.ctx, time.Until(last.retry))
	}
	return await(c.ctx, c.startLookup(hash, id))
}
