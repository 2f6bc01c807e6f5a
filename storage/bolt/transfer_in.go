package bolt

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"iter"
	"slices"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// The bucket copied says which envelopes were copied from another store, and where they are here. It changes
// in the same commit as the mail. A copy can therefore be interrupted at any moment, and continued.

// Copy keeps envelopes of another store in one commit. It ignores those that were copied before, even if
// their owners have removed them since. They count towards the caps, which Copy does not check if they are large
// enough, and towards no share. The envelopes must have copies, and have Left above zero.
func (t *Transfer) Copy(ctx context.Context, from storage.Origin, envelopes []storage.ReadEnvelope) error {
	all := &task{work: func(t *txn) error {
		for _, e := range envelopes {
			if err := t.copy(from, e); err != nil {
				return withRollback(err)
			}
		}
		return nil
	}}
	for _, e := range envelopes {
		all.bytes += len(e.Content) + len(e.Note)
		all.pages += depositPages(len(e.Content), len(e.Copies)) + notePages(e.Note) + 1
	}
	if err := t.store.do(ctx, all); err != nil {
		return fmt.Errorf("copying mail: %w", err)
	}
	return nil
}

func (t *txn) copy(from storage.Origin, e storage.ReadEnvelope) error {
	all, err := t.tx.Top().CreateBucketIfNotExists(format.CopiedBucket)
	if err != nil {
		return err
	}
	if _, err := all.CreateBucketIfNotExists(from[:]); err != nil {
		return err
	}
	copied, position := copiedFrom(t.tx, from), format.SequenceKey(e.Position)
	if copied.Get(position) != nil {
		return nil
	}
	a := addition{received: e.Received, ttl: e.Left, body: e.Content, checksum: format.Checksum(e.Content), note: e.Note, shortened: e.Shortened}
	if e.Note != nil {
		a.noteRoomBytes = max(e.NoteRoom, len(e.Note))
	}
	for _, c := range e.Copies {
		a.owners = append(a.owners, format.Owner(c.Owner))
	}
	sequence, err := t.mail.append(a)
	if err != nil {
		return err
	}
	copied.Fill(format.AppendFill)
	if err := copied.Put(position, format.WithSum(position, format.SequenceKey(sequence))); err != nil {
		return err
	}
	expires := uint64((t.mail.age + e.Left).Milliseconds())
	if before, err := format.CopiedValue(format.ExpiresKey, all.Get(format.ExpiresKey)); err == nil && binary.BigEndian.Uint64(before) >= expires {
		return nil
	}
	return all.Put(format.ExpiresKey, format.WithSum(format.ExpiresKey, binary.BigEndian.AppendUint64(nil, expires)))
}

// copiedFrom returns a tree without a bucket if nothing is being copied from there.
func copiedFrom(tx *layered.Tx, from storage.Origin) tree {
	if all := format.TreeOf(tx, format.CopiedBucket); all.Exists() {
		return all.Bucket(from[:])
	}
	return tree{}
}

// Copied yields what Copy has kept, in the order of the positions. No transaction is open while the caller has
// an envelope.
func (t *Transfer) Copied(ctx context.Context, from storage.Origin) iter.Seq2[storage.CopiedEnvelope, error] {
	return func(yield func(storage.CopiedEnvelope, error) bool) {
		position := format.SequenceKey(0)
		list(ctx, t.store, yield, func(tx *layered.Tx) (storage.CopiedEnvelope, bool, error) {
			copied := copiedFrom(tx, from)
			if !copied.Exists() {
				return storage.CopiedEnvelope{}, false, nil
			}
			c := copied.Cursor()
			k, key := c.Seek(position)
			if bytes.Equal(k, position) {
				k, key = c.Next()
			}
			if len(k) != len(position) {
				return storage.CopiedEnvelope{}, false, nil
			}
			position = bytes.Clone(k)
			e, err := t.copied(tx, position, bytes.Clone(key))
			return e, err == nil, err
		})
	}
}

func (t *Transfer) copied(tx *layered.Tx, position, mark []byte) (storage.CopiedEnvelope, error) {
	e := storage.CopiedEnvelope{Position: format.SequenceOf(position)}
	key, err := format.CopiedValue(position, mark)
	if err != nil {
		return e, err
	}
	l := t.store.mailLog(tx, t.store.file.Age.Age())
	r, ok, err := l.record(key)
	if !ok || l.expired(key, r) {
		return e, err
	}
	msg := t.store.Mailbox().message(noteOwner, key, r)
	e.Copies, e.Size, e.Checksum, e.Body = int(r.Copies), msg.Size, r.Checksum, msg.Body
	return e, nil
}

// Update removes the copies of envelopes that the other store no longer has, and replaces the notes that have
// changed there. It changes nothing after BeginRemoval, because then the other store loses its mail.
func (t *Transfer) Update(ctx context.Context, from storage.Origin, envelopes []storage.KeptEnvelope) error {
	for some := range slices.Chunk(envelopes, maxAcknowledged) {
		err := t.store.do(ctx, &task{work: func(t *txn) error {
			copied := copiedFrom(t.tx, from)
			if !copied.Exists() || copied.Get(format.RemovingKey) != nil {
				return nil
			}
			for _, e := range some {
				if err := t.mail.update(copied, e); err != nil {
					return err
				}
			}
			return nil
		}})
		if err != nil {
			return fmt.Errorf("updating copied mail: %w", err)
		}
	}
	return nil
}

// update gives the record that was copied from e the note of e, and removes the copies that e lacks.
func (l *recordLog) update(copied tree, e storage.KeptEnvelope) error {
	position := format.SequenceKey(e.Position)
	mark := copied.Get(position)
	if mark == nil {
		return nil
	}
	key, err := format.CopiedValue(position, mark)
	if err != nil {
		return err
	}
	r, ok, err := l.record(key)
	if !ok {
		return err
	}
	if note, noted := l.note(key, r); noted && !bytes.Equal(note, e.Note) {
		if err := l.putNote(key, r, e.Note); err != nil {
			return err
		}
	}
	owners, err := l.copyOwners(key, r)
	if err != nil {
		return err
	}
	gone := slices.DeleteFunc(owners, func(o format.Owner) bool {
		return slices.ContainsFunc(e.Copies, func(c storage.KeptCopy) bool { return format.Owner(c.Owner) == o })
	})
	if len(gone) == 0 {
		return nil
	}
	_, err = l.remove(key, r, gone)
	return err
}

// BeginRemoval must be called before mail that was copied is removed at the other store. Otherwise Update would
// remove it here too.
func (t *Transfer) BeginRemoval(ctx context.Context, from storage.Origin) error {
	return t.change(ctx, from, func(all tree) error { return all.Bucket(from[:]).Put(format.RemovingKey, []byte{1}) })
}

// EndRemoval forgets which envelopes were copied, once the other store has none of them.
func (t *Transfer) EndRemoval(ctx context.Context, from storage.Origin) error {
	return t.change(ctx, from, func(all tree) error { return all.DeleteBucket(from[:]) })
}

// change calls fn if there is a bucket of the origin.
func (t *Transfer) change(ctx context.Context, from storage.Origin, fn func(all tree) error) error {
	return t.store.do(ctx, &task{work: func(t *txn) error {
		if !copiedFrom(t.tx, from).Exists() {
			return nil
		}
		return fn(t.tx.Bucket(format.CopiedBucket))
	}})
}

// forgetCopied deletes the bucket copied when all mail in it has expired. After a failure, the next call tries again.
func (s *Store) forgetCopied(ctx context.Context) {
	var forget bool
	err := s.file.View(func(tx *layered.Tx) error { forget = s.copiedHasExpired(tx); return nil })
	if err == nil && forget {
		err = s.do(ctx, &task{work: func(t *txn) error {
			if !s.copiedHasExpired(t.tx) { // more mail was copied meanwhile
				return nil
			}
			return t.tx.Top().DeleteBucket(format.CopiedBucket)
		}})
	}
	if err != nil && ctx.Err() == nil {
		s.opts.Log.Warn("the list of copied mail could not be removed", "cause", err)
	}
}

func (s *Store) copiedHasExpired(tx *layered.Tx) bool {
	all := format.TreeOf(tx, format.CopiedBucket)
	if !all.Exists() {
		return false
	}
	saved := all.Get(format.ExpiresKey) // a salvage may have lost it
	expires, err := format.CopiedValue(format.ExpiresKey, saved)
	return saved == nil || err == nil && format.Millis(expires) < s.file.Age.Age()
}
