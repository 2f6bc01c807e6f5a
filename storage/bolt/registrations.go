package bolt

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// Register replaces the registered hooks. Once it returns nil the change is on the disk.
// Deliveries to hooks that are no longer registered stay. Register writes only if the set of
// hooks has changed. It returns a storage.TakenError, and changes nothing, if one of the hooks belongs
// to another of Options.Computers.
func (h *Hooks) Register(ctx context.Context, hooks []storage.Hook) error {
	others, err := h.others(ctx)
	if err != nil {
		return fmt.Errorf("registering hooks: %w", err)
	}
	err = h.store.do(ctx, &task{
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
	return int64(hooks)*2*int64(len(storage.Hook{})+len(storage.Computer{})+format.SumBytes)/pages.Size + 8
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
	err = t.store.file.View(func(tx *layered.Tx) error {
		all, err = registered(tx)
		return err
	})
	return all, err
}

// registered returns the registered hooks, without those that are damaged. Their home computers register them again.
func registered(tx *layered.Tx) (all []storage.Registration, err error) {
	first := format.FirstComputer(tx)
	err = format.TreeOf(tx, format.RegistrationBucket).ForEach(func(k, v []byte) error {
		if format.CheckRegistration(k, v) != nil {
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
		t.hooks.computers.Claim(own)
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
	if same && format.TreeOf(t.tx, format.RegistrationBucket).ForEach(format.CheckRegistration) == nil {
		return nil
	}
	if err := t.tx.Top().DeleteBucket(format.RegistrationBucket); err != nil {
		return err
	}
	b, err := t.tx.Top().CreateBucket(format.RegistrationBucket)
	if err != nil {
		return err
	}
	b.Fill(format.AppendFill)
	for _, hook := range slices.SortedFunc(maps.Keys(after), func(a, b storage.Hook) int { return bytes.Compare(a[:], b[:]) }) {
		of := after[hook]
		if err := b.Put(hook[:], format.WithSum(hook[:], of[:])); err != nil {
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
	return t.store.do(ctx, &task{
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
