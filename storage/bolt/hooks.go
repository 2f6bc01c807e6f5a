package bolt

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/internal/ids"
)

// Hooks keeps deliveries to webhooks, and which hooks are registered. It serves all home computers, or one.
type Hooks struct {
	store    *Store
	computer *storage.Computer // nil for all
}

// Of returns what belongs to one home computer. Its methods neither see nor change what belongs to another.
func (h *Hooks) Of(c storage.Computer) *Hooks { return &Hooks{h.store, &c} }

// ofOtherComputer returns a function that reports whether an encoded record belongs to another home computer, or nil.
func (h *Hooks) ofOtherComputer(tx *bbolt.Tx) func(record []byte) bool {
	if h.computer == nil {
		return nil
	}
	return func(record []byte) bool {
		of := computerIn(record)
		if of == (storage.Computer{}) {
			of = firstComputer(tx)
		}
		return of != *h.computer
	}
}

// has reports whether there is a delivery that does not belong to another home computer.
func (h *Hooks) has(tx *bbolt.Tx, key []byte) bool {
	record, lacks := treeOf(tx, hookLogBucket).Get(key), h.ofOtherComputer(tx)
	return record != nil && (lacks == nil || !lacks(record))
}

var errNotReserved = errors.New("the id was not reserved")

// Reserve returns the id and the time of a delivery that is to be sealed. As text, the id
// sorts after all ids that were reserved before and after all that were ever kept. Ids
// never repeat. The time is the best known wall-clock time, in UTC, to the millisecond.
// Reserve does not write to the disk.
func (h *Hooks) Reserve() (id string, received time.Time, err error) {
	if h.store.writer.isClosed() {
		return "", time.Time{}, fmt.Errorf("reserving an id: %w", storage.ErrClosed)
	}
	_, now := h.store.age.Now()
	return h.store.deliveries.Next().String(), now.UTC().Truncate(time.Millisecond), nil
}

// Add keeps d. Once it returns nil, d is on the disk. It returns storage.ErrFull if d would
// exceed a cap, storage.ErrDiskFull if the disk has too little free space, and another error
// if a delivery with this id exists already. It never removes unexpired deliveries.
func (h *Hooks) Add(ctx context.Context, d storage.Delivery) error {
	id, ok := h.store.deliveries.Reserved(d.ID)
	if !ok {
		return fmt.Errorf("keeping a delivery: %w", errNotReserved)
	}
	if int64(len(d.Sealed)) > maxBodyBytes {
		return fmt.Errorf("a delivery of %d bytes: %w", len(d.Sealed), storage.ErrFull)
	}
	if h.computer != nil {
		d.Computer = *h.computer
	}
	a := addition{owners: []owner{owner(d.Hook)}, computer: d.Computer, received: d.Received, body: d.Sealed, checksum: checksum(d.Sealed)}
	err := h.store.add(ctx, &task{
		bytes: len(d.Sealed),
		pages: depositPages(len(d.Sealed), 1),
		work:  func(t *txn) error { return t.hooks.add(id[:], a) },
	})
	if err != nil {
		return fmt.Errorf("keeping a delivery: %w", err)
	}
	return nil
}

// Remove removes the deliveries with these ids and returns how many there were. It
// removes expired deliveries, too, but does not count them. Once it returns nil the
// removal is on the disk. It works even when the caps or the disk are full.
//
// After an error some of the deliveries may be removed; calling Remove again is safe.
func (h *Hooks) Remove(ctx context.Context, acknowledged []string) (removed int, err error) {
	var keys [][]byte
	for _, text := range acknowledged {
		if id, ok := ids.ParseDelivery(text); ok {
			keys = append(keys, id[:])
		}
	}
	removed, err = h.store.acknowledge(ctx, keys, func(t *txn, key []byte) (bool, error) {
		if !h.has(t.tx, key) {
			return false, nil
		}
		return t.hooks.acknowledge(key, nil)
	})
	if err != nil {
		return removed, fmt.Errorf("removing deliveries: %w", err)
	}
	return removed, nil
}

// RemoveExpired removes the expired deliveries, in short commits. It only reads if there are none, and works even when
// the disk is full. New deliveries remove some too.
func (h *Hooks) RemoveExpired(ctx context.Context) error {
	if err := h.store.removeExpired(ctx, h.store.hookLog, func(t *txn) *recordLog { return &t.hooks }); err != nil {
		return fmt.Errorf("removing expired deliveries: %w", err)
	}
	return nil
}

// List yields the unexpired deliveries in the order of their ids. If after is an id,
// which may be removed already, it yields those after that id; for any other text but
// "" it yields storage.ErrInvalidID. It does not yield deliveries with ids that are reserved
// after it has begun. No transaction is open while the caller has a delivery. List
// ends after an error.
//
// A delivery can be added long after its id was reserved, and then precedes
// deliveries that may have been listed already.
func (h *Hooks) List(ctx context.Context, after string) iter.Seq2[storage.StoredDelivery, error] {
	return func(yield func(storage.StoredDelivery, error) bool) {
		id, ok := ids.ParseDelivery(after)
		if !ok && after != "" {
			yield(storage.StoredDelivery{}, fmt.Errorf("listing deliveries: %w", storage.ErrInvalidID))
			return
		}
		key, last := id[:], h.store.deliveries.Last()
		list(ctx, h.store, yield, func(tx *bbolt.Tx) (d storage.StoredDelivery, ok bool, err error) {
			l := h.store.hookLog(tx, h.store.age.Age())
			in := l.all()
			in.skip = h.ofOtherComputer(tx)
			var r record
			if key, r, ok, err = l.nextUnexpired(in, key, last); !ok {
				return d, false, err
			}
			if r.computer == (storage.Computer{}) {
				r.computer = firstComputer(tx)
			}
			return storage.StoredDelivery{
				ID:       ids.Delivery(key).String(),
				Computer: r.computer,
				Hook:     storage.Hook(r.owner),
				Received: time.UnixMilli(r.receivedMillis).UTC(),
				Size:     int64(r.size),
				Left:     l.timeLeft(key, r),
			}, true, nil
		})
	}
}

// Sealed returns the sealed bytes of a delivery. It returns storage.ErrGone if the
// delivery was removed, has expired, or never existed, and storage.ErrDamaged if the bytes are
// not those that were added.
func (h *Hooks) Sealed(_ context.Context, id string) (sealed []byte, err error) {
	err = h.store.view(func(tx *bbolt.Tx) error {
		l := h.store.hookLog(tx, h.store.age.Age())
		key, valid := ids.ParseDelivery(id)
		r, ok, err := l.record(key[:])
		if err != nil {
			return err
		}
		if !valid || !ok || l.expired(key[:], r) || !h.has(tx, key[:]) {
			return storage.ErrGone
		}
		sealed, err = l.body(key[:], r)
		return err
	})
	if errors.Is(err, errDamaged) {
		h.store.damaged("delivery "+id, err)
	}
	if err != nil {
		return nil, fmt.Errorf("reading a delivery: %w", err)
	}
	return sealed, nil
}

// Totals returns the stored totals of the deliveries.
func (h *Hooks) Totals(context.Context) (t storage.HookTotals, err error) {
	err = h.store.view(func(tx *bbolt.Tx) error {
		l := h.store.hookLog(tx, 0)
		err := l.loadState(tx)
		t = hookTotals(l.totals)
		if h.computer != nil && err == nil {
			t = hookTotals(l.computers.of(*h.computer))
		}
		return err
	})
	return t, err
}

// Recount counts all deliveries and returns their totals. It returns an error that
// says where if anything in the store contradicts them. It reads all deliveries in
// one transaction, so it is for tests and repairs.
func (h *Hooks) Recount(context.Context) (t storage.HookTotals, err error) {
	err = h.store.view(func(tx *bbolt.Tx) error {
		sum, err := h.store.recountHooks(tx)
		t = hookTotals(sum)
		return err
	})
	return t, err
}

func hookTotals(t storage.Totals) storage.HookTotals {
	return storage.HookTotals{Deliveries: t.Messages, Bytes: t.Bytes}
}

func (s *Store) recountHooks(tx *bbolt.Tx) (storage.Totals, error) {
	if err := treeOf(tx, registrationBucket).ForEach(checkRegistration); err != nil {
		return storage.Totals{}, err
	}
	l := s.hookLog(tx, 0)
	sum, err := l.recount(tx)
	if err != nil {
		return sum, err
	}
	return sum, l.recountComputers()
}

// Register replaces the registered hooks. Once it returns nil the change is on the disk.
// Deliveries to hooks that are no longer registered stay. Register writes only if the set of
// hooks has changed. It returns a storage.TakenError, and changes nothing, if one of the hooks belongs
// to another of Options.Computers.
func (h *Hooks) Register(ctx context.Context, hooks []storage.Hook) error {
	others, err := h.others(ctx)
	if err != nil {
		return fmt.Errorf("registering hooks: %w", err)
	}
	err = h.store.writer.do(ctx, &task{
		bytes: len(hooks) * len(storage.Hook{}),
		pages: registrationPages(len(hooks) + others),
		work:  func(t *txn) error { return h.register(t, hooks) },
	})
	if err != nil {
		return fmt.Errorf("registering hooks: %w", err)
	}
	return nil
}

// others returns how many hooks belong to other home computers.
func (h *Hooks) others(ctx context.Context) (n int, err error) {
	if h.computer == nil {
		return 0, nil
	}
	all, err := h.store.Transfer().Registrations(ctx)
	for _, r := range all {
		if r.Computer != *h.computer {
			n++
		}
	}
	return n, err
}

// registrationPages estimates the pages for the given number of hooks. bbolt adds half of its
// size to each, and one branch for about a hundred leaves.
func registrationPages(hooks int) int64 {
	return int64(hooks)*2*int64(len(storage.Hook{})+len(storage.Computer{})+sumBytes)/pageBytes + 8
}

// Registered returns the registered hooks, sorted.
func (h *Hooks) Registered(ctx context.Context) (hooks []storage.Hook, err error) {
	all, err := h.store.Transfer().Registrations(ctx)
	for _, r := range all {
		if h.computer == nil || r.Computer == *h.computer {
			hooks = append(hooks, r.Hook)
		}
	}
	return hooks, err
}

// Registrations returns the registered hooks of all home computers, sorted.
func (t *Transfer) Registrations(context.Context) (all []storage.Registration, err error) {
	err = t.store.view(func(tx *bbolt.Tx) error {
		all, err = registered(tx)
		return err
	})
	return all, err
}

// registered returns the registered hooks, without those that are damaged. Their home computers register them again.
func registered(tx *bbolt.Tx) (all []storage.Registration, err error) {
	first := firstComputer(tx)
	err = treeOf(tx, registrationBucket).ForEach(func(k, v []byte) error {
		if checkRegistration(k, v) != nil {
			return nil
		}
		r := storage.Registration{Hook: storage.Hook(k)}
		copy(r.Computer[:], v)
		r.Computer = cmp.Or(r.Computer, first)
		all = append(all, r)
		return nil
	})
	return all, err
}

func checkRegistration(hook, computer []byte) error {
	if len(hook) != len(storage.Hook{}) {
		return fmt.Errorf("a registered hook of %d bytes: %w", len(hook), errDamaged)
	}
	if len(computer) == 0 { // an older version did not know the computer
		return nil
	}
	_, err := sizedValue(hook, computer, len(storage.Computer{}))
	return err
}

// register replaces the registered hooks, all of them or the hooks of one home computer. An older version registered hooks
// without the name of their computer, because there was only one. The computer that registers such a hook again is it.
func (h *Hooks) register(t *txn, hooks []storage.Hook) error {
	before, err := registered(t.tx)
	if err != nil {
		return err
	}
	own, all := h.own(before)
	claims := false
	for _, hook := range hooks {
		of, taken := all[hook]
		if taken && slices.Contains(h.store.opts.Computers, of) {
			return storage.TakenError{Hook: hook}
		}
		claims = claims || taken && of == storage.Computer{}
	}
	if claims {
		t.hooks.computers.claim(own)
		maps.DeleteFunc(all, func(_ storage.Hook, of storage.Computer) bool { return of == storage.Computer{} })
	}
	for _, hook := range hooks {
		all[hook] = own
	}
	return t.putRegistered(before, all)
}

// own returns the home computer, and the hooks of the others.
func (h *Hooks) own(registered []storage.Registration) (own storage.Computer, others map[storage.Hook]storage.Computer) {
	others = map[storage.Hook]storage.Computer{}
	if h.computer == nil {
		return own, others
	}
	for _, r := range registered {
		if r.Computer != *h.computer {
			others[r.Hook] = r.Computer
		}
	}
	return *h.computer, others
}

// putRegistered writes the registered hooks if they have changed, or if one is damaged.
func (t *txn) putRegistered(before []storage.Registration, after map[storage.Hook]storage.Computer) error {
	same := len(before) == len(after)
	for _, r := range before {
		of, ok := after[r.Hook]
		same = same && ok && of == r.Computer
	}
	if same && treeOf(t.tx, registrationBucket).ForEach(checkRegistration) == nil {
		return nil
	}
	if err := t.tx.DeleteBucket(registrationBucket); err != nil {
		return err
	}
	b, err := t.tx.CreateBucket(registrationBucket)
	if err != nil {
		return err
	}
	b.FillPercent = appendFill
	for _, hook := range slices.SortedFunc(maps.Keys(after), func(a, b storage.Hook) int { return bytes.Compare(a[:], b[:]) }) {
		of := after[hook]
		if err := b.Put(hook[:], withSum(hook[:], of[:])); err != nil {
			return err
		}
	}
	return nil
}

// AddRegistrations adds registered hooks of another store. Hooks that are registered here stay as they are.
func (t *Transfer) AddRegistrations(ctx context.Context, added []storage.Registration) error {
	before, err := t.Registrations(ctx)
	if err != nil {
		return err
	}
	return t.store.writer.do(ctx, &task{
		bytes: len(added) * len(storage.Hook{}),
		pages: registrationPages(len(before) + len(added)),
		work: func(t *txn) error {
			before, err := registered(t.tx)
			if err != nil {
				return err
			}
			after := make(map[storage.Hook]storage.Computer, len(before)+len(added))
			for _, r := range slices.Concat(added, before) {
				after[r.Hook] = r.Computer
			}
			return t.putRegistered(before, after)
		},
	})
}
