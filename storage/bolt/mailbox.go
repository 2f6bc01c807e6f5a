package bolt

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
)

// Mailbox keeps mail.
type Mailbox struct{ store *Store }

// Add keeps a copy of e for each recipient. It does what AddAll does with one envelope.
func (m *Mailbox) Add(ctx context.Context, e storage.Envelope) ([]string, error) {
	ids, err := m.AddAll(ctx, []storage.Envelope{e})
	if err != nil {
		return nil, err
	}
	return ids[0], nil
}

// AddAll keeps a copy of each envelope for each of its recipients. It returns the ids of each
// envelope: one for each distinct recipient, in the order of Recipients. Once it returns nil, all
// copies are on the disk. After an error it has kept no copy. The error is storage.ErrFull if the
// envelopes would exceed a cap, and storage.ErrDiskFull if the disk has too little free space.
// AddAll never removes unexpired mail.
func (m *Mailbox) AddAll(ctx context.Context, envelopes []storage.Envelope) (ids [][]string, err error) {
	d, err := m.store.newDeposit(envelopes)
	if err == nil {
		err = m.store.add(ctx, d.task(func(t *txn) error { return t.deposit(d) }))
	}
	if err != nil {
		return nil, fmt.Errorf("depositing: %w", err)
	}
	return d.ids(m.store.names), nil
}

// Remove removes the recipient's messages with these ids and returns how many there
// were. It removes expired messages, too, but does not count them. Once it returns
// nil the removal is on the disk. It works even when the caps or the disk are full.
//
// After an error some of the messages may be removed; calling Remove again is safe.
func (m *Mailbox) Remove(ctx context.Context, recipient string, ids []string) (removed int, err error) {
	o := ownerOf(recipient)
	var keys [][]byte
	for _, id := range ids {
		if sequence, ok := m.store.names.Sequence(o, id); ok {
			keys = append(keys, sequenceKey(sequence))
		}
	}
	person := personOf(recipient, o)
	removed, err = m.store.acknowledge(ctx, keys, func(t *txn, key []byte) (bool, error) {
		if storage.IsSelftest(ctx) {
			return t.mail.acknowledge(key, []owner{o})
		}
		return t.acknowledgeMail(key, o, person)
	})
	if err != nil {
		return removed, fmt.Errorf("removing messages: %w", err)
	}
	return removed, nil
}

// RemoveExpired removes the expired mail, in short commits. It only reads if there is none, and works even when the disk
// is full. Deposits remove some too.
func (m *Mailbox) RemoveExpired(ctx context.Context) error {
	if err := m.store.removeExpired(ctx, m.store.mailLog, func(t *txn) *recordLog { return &t.mail }); err != nil {
		return fmt.Errorf("removing expired mail: %w", err)
	}
	return nil
}

// List yields the recipient's unexpired messages in the order of arrival. If after is
// the id of one of the recipient's messages, which may be removed already, it yields
// those that arrived after that message; for any other text but "" it yields
// storage.ErrInvalidID. It does not yield messages that arrive after it has begun. No
// transaction is open while the caller has a message. A damaged message has a Body that
// returns storage.ErrDamaged, and List goes on behind it. List ends after an error.
func (m *Mailbox) List(ctx context.Context, recipient, after string) iter.Seq2[storage.Message, error] {
	return func(yield func(storage.Message, error) bool) {
		o := ownerOf(recipient)
		sequence, ok := m.store.names.Sequence(o, after)
		if !ok && after != "" {
			yield(storage.Message{}, fmt.Errorf("listing messages: %w", storage.ErrInvalidID))
			return
		}
		key, last := sequenceKey(sequence), uint64(0)
		list(ctx, m.store, yield, func(tx *bbolt.Tx) (msg storage.Message, ok bool, err error) {
			l := m.store.mailLog(tx, m.store.age.Age())
			if last == 0 {
				last = l.records.Sequence()
			}
			var r record
			if key, r, ok, err = l.nextUnexpired(l.of(o), key, last); !ok {
				return msg, false, err
			}
			msg = m.message(o, key, r)
			msg.Position, msg.Left, msg.Shortened = sequenceOf(key), l.left(key, r), r.shortened
			return msg, true, nil
		})
	}
}

func (m *Mailbox) message(o owner, key []byte, r record) storage.Message {
	msg := storage.Message{
		ID:       m.store.names.ID(o, sequenceOf(key)),
		Received: time.UnixMilli(r.received).UTC(),
		Size:     int64(r.size),
	}
	switch {
	case r.apart:
		msg.Body = largeBody{m.store, key, r, msg.ID}
	case checkBody(r, r.body) != nil:
		m.store.damaged("message "+msg.ID, errBody)
		msg.Body = damagedBody{}
	default:
		msg.Body = bytes.NewReader(bytes.Clone(r.body))
	}
	return msg
}

// damagedBody is the body of a message that cannot be read any more.
type damagedBody struct{}

func (damagedBody) WriteTo(io.Writer) (int64, error) { return 0, errBody }
