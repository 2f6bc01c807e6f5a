package bolt

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/internal/ids"
)

// Transfer copies mail and delivery policies from one store to another.
type Transfer struct{ store *Store }

// Transfer returns what is needed to copy mail from this store or to it.
func (s *Store) Transfer() *Transfer { return &Transfer{s} }

// Origin identifies this store. Copies of its file have the same.
func (t *Transfer) Origin(context.Context) (o storage.Origin, err error) {
	return originOf(t.store.names.Secret[:]), nil
}

// Envelopes yields all envelopes that have not expired, in the order of arrival. The copies lack the names of
// their recipients, and a damaged envelope may have no copies. No transaction is open while the caller has
// an envelope. Envelopes does not yield those that arrive after it has begun, and ends after an error.
func (t *Transfer) Envelopes(ctx context.Context) iter.Seq2[storage.KeptEnvelope, error] {
	return func(yield func(storage.KeptEnvelope, error) bool) {
		key, last := format.SequenceKey(0), uint64(0)
		list(ctx, t.store, yield, func(tx *layered.Tx) (e storage.KeptEnvelope, ok bool, err error) {
			l := t.store.mailLog(tx, t.store.file.Age.Age())
			if last == 0 {
				last = l.records.Sequence()
			}
			var r format.Record
			if key, r, ok, err = l.nextUnexpired(l.all(), key, last); !ok {
				return e, false, err
			}
			e, err = t.kept(&l, key, r)
			return e, err == nil, err
		})
	}
}

func (t *Transfer) kept(l *recordLog, key []byte, r format.Record) (storage.KeptEnvelope, error) {
	msg := t.store.Mailbox().message(noteOwner, key, r)
	e := storage.KeptEnvelope{
		Position: format.SequenceOf(key), Received: msg.Received, Left: l.timeLeft(key, r), Size: msg.Size, Body: msg.Body, NoteRoom: int(r.NoteRoomBytes),
	}
	e.Note, _ = l.note(key, r)
	like, _ := l.anyEntry(key, r) // copyOwners has the same errors
	e.Shortened = like.Shortened()
	owners, err := l.copyOwners(key, r)
	for _, o := range owners {
		e.Copies = append(e.Copies, storage.KeptCopy{ID: t.store.names.ID(o, e.Position), Owner: storage.Name(o)})
	}
	if errors.Is(err, storage.ErrDamaged) {
		err = nil
	}
	return e, err
}

// copyOwners returns the owners that still have a copy of a record.
func (l *recordLog) copyOwners(key []byte, r format.Record) (left []format.Owner, err error) {
	owners, err := l.ownersOf(key, r)
	for _, o := range owners {
		if _, ok, err := l.entry(o, key); err != nil {
			return nil, err
		} else if ok {
			left = append(left, o)
		}
	}
	return left, err
}

// Policies yields all policy records, including those without a document. It yields a storage.DamagedPolicyError for a
// damaged one, and ends after any other error.
func (t *Transfer) Policies(ctx context.Context) iter.Seq2[storage.KeptPolicy, error] {
	return func(yield func(storage.KeptPolicy, error) bool) {
		var key []byte
		var damage error // the damage in the record with that key
		pass := func(p storage.KeptPolicy, err error) bool { return yield(p, cmp.Or(err, damage)) }
		list(ctx, t.store, pass, func(tx *layered.Tx) (p storage.KeptPolicy, ok bool, err error) {
			c := format.PoliciesOf(tx).Cursor()
			for k, v := c.Seek(key); k != nil; k, v = c.Next() {
				if !bytes.Equal(k, key) {
					key = bytes.Clone(k)
					p, damage = t.policy(key, v)
					return p, true, nil
				}
			}
			return p, false, nil
		})
	}
}

func (t *Transfer) policy(key, value []byte) (p storage.KeptPolicy, damage error) {
	if len(key) == len(p.Persona)+len(p.Recipient) {
		p.Persona, p.Recipient = storage.Name(key), storage.Name(format.PolicyOwner(key))
	}
	entry, err := t.store.readPolicy(key, value)
	if err != nil {
		return p, storage.DamagedPolicyError{Entry: format.KindOf(format.PolicyBucket).EntryName(key), Recipient: p.Recipient}
	}
	p.PolicyRecord = entry.Record()
	return p, nil
}

// SetPolicy keeps a policy record of another store, unless this one has the same revision or a newer one. It
// ignores the caps.
func (t *Transfer) SetPolicy(ctx context.Context, p storage.KeptPolicy) error {
	key := format.Join(p.Persona[:], p.Recipient[:])
	s := t.store
	err := s.do(ctx, &task{bytes: len(p.Document), pages: policyPages(len(p.Document)), work: func(t *txn) error {
		if before, _ := format.DecodePolicy(key, format.PoliciesOf(t.tx).Get(key)); before.Revision > 0 && before.Revision >= p.Revision {
			return nil
		}
		return s.putPolicy(t, key, format.Policy{Revision: p.Revision, Used: t.mail.age, Document: p.Document})
	}})
	if err != nil {
		return fmt.Errorf("copying a policy: %w", err)
	}
	return nil
}

// AddDelivery keeps a delivery of another store, with its id, until left has passed. It ignores a delivery that
// exists already.
func (t *Transfer) AddDelivery(ctx context.Context, d storage.Delivery, left time.Duration) error {
	id, ok := ids.ParseDelivery(d.ID)
	if !ok {
		return fmt.Errorf("copying a delivery: %w", storage.ErrInvalidID)
	}
	t.store.deliveries.Pass(id.Sequence()) // a list ends at the last id
	a := addition{owners: []format.Owner{format.Owner(d.Hook)}, computer: d.Computer, received: d.Received, ttl: left, body: d.Sealed, checksum: format.Checksum(d.Sealed)}
	err := t.store.add(ctx, &task{bytes: len(d.Sealed), pages: depositPages(len(d.Sealed), 1), work: func(t *txn) error {
		if err := t.hooks.add(id[:], a); !errors.Is(err, errExists) {
			return err
		}
		return nil
	}})
	if err != nil {
		return fmt.Errorf("copying a delivery: %w", err)
	}
	return nil
}

func originOf(secret []byte) (o storage.Origin) {
	sum := sha256.Sum256(append([]byte("origin"), secret...))
	return storage.Origin(sum[:len(o)])
}

// Newest returns the highest positions that an envelope and a delivery have had. A copy of the file has had the same.
func (t *Transfer) Newest() (envelope, delivery uint64, err error) {
	err = t.store.file.View(func(tx *layered.Tx) error {
		envelope, delivery = format.TreeOf(tx, format.LogBucket).Sequence(), format.TreeOf(tx, format.HookLogBucket).Sequence()
		return nil
	})
	return envelope, delivery, err
}

// SkipIDs moves the position of the next envelope ahead by a random number of 2^47 or more, as a restore does. New messages
// then get no id that another copy of the file has used.
func (t *Transfer) SkipIDs(ctx context.Context) error { return t.store.skipIDs(ctx) }
