package bolt

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/internal/ids"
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
	o := format.OwnerOf(recipient)
	var keys [][]byte
	for _, id := range ids {
		if sequence, ok := m.store.names.Sequence(o, id); ok {
			keys = append(keys, format.SequenceKey(sequence))
		}
	}
	person := personOf(recipient, o)
	removed, err = m.store.acknowledge(ctx, keys, func(t *txn, key []byte) (bool, error) {
		if storage.IsSelftest(ctx) {
			return t.mail.acknowledge(key, []format.Owner{o})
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
		o := format.OwnerOf(recipient)
		sequence, ok := m.store.names.Sequence(o, after)
		if !ok && after != "" {
			yield(storage.Message{}, fmt.Errorf("listing messages: %w", storage.ErrInvalidID))
			return
		}
		key, last := format.SequenceKey(sequence), uint64(0)
		list(ctx, m.store, yield, func(tx *layered.Tx) (msg storage.Message, ok bool, err error) {
			l := m.store.mailLog(tx, m.store.file.Age.Age())
			if last == 0 {
				last = l.records.Sequence()
			}
			var r format.Record
			if key, r, ok, err = l.nextUnexpired(l.of(o), key, last); !ok {
				return msg, false, err
			}
			msg = m.message(o, key, r)
			msg.Position, msg.Left, msg.Shortened = format.SequenceOf(key), l.timeLeft(key, r), r.Shortened
			return msg, true, nil
		})
	}
}

func (m *Mailbox) message(o format.Owner, key []byte, r format.Record) storage.Message {
	msg := storage.Message{
		ID:       m.store.names.ID(o, format.SequenceOf(key)),
		Received: time.UnixMilli(r.ReceivedMillis).UTC(),
		Size:     int64(r.Size),
	}
	switch {
	case r.BodyInBucket:
		msg.Body = largeBody{m.store, key, r, msg.ID}
	case format.CheckBody(r, r.Body) != nil:
		m.store.damaged("message "+msg.ID, format.ErrBody)
		msg.Body = damagedBody{}
	default:
		msg.Body = bytes.NewReader(bytes.Clone(r.Body))
	}
	return msg
}

// damagedBody is the body of a message that cannot be read any more.
type damagedBody struct{}

func (damagedBody) WriteTo(io.Writer) (int64, error) { return 0, format.ErrBody }

// deposit is a set of envelopes that are added together.
type deposit struct {
	additions []addition
	sequences []uint64 // the sequence number of each addition, once it is added
}

// depositPages estimates how many pages a deposit needs: the pages of its body, and for each
// copy one leaf with its share of branches and of leaves that split. If a commit needs
// more, the writer grows the file and tries again.
func depositPages(body, copies int) int64 {
	return int64(body)/pages.Size + int64(body)/format.PieceBytes + 8 + int64(copies)*5/4
}

// maxBodyBytes is the largest body, with its note, that the file format allows for.
const maxBodyBytes = 1 << 30

func (s *Store) newDeposit(envelopes []storage.Envelope) (*deposit, error) {
	d := &deposit{make([]addition, len(envelopes)), make([]uint64, len(envelopes))}
	for i, e := range envelopes {
		if len(e.Recipients) == 0 {
			return nil, errors.New("an envelope without recipients")
		}
		if size := int64(len(e.Body)) + int64(noteRoom(e.Note)); size > maxBodyBytes {
			return nil, fmt.Errorf("an envelope of %d bytes: %w", size, storage.ErrFull)
		}
		a := addition{ttl: e.TTL, from: s.shareOf(e.Source), body: e.Body, checksum: format.Checksum(e.Body), note: e.Note, noteRoomBytes: noteRoom(e.Note)}
		a.owners, a.persons = distinctOwners(e.Recipients)
		a.extras, a.shortened, a.spareBytes = extrasOf(e.Extras), e.Shortened, e.SpareBytes
		for _, name := range e.Listed {
			a.listed = append(a.listed, format.OwnerOf(name))
		}
		d.additions[i] = a
	}
	return d, nil
}

// distinctOwners returns the owners with these names, and the persons that they belong to.
func distinctOwners(recipients []string) (owners, persons []format.Owner) {
	owners, persons = make([]format.Owner, 0, len(recipients)), make([]format.Owner, 0, len(recipients))
	seen := make(map[format.Owner]bool, len(recipients))
	for _, r := range recipients {
		if o := format.OwnerOf(r); !seen[o] {
			seen[o] = true
			owners, persons = append(owners, o), append(persons, personOf(r, o))
		}
	}
	return owners, persons
}

// task returns a task that does work, and has the size of the deposit.
func (d *deposit) task(work func(*txn) error) *task {
	t := &task{work: work}
	for _, a := range d.additions {
		t.bytes += len(a.body) + len(a.note)
		t.pages += depositPages(len(a.body), len(a.owners)) + notePages(a.note)
	}
	return t
}

// ids returns the ids of each addition.
func (d *deposit) ids(names ids.Namer) [][]string {
	all := make([][]string, len(d.additions))
	for i, a := range d.additions {
		for _, o := range a.owners {
			all[i] = append(all[i], names.ID(o, d.sequences[i]))
		}
	}
	return all
}

// deposit adds all envelopes of d. If one of them would exceed a cap, it adds none.
func (t *txn) deposit(d *deposit) (err error) {
	for i, a := range d.additions {
		a.received = t.now
		if d.sequences[i], err = t.mail.append(a); err == nil {
			continue
		}
		for _, sequence := range d.sequences[:i] {
			if _, err := t.mail.acknowledge(format.SequenceKey(sequence), nil); err != nil {
				return err
			}
		}
		t.mail.dropExpiredCopies(d.sequences[:i])
		return err
	}
	return nil
}
