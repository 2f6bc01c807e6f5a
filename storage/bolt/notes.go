package bolt

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"sync"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// A note is in a bucket of its own, with the key of its envelope. Only mail with notes therefore
// writes to that bucket, and Notes reads only the noted envelopes. A value never changes its length, so
// replacing a note needs no space.

// noteRoom returns how many bytes are reserved for a new note.
func noteRoom(note []byte) int {
	if note == nil {
		return 0
	}
	return len(note) + storage.NoteGrowth
}

// notePages estimates how many pages a new note needs. A page with notes also has a part of its
// neighbours.
func notePages(note []byte) int64 { return int64(noteRoom(note)) * 4 / pages.Size }

// putNote stores or replaces the note of a record, or removes it if it is nil.
func (l *recordLog) putNote(key []byte, r format.Record, note []byte) error {
	existed := format.NotesOf(l.records.Tx()).Get(key) != nil
	err := l.writeNote(key, r, note)
	if err == nil && existed {
		l.store.noteChanges.add(l.records.Tx(), noteChange{format.SequenceOf(key), note == nil})
	}
	return err
}

func (l *recordLog) writeNote(key []byte, r format.Record, note []byte) error {
	notes := format.NotesOf(l.records.Tx())
	if note == nil {
		return notes.Delete(key)
	}
	if len(note) > int(r.NoteRoomBytes) {
		return fmt.Errorf("a note of %d bytes, and %d are reserved for it", len(note), r.NoteRoomBytes)
	}
	return notes.Put(key, format.EncodeNote(key, note, r))
}

// note returns a copy of a record's note; ok is false if it has none or if the note is damaged.
func (l *recordLog) note(key []byte, r format.Record) (note []byte, ok bool) {
	b := format.NotesOf(l.records.Tx()).Get(key)
	if note, ok = format.DecodeNote(key, b, r); b != nil && !ok {
		l.store.damaged(format.KindOf(format.NoteBucket).EntryName(key), format.ErrSum)
	}
	return note, ok
}

// recountNotes returns an error if a note has no record that says so.
func (l *recordLog) recountNotes() error {
	return format.NotesOf(l.records.Tx()).ForEach(func(k, _ []byte) error {
		r, _, err := l.record(k)
		if _, ok := l.note(k, r); !ok {
			err = errors.Join(err, fmt.Errorf("a damaged note: %w", storage.ErrDamaged))
		}
		return err
	})
}

// noteOwner takes the place of the recipient in the id of a note.
var noteOwner format.Owner

// Notes yields the envelopes with a note that have not expired, in the order of arrival. If after is
// the id of a note, which may be removed already, it yields those that arrived after that envelope;
// for any other text but "" it yields storage.ErrInvalidID. It does not yield envelopes that arrive
// after it has begun. No transaction is open while the caller has an envelope. Notes leaves out
// damaged notes and ends after an error.
func (m *Mailbox) Notes(ctx context.Context, after string) iter.Seq2[storage.NotedEnvelope, error] {
	return func(yield func(storage.NotedEnvelope, error) bool) {
		sequence, ok := m.store.names.Sequence(noteOwner, after)
		if !ok && after != "" {
			yield(storage.NotedEnvelope{}, fmt.Errorf("listing notes: %w", storage.ErrInvalidID))
			return
		}
		key, last := format.SequenceKey(sequence), uint64(0)
		list(ctx, m.store, yield, func(tx *layered.Tx) (e storage.NotedEnvelope, ok bool, err error) {
			l := m.store.mailLog(tx, m.store.file.Age.Age())
			if last == 0 {
				last = l.records.Sequence()
			}
			for {
				var r format.Record
				if key, r, ok, err = l.nextUnexpired(keyRange{tree: format.NotesOf(tx)}, key, last); !ok {
					return e, false, err
				}
				if e, ok = m.noted(&l, key, r); ok {
					return e, true, nil
				}
			}
		})
	}
}

// Noted returns the envelope with this note. It returns storage.ErrGone if the note or the last
// copy of the envelope was removed, if it has expired, or if it never existed.
func (m *Mailbox) Noted(_ context.Context, id string) (e storage.NotedEnvelope, err error) {
	sequence, ok := m.store.names.Sequence(noteOwner, id)
	if ok {
		err = m.store.file.View(func(tx *layered.Tx) error {
			l, key := m.store.mailLog(tx, m.store.file.Age.Age()), format.SequenceKey(sequence)
			r, found, err := l.record(key)
			if ok = found && !l.expired(key, r); ok {
				e, ok = m.noted(&l, key, r)
			}
			return err
		})
	}
	if !ok && err == nil {
		err = storage.ErrGone
	}
	if err != nil {
		return storage.NotedEnvelope{}, fmt.Errorf("reading a noted envelope: %w", err)
	}
	return e, nil
}

func (m *Mailbox) noted(l *recordLog, key []byte, r format.Record) (e storage.NotedEnvelope, ok bool) {
	note, ok := l.note(key, r)
	if !ok {
		return e, false
	}
	msg := m.message(noteOwner, key, r)
	return storage.NotedEnvelope{ID: msg.ID, Note: note, Received: msg.Received, Left: l.timeLeft(key, r), Size: msg.Size, Body: msg.Body}, true
}

// Settle changes the noted envelope, and returns the ids of the mail in s.Add as AddAll does. Once it
// returns nil, the change is on the disk. After an error it has changed nothing. It returns
// storage.ErrGone as Noted does, storage.ErrChanged if the note is not s.From any more, and the errors of
// AddAll. Without s.Add and s.Extras, it works even when the caps or the disk are full.
func (m *Mailbox) Settle(ctx context.Context, id string, s storage.Settlement) (ids [][]string, err error) {
	all, err := m.store.newDeposit(s.Add)
	if err != nil {
		return nil, fmt.Errorf("settling an envelope: %w", err)
	}
	sequence, ok := m.store.names.Sequence(noteOwner, id)
	if !ok {
		return nil, fmt.Errorf("settling an envelope: %w", storage.ErrGone)
	}
	remove, _ := distinctOwners(s.Remove)
	err = m.store.add(ctx, all.task(func(t *txn) error {
		return t.settle(format.SequenceKey(sequence), s, remove, all)
	}))
	if err != nil {
		return nil, fmt.Errorf("settling an envelope: %w", err)
	}
	return all.ids(m.store.names), nil
}

// settle makes the change s: it replaces the note, removes the copies of some owners, makes others extra ones, and adds d.
func (t *txn) settle(key []byte, s storage.Settlement, remove []format.Owner, d *deposit) error {
	l := &t.mail
	r, ok, err := l.record(key)
	if err != nil {
		return err
	}
	note, noted := l.note(key, r)
	switch {
	case !ok || !noted || l.expired(key, r):
		return storage.ErrGone
	case s.From != nil && !bytes.Equal(s.From, note):
		return storage.ErrChanged
	}
	like, err := l.anyEntry(key, r)
	if err != nil {
		return err
	}
	for i := range d.additions {
		a := &d.additions[i]
		a.from, a.shortened = like.Share.Source(), a.shortened || like.Shortened()
	}
	removed, err := l.removeCopies(key, r, remove)
	if err != nil {
		return err
	}
	before, err := l.makeExtra(key, r, extrasOf(s.Extras))
	if err == nil {
		err = t.deposit(d)
	}
	if err != nil {
		return cmp.Or(l.replaceCopies(key, r, before), l.addCopies(key, removed), err)
	}
	if err := l.putNote(key, r, s.Note); err != nil {
		return err
	}
	return l.subtractCopies(key, r, len(removed))
}

// removeCopies removes the copies that owners have of a record, and returns them for addCopies. The caller
// then calls subtractCopies.
func (l *recordLog) removeCopies(key []byte, r format.Record, owners []format.Owner) (removed map[format.Owner]format.Entry, err error) {
	removed = map[format.Owner]format.Entry{}
	for _, o := range owners {
		e, ok, err := l.removeCopy(key, o, r)
		if err != nil {
			return nil, err
		}
		if ok {
			removed[o] = e
		}
	}
	return removed, nil
}

// addCopies undoes removeCopies.
func (l *recordLog) addCopies(key []byte, removed map[format.Owner]format.Entry) error {
	for o, e := range removed {
		if err := l.addCopy(key, o, e); err != nil {
			return err
		}
	}
	return nil
}

// anyEntry returns the entry of one copy of a record. All have the same source, and all or none are shortened.
func (l *recordLog) anyEntry(key []byte, r format.Record) (format.Entry, error) {
	owners, err := l.ownersOf(key, r)
	if err != nil {
		return format.Entry{}, err
	}
	for _, o := range owners {
		if e, ok, err := l.entry(o, key); ok || err != nil {
			return e, err
		}
	}
	return format.Entry{}, fmt.Errorf("a record without copies: %w", storage.ErrDamaged)
}

// maxNoteChanges is how many changes to notes a store remembers.
const maxNoteChanges = 1024

// noteChange is the replacement or the removal of a note.
type noteChange struct {
	sequence uint64
	removed  bool
}

// noteChanges has the last changes to notes that readers can see. It is safe for concurrent use.
type noteChanges struct {
	mu    sync.Mutex   // guards the rest
	count uint64       // all changes since the store was opened
	last  []noteChange // a ring

	pending []noteChange // the changes of the transaction that is being written
	version int64        // the version of that transaction
}

// add adds a change that tx has made.
func (c *noteChanges) add(tx *layered.Tx, change noteChange) {
	c.mu.Lock()
	defer c.mu.Unlock()
	version := tx.Version()
	if c.pending == nil {
		c.version = version
		tx.OnDurable(func() { c.publish(version) })
	}
	c.pending = append(c.pending, change)
}

// publish lists the pending changes if a reader of the transaction with this version sees them. That is a moment before
// OnDurable.
func (c *noteChanges) publish(version int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if version < c.version {
		return
	}
	for _, change := range c.pending {
		if c.last == nil {
			c.last = make([]noteChange, maxNoteChanges)
		}
		c.last[c.count%maxNoteChanges] = change
		c.count++
	}
	c.pending = nil
}

// rollback drops the pending changes.
func (c *noteChanges) rollback() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending = nil
}

// forget makes all earlier versions unknown.
func (c *noteChanges) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.count += maxNoteChanges + 1
}

// since returns the changes after a version, and the version now; ok is false if it does not have them all.
func (c *noteChanges) since(version string) (changes []noteChange, now string, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	from, err := strconv.ParseUint(version, 10, 64)
	ok = err == nil && from <= c.count && c.count-from <= maxNoteChanges && (from == c.count || c.last != nil)
	for i := from; ok && i < c.count; i++ {
		changes = append(changes, c.last[i%maxNoteChanges])
	}
	return changes, strconv.FormatUint(c.count, 10), ok
}

// NoteChanges returns what has happened to the notes since a version that it has returned for this open store. It knows
// the last 1024 changes, and none from before a failed write.
func (m *Mailbox) NoteChanges(_ context.Context, version string) (storage.NoteChanges, error) {
	err := m.store.file.View(func(tx *layered.Tx) error {
		m.store.noteChanges.publish(tx.Version())
		return nil
	})
	if err != nil {
		return storage.NoteChanges{}, fmt.Errorf("reading the changes to notes: %w", err)
	}
	changes, now, ok := m.store.noteChanges.since(version)
	all := storage.NoteChanges{Version: now, Age: m.store.file.Age.Age(), Complete: ok}
	for _, c := range changes {
		id := m.store.names.ID(noteOwner, c.sequence)
		if c.removed {
			all.Removed = append(all.Removed, id)
		} else {
			all.Replaced = append(all.Replaced, id)
		}
	}
	return all, nil
}
