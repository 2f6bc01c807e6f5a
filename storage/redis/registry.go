package redis

import (
	"context"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// Registry keeps the registered hooks, and which deliveries are on lease, for all relays on the server. It serves all
// home computers, or one.
type Registry struct{ *Hooks }

// Registry returns the hooks and leases of what h has.
func (h *Hooks) Registry() *Registry { return &Registry{h} }

// Register replaces the registered hooks, and ends all leases. The values say how long the senders of each
// hook wait for an answer. It returns a storage.TakenError, and changes nothing, if one of the hooks belongs to
// another of Options.Computers.
func (r *Registry) Register(ctx context.Context, hooks map[storage.Hook]time.Duration) error {
	return r.register(ctx, hooks, false)
}

// RegisterKeepingLeases is like Register, and ends no lease.
func (r *Registry) RegisterKeepingLeases(ctx context.Context, hooks map[storage.Hook]time.Duration) error {
	return r.register(ctx, hooks, true)
}

func (r *Registry) register(ctx context.Context, hooks map[storage.Hook]time.Duration, keepLeases bool) error {
	args := []any{keepLeases, r.computer, len(r.store.opts.Computers)}
	for _, c := range r.store.opts.Computers {
		args = append(args, computerText(c))
	}
	for hook, wait := range hooks {
		args = append(args, fmt.Sprintf("%x", hook), wait.Milliseconds())
	}
	registered, err := r.store.call(ctx, "register", args...)
	if err == nil && registered.number(0) == 1 && r.computer != "" {
		err = r.store.claimDeliveries(ctx, r.computer)
	}
	if err != nil {
		return fmt.Errorf("registering hooks: %w", err)
	}
	return nil
}

// AnswerWait returns how long the senders of a hook wait for an answer. It returns 0 and false for a hook that
// is not registered.
func (r *Registry) AnswerWait(ctx context.Context, hook storage.Hook) (wait time.Duration, ok bool, err error) {
	found, err := r.store.call(ctx, "answer_wait", fmt.Sprintf("%x", hook))
	if err != nil {
		return 0, false, fmt.Errorf("looking up a hook: %w", err)
	}
	isOwn := r.computer == "" || found.text(1) == r.computer || found.text(1) == "" && len(r.store.opts.Computers) == 1
	return time.Duration(found.number(0)) * time.Millisecond, found.text(0) != "" && isOwn, nil
}

// Lease leases the oldest deliveries that are free, each to one caller, for a time. It leases at most max
// deliveries, and at most maxBytes unless the first alone is larger.
func (r *Registry) Lease(ctx context.Context, max int, maxBytes int64, d time.Duration) ([]storage.LeasedDelivery, error) {
	found, err := r.store.call(ctx, "lease", r.computer, max, maxBytes, d.Milliseconds())
	if err != nil {
		return nil, fmt.Errorf("leasing deliveries: %w", err)
	}
	const fields = 6
	leased := make([]storage.LeasedDelivery, len(found)/fields)
	for i := range leased {
		f := found[i*fields:]
		leased[i].StoredDelivery = storage.StoredDelivery{ID: f.text(0), Hook: hookOf(f.text(1)), Received: f.time(2), Size: f.number(3), Left: f.age(5)}
		leased[i].Attempt = int(f.number(4))
	}
	return leased, nil
}

// Renew starts the leases of deliveries anew, also those that have ended.
func (r *Registry) Renew(ctx context.Context, ids []string, d time.Duration) error {
	if _, err := r.store.call(ctx, "renew", append([]any{r.computer, d.Milliseconds()}, anys(ids)...)...); err != nil {
		return fmt.Errorf("renewing leases: %w", err)
	}
	return nil
}

// Release ends leases that Lease has returned, unless others have followed. They do not count as attempts.
func (r *Registry) Release(ctx context.Context, leased []storage.LeasedDelivery) error {
	args := []any{r.computer}
	for _, d := range leased {
		args = append(args, d.ID, d.Attempt)
	}
	if _, err := r.store.call(ctx, "release_leases", args...); err != nil {
		return fmt.Errorf("ending leases: %w", err)
	}
	return nil
}
