package bolt

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// keyRange is the sorted keys of a log's records: all of them, or the keys of one owner.
type keyRange struct {
	tree   tree
	prefix []byte // the bytes in tree before each record's key

	skip func(value []byte) bool // reports whether a record is left out; nil leaves out none
}

func (l *recordLog) all() keyRange { return keyRange{tree: l.records} }

// of returns the keys of the owner's records, or of all records in a log without an
// index.
func (l *recordLog) of(o format.Owner) keyRange {
	if !l.layout.Indexed() {
		return l.all()
	}
	return keyRange{tree: l.owners, prefix: o[:]}
}

// next returns the first record of in that comes after the key after; ok is false at
// the end. The returned key is valid until the transaction ends. If a page is damaged, next
// goes on behind it.
func (l *recordLog) next(in keyRange, after []byte) (key []byte, r format.Record, ok bool, err error) {
	for from := format.Join(in.prefix, after); from != nil; from = l.store.file.KeyBehind(in.tree, from) {
		key, r, ok, err = l.nextReadable(in, from, after)
		if key != nil || !errors.Is(err, guard.ErrPage) {
			return key, r, ok, err
		}
		l.store.damaged(fmt.Sprintf("a page of %s, behind %x", l.layout.Records, from), err)
	}
	return nil, format.Record{}, false, nil
}

// maxKeyBytes is more than any key of a log has without its owner.
const maxKeyBytes = 64

// nextReadable is next from a key on. It returns guard.ErrPage without a key if a page of in is damaged.
func (l *recordLog) nextReadable(in keyRange, from, after []byte) (key []byte, r format.Record, ok bool, err error) {
	defer func() {
		if p := recover(); p != nil {
			key = nil
			guard.Explain(p, &err)
		}
	}()
	c := in.tree.Cursor()
	for k, v := c.Seek(from); bytes.HasPrefix(k, in.prefix); k, v = c.Next() {
		key = k[len(in.prefix):]
		switch {
		case len(key) == 0 || key[0] >= format.ExpiryMark:
			return nil, r, false, nil
		case len(key) > maxKeyBytes:
			return nil, r, false, guard.ErrPage
		case v == nil || bytes.Compare(key, after) <= 0: // a large body, the start, or a page in a wrong place
			continue
		case in.skip != nil && in.skip(v):
			continue
		}
		if !bytes.Equal(in.tree.Name(), l.records.Name()) { // v is an entry of the index
			r, ok, err = l.readRecord(key)
			if in.prefix != nil {
				e, _ := format.DecodeEntry(v) // the message is still delivered
				r.Shortened = e.Shortened()
			}
			return key, r, ok, err
		}
		r, err = format.DecodeRecord(v, l.OldTTLMillis)
		return key, r, err == nil, err
	}
	return nil, r, false, nil
}

// readRecord returns the record of an entry. It returns an error if the record or its page is damaged.
func (l *recordLog) readRecord(key []byte) (r format.Record, ok bool, err error) {
	defer guard.Recover(&err)
	r, err = format.DecodeRecord(l.records.Get(key), l.OldTTLMillis)
	return r, err == nil, err
}

// nextUnexpired is next for readers: it skips expired records, ends after the
// sequence number last, and returns a key that stays valid. Instead of a record that cannot
// be decoded it returns one that is damaged.
func (l *recordLog) nextUnexpired(in keyRange, after []byte, last uint64) (key []byte, r format.Record, ok bool, err error) {
	for key = after; ; {
		key, r, ok, err = l.next(in, key)
		switch {
		case key == nil || format.SequenceOf(key) > last:
			return nil, format.Record{}, false, err
		case errors.Is(err, storage.ErrDamaged):
			return bytes.Clone(key), format.Record{Damaged: true}, true, nil
		case !l.expired(key, r):
			return bytes.Clone(key), r, ok, err
		}
	}
}

// list yields what next returns until ok is false. Each call of next has a
// transaction of its own, which ends before the caller gets the value.
func list[T any](ctx context.Context, s *Store, yield func(T, error) bool, next func(*layered.Tx) (v T, ok bool, err error)) {
	for {
		var v T
		var ok bool
		err := ctx.Err()
		if err == nil {
			err = s.file.View(func(tx *layered.Tx) (err error) {
				v, ok, err = next(tx)
				return err
			})
		}
		if err != nil {
			yield(v, fmt.Errorf("listing: %w", err))
			return
		}
		if !ok || !yield(v, nil) {
			return
		}
	}
}
