package redis

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/internal/ids"
)

// Hooks keeps deliveries to webhooks, and which hooks are registered. It serves all home computers, or one.
type Hooks struct {
	store    *Store
	computer string // the home computer in hex, or "" for all
}

// Hooks returns the webhook deliveries of all home computers.
func (s *Store) Hooks() *Hooks { return &Hooks{store: s} }

// Of returns what belongs to one home computer. Its methods neither see nor change what belongs to another.
func (h *Hooks) Of(c storage.Computer) *Hooks { return &Hooks{h.store, computerText(c)} }

// computerText returns c in hex, or "" for the zero Computer.
func computerText(c storage.Computer) string {
	if c == (storage.Computer{}) {
		return ""
	}
	return c.String()
}

func computerOf(text string) (c storage.Computer) {
	_, _ = hex.Decode(c[:], []byte(text)) // it is "", or in the form of computerText
	return c
}

// Reserve returns the id and the time of a delivery that is to be sealed. As text, the id sorts after all ids
// that this relay has reserved before, and after all that were kept when it started. Ids never repeat. The ids of
// several relays sort by time, as far as their clocks agree. The time is the best known wall-clock time, in UTC, to the
// millisecond. Reserve writes nothing.
func (h *Hooks) Reserve() (id string, received time.Time, err error) {
	received, err = h.store.now(context.Background())
	if err != nil {
		return "", time.Time{}, fmt.Errorf("reserving an id: %w", err)
	}
	h.store.deliveries.Pass(uint64(max(received.UnixMicro(), 0)))
	return h.store.deliveries.Next().String(), received, nil
}

// Add keeps d. It returns storage.ErrFull if d would exceed a cap, storage.ErrMemoryFull if the server has no
// memory for it, and another error if a delivery with this id exists already. It never removes unexpired
// deliveries. Once it returns nil, d is as durable as the configuration of the server makes it.
func (h *Hooks) Add(ctx context.Context, d storage.Delivery) error {
	if _, ok := h.store.deliveries.Reserved(d.ID); !ok {
		return errors.New("keeping a delivery: the id was not reserved")
	}
	caps, computer := h.store.opts.Hooks, cmp.Or(h.computer, computerText(d.Computer))
	_, err := h.store.callWithSpace(ctx, "expire_deliveries", "add_delivery", d.ID, fmt.Sprintf("%x", d.Hook), computer, d.Received.Format(timeFormat),
		d.Sealed, h.store.opts.HookTTL.Milliseconds(), caps.Bytes, caps.Deliveries, caps.HookBytes, caps.HookDeliveries)
	if err != nil {
		return fmt.Errorf("keeping a delivery: %w", err)
	}
	return nil
}

// Remove removes the deliveries with these ids and returns how many there were. It removes expired
// deliveries, too, but does not count them. It works even when the caps or the memory of the server are full.
//
// After an error some of the deliveries may be removed; calling Remove again is safe.
func (h *Hooks) Remove(ctx context.Context, acknowledged []string) (removed int, err error) {
	for some := range slices.Chunk(acknowledged, maxRemovedPerCall) {
		r, err := h.store.call(ctx, "remove_deliveries", append([]any{h.computer}, anys(some)...)...)
		if err != nil {
			return removed, fmt.Errorf("removing deliveries: %w", err)
		}
		removed += int(r.number(0))
	}
	return removed, h.store.checkOpen("removing deliveries")
}

// RemoveExpired removes the expired deliveries, in short calls. It only reads if there are none, and works even when the
// memory of the server is full. New deliveries remove some too.
func (h *Hooks) RemoveExpired(ctx context.Context) error {
	if err := h.store.removeExpired(ctx, "expire_deliveries"); err != nil {
		return fmt.Errorf("removing expired deliveries: %w", err)
	}
	return nil
}

// List yields the unexpired deliveries in the order of their ids. If after is an id, which may be removed
// already, it yields those after that id; for any other text but "" it yields storage.ErrInvalidID. It does
// not yield deliveries that are newer than the newest at its beginning. It may yield deliveries that are removed
// meanwhile. It ends after an error.
//
// A delivery can be added long after its id was reserved, and then precedes deliveries that may have been
// listed already.
func (h *Hooks) List(ctx context.Context, after string) iter.Seq2[storage.StoredDelivery, error] {
	next := func(cursor string) (reply, error) {
		if _, ok := ids.ParseDelivery(after); !ok && after != "" {
			return nil, storage.ErrInvalidID
		}
		return h.store.call(ctx, "list_deliveries", h.computer, after, cursor, pageLength)
	}
	return list(next, 6, func(r reply) storage.StoredDelivery {
		return storage.StoredDelivery{
			ID: r.text(0), Computer: computerOf(r.text(5)), Hook: hookOf(r.text(1)), Received: r.time(2), Size: r.number(3), Left: r.age(4),
		}
	})
}

func hookOf(text string) (h storage.Hook) {
	b, err := hex.DecodeString(text)
	if err == nil {
		copy(h[:], b)
	}
	return h
}

// Sealed returns the sealed bytes of a delivery. It returns storage.ErrGone if the delivery was removed, has
// expired, or never existed.
func (h *Hooks) Sealed(ctx context.Context, id string) ([]byte, error) {
	r, err := h.store.call(ctx, "sealed", h.computer, id)
	if err != nil {
		return nil, fmt.Errorf("reading a delivery: %w", err)
	}
	return r.bytes(0), nil
}

// Register replaces the registered hooks, and ends all leases. See Registry.
func (h *Hooks) Register(ctx context.Context, hooks []storage.Hook) error {
	registered := make(map[storage.Hook]time.Duration, len(hooks))
	for _, hook := range hooks {
		registered[hook] = 0
	}
	return (&Registry{h}).Register(ctx, registered)
}

// Registered returns the registered hooks, in any order.
func (h *Hooks) Registered(ctx context.Context) (hooks []storage.Hook, err error) {
	all, err := h.store.Transfer().Registrations(ctx)
	for _, r := range all {
		if h.computer == "" || computerText(r.Computer) == h.computer {
			hooks = append(hooks, r.Hook)
		}
	}
	return hooks, err
}

// Totals returns the stored totals of the deliveries.
func (h *Hooks) Totals(ctx context.Context) (storage.HookTotals, error) {
	return h.count(ctx, "delivery_totals")
}

// Recount counts all deliveries and returns their totals. It keeps all other calls waiting, so it is for
// tests and repairs.
func (h *Hooks) Recount(ctx context.Context) (storage.HookTotals, error) {
	return h.count(ctx, "recount_deliveries")
}

func (h *Hooks) count(ctx context.Context, call string) (storage.HookTotals, error) {
	r, err := h.store.call(ctx, call, h.computer)
	if err != nil {
		return storage.HookTotals{}, fmt.Errorf("counting deliveries: %w", err)
	}
	return storage.HookTotals{Deliveries: r.number(0), Bytes: r.number(1)}, nil
}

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

// claimForOnlyComputer gives the hooks and deliveries of older versions, which do not name their home computer, to the
// only one.
func (s *Store) claimForOnlyComputer(ctx context.Context) error {
	if len(s.opts.Computers) != 1 {
		return nil
	}
	computer := computerText(s.opts.Computers[0])
	_, err := s.call(ctx, "claim_hooks", computer)
	return errors.Join(err, s.claimDeliveries(ctx, computer)) // independent, and tried only once for each start
}

// claimDeliveries gives the deliveries of older versions to a home computer.
func (s *Store) claimDeliveries(ctx context.Context, computer string) error {
	for after := ""; ; {
		r, err := s.call(ctx, "claim_deliveries", computer, after)
		if err != nil {
			return err
		}
		after = r.text(0)
		if after == "" {
			return nil
		}
	}
}

// Registrations returns the registered hooks of all home computers, in any order.
func (t *Transfer) Registrations(ctx context.Context) ([]storage.Registration, error) {
	r, err := t.store.call(ctx, "registered")
	if err != nil {
		return nil, fmt.Errorf("reading the registered hooks: %w", err)
	}
	all := make([]storage.Registration, 0, len(r)/2)
	for ; len(r) > 0; r = r[2:] {
		all = append(all, storage.Registration{Hook: hookOf(r.text(0)), Computer: computerOf(r.text(1))})
	}
	return all, nil
}

// AddRegistrations adds registered hooks of another store. Hooks that are registered here stay as they are.
func (t *Transfer) AddRegistrations(ctx context.Context, added []storage.Registration) error {
	var args []any
	for _, r := range added {
		args = append(args, fmt.Sprintf("%x", r.Hook), computerText(r.Computer))
	}
	if _, err := t.store.call(ctx, "add_hooks", args...); err != nil {
		return fmt.Errorf("copying the registered hooks: %w", err)
	}
	return nil
}
