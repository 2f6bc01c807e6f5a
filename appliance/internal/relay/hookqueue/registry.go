package hookqueue

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// registry is the Registry of a single relay. It keeps leases in memory, and the hooks in the Store too.
type registry struct {
	store       Store
	registering sync.Mutex // held while hooks are replaced

	mu     sync.Mutex // guards the rest; never held while reading or writing
	hooks  map[storage.Hook]time.Duration
	leases map[string]lease // by delivery
}

// lease reserves a delivery for one caller. An expired lease still counts the attempts.
type lease struct {
	expires time.Time
	attempt int
}

func openRegistry(ctx context.Context, store Store) (*registry, error) {
	registered, err := store.Registered(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the registered hooks: %w", err)
	}
	r := &registry{store: store, hooks: make(map[storage.Hook]time.Duration, len(registered)), leases: map[string]lease{}}
	for _, hook := range registered {
		r.hooks[hook] = 0
	}
	return r, nil
}

// Register replaces the hooks. How long senders wait does not survive a restart. It is not needed then: no
// sender waits until the home computer polls, and the home computer registers its hooks first.
func (r *registry) Register(ctx context.Context, hooks map[storage.Hook]time.Duration) error {
	if err := r.RegisterKeepingLeases(ctx, hooks); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, l := range r.leases {
		r.leases[id] = lease{attempt: l.attempt}
	}
	return nil
}

func (r *registry) RegisterKeepingLeases(ctx context.Context, hooks map[storage.Hook]time.Duration) error {
	r.registering.Lock()
	defer r.registering.Unlock()
	if err := r.store.Register(ctx, slices.Collect(maps.Keys(hooks))); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hooks = hooks
	return nil
}

func (r *registry) AnswerWait(_ context.Context, hook storage.Hook) (wait time.Duration, ok bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	wait, ok = r.hooks[hook]
	return wait, ok, nil
}

func (r *registry) Lease(ctx context.Context, max int, maxBytes int64, d time.Duration) (batch []storage.LeasedDelivery, err error) {
	now := time.Now()
	bytes := int64(0)
	last := ""  // the id up to which the queue was read
	all := true // whether that was its end
	for kept, err := range r.store.List(ctx, "") {
		if err != nil {
			return nil, errors.Join(err, r.Release(ctx, batch))
		}
		if len(batch) == max || len(batch) > 0 && bytes+kept.Size > maxBytes {
			all = false
			break
		}
		last = kept.ID
		if attempt := r.lease(kept.ID, now, d); attempt > 0 {
			batch = append(batch, storage.LeasedDelivery{StoredDelivery: kept, Attempt: attempt})
			bytes += kept.Size
		}
	}
	r.removeStaleLeases(now, last, all)
	return batch, nil
}

// lease leases a delivery, and returns the number of attempts. It returns 0 if the delivery is on lease already.
func (r *registry) lease(id string, now time.Time, d time.Duration) (attempt int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.leases[id]
	if l.expires.After(now) {
		return 0
	}
	r.leases[id] = lease{expires: now.Add(d), attempt: l.attempt + 1}
	return l.attempt + 1
}

// removeStaleLeases removes the leases of deliveries that expired in the store. Lease
// has just gone through the deliveries up to last, or through all, and has renewed every
// expired lease of one that exists. The leases that are still expired are stale.
func (r *registry) removeStaleLeases(now time.Time, last string, all bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.leases, func(id string, l lease) bool {
		return !l.expires.After(now) && (all || id <= last)
	})
}

func (r *registry) Renew(_ context.Context, ids []string, d time.Duration) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range ids {
		r.leases[id] = lease{expires: time.Now().Add(d), attempt: max(r.leases[id].attempt, 1)}
	}
	return nil
}

func (r *registry) Release(_ context.Context, leased []storage.LeasedDelivery) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range leased {
		if l, ok := r.leases[d.ID]; ok && l.attempt == d.Attempt {
			r.leases[d.ID] = lease{attempt: l.attempt - 1}
		}
	}
	return nil
}

func (r *registry) Remove(ctx context.Context, ids []string) (removed int, err error) {
	if removed, err = r.store.Remove(ctx, ids); err != nil {
		return 0, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range ids {
		delete(r.leases, id)
	}
	return removed, nil
}
