package bolt

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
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
func (h *Hooks) ofOtherComputer(tx *layered.Tx) func(record []byte) bool {
	if h.computer == nil {
		return nil
	}
	return func(record []byte) bool {
		of := format.ComputerIn(record)
		if of == (storage.Computer{}) {
			of = format.FirstComputer(tx)
		}
		return of != *h.computer
	}
}

// has reports whether there is a delivery that does not belong to another home computer.
func (h *Hooks) has(tx *layered.Tx, key []byte) bool {
	record, lacks := format.TreeOf(tx, format.HookLogBucket).Get(key), h.ofOtherComputer(tx)
	return record != nil && (lacks == nil || !lacks(record))
}

var errNotReserved = errors.New("the id was not reserved")

// Reserve returns the id and the time of a delivery that is to be sealed. As text, the id
// sorts after all ids that were reserved before and after all that were ever kept. Ids
// never repeat. The time is the best known wall-clock time, in UTC, to the millisecond.
// Reserve does not write to the disk.
func (h *Hooks) Reserve() (id string, received time.Time, err error) {
	if h.store.file.IsClosed() {
		return "", time.Time{}, fmt.Errorf("reserving an id: %w", storage.ErrClosed)
	}
	_, now := h.store.file.Age.Now()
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
	a := addition{owners: []format.Owner{format.Owner(d.Hook)}, computer: d.Computer, received: d.Received, body: d.Sealed, checksum: format.Checksum(d.Sealed)}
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
		list(ctx, h.store, yield, func(tx *layered.Tx) (d storage.StoredDelivery, ok bool, err error) {
			l := h.store.hookLog(tx, h.store.file.Age.Age())
			in := l.all()
			in.skip = h.ofOtherComputer(tx)
			var r format.Record
			if key, r, ok, err = l.nextUnexpired(in, key, last); !ok {
				return d, false, err
			}
			if r.Computer == (storage.Computer{}) {
				r.Computer = format.FirstComputer(tx)
			}
			return storage.StoredDelivery{
				ID:       ids.Delivery(key).String(),
				Computer: r.Computer,
				Hook:     storage.Hook(r.Owner),
				Received: time.UnixMilli(r.ReceivedMillis).UTC(),
				Size:     int64(r.Size),
				Left:     l.timeLeft(key, r),
			}, true, nil
		})
	}
}

// Sealed returns the sealed bytes of a delivery. It returns storage.ErrGone if the
// delivery was removed, has expired, or never existed, and storage.ErrDamaged if the bytes are
// not those that were added.
func (h *Hooks) Sealed(_ context.Context, id string) (sealed []byte, err error) {
	err = h.store.file.View(func(tx *layered.Tx) error {
		l := h.store.hookLog(tx, h.store.file.Age.Age())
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
	if errors.Is(err, storage.ErrDamaged) {
		h.store.damaged("delivery "+id, err)
	}
	if err != nil {
		return nil, fmt.Errorf("reading a delivery: %w", err)
	}
	return sealed, nil
}

// Totals returns the stored totals of the deliveries.
func (h *Hooks) Totals(context.Context) (t storage.HookTotals, err error) {
	err = h.store.file.View(func(tx *layered.Tx) error {
		l := h.store.hookLog(tx, 0)
		err := l.loadState(tx)
		t = hookTotals(l.Totals)
		if h.computer != nil && err == nil {
			t = hookTotals(l.computers.Of(*h.computer))
		}
		return err
	})
	return t, err
}

// Recount counts all deliveries and returns their totals. It returns an error that
// says where if anything in the store contradicts them. It reads all deliveries in
// one transaction, so it is for tests and repairs.
func (h *Hooks) Recount(context.Context) (t storage.HookTotals, err error) {
	err = h.store.file.View(func(tx *layered.Tx) error {
		sum, err := h.store.recountHooks(tx)
		t = hookTotals(sum)
		return err
	})
	return t, err
}

func hookTotals(t storage.Totals) storage.HookTotals {
	return storage.HookTotals{Deliveries: t.Messages, Bytes: t.Bytes}
}

func (s *Store) recountHooks(tx *layered.Tx) (storage.Totals, error) {
	if err := format.TreeOf(tx, format.RegistrationBucket).ForEach(format.CheckRegistration); err != nil {
		return storage.Totals{}, err
	}
	l := s.hookLog(tx, 0)
	sum, err := l.recount(tx)
	if err != nil {
		return sum, err
	}
	return sum, l.recountComputers()
}
