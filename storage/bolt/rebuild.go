package bolt

import (
	"context"
	"errors"

	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/salvage"
)

// rebuild makes a store at path from what a salvager finds, and checks it.
func rebuild(ctx context.Context, from *salvage.Salvager, path string, o Options) (done Salvaged, err error) {
	err = file.Build(path, from.CopyHead, func(temporary string) error {
		o.tuning.RedoBytes = file.NoRedo
		s, err := openVerified(temporary, o)
		if err != nil {
			return err
		}
		done, err = s.fill(ctx, from)
		return errors.Join(err, s.Close())
	})
	return done, err
}

// fill copies what a salvager finds into an empty store.
func (s *Store) fill(ctx context.Context, from *salvage.Salvager) (done Salvaged, err error) {
	if err := from.CopyTo(&rebuilder{ctx: ctx, store: s}); err != nil {
		return done, err
	}
	if err := s.skipIDs(ctx); err != nil {
		return done, err
	}
	found, err := s.verifyWhole(ctx)
	if err != nil {
		return done, err
	}
	done.Checked = &found
	if done.Deliveries, err = s.Hooks().Totals(ctx); err == nil {
		done.Held, err = s.Totals(ctx)
	}
	return done, err
}

// rebuilder is a salvage.Target. It collects additions until they fill a batch.
type rebuilder struct {
	ctx   context.Context
	store *Store

	pending []func(*txn) error
	bytes   int // the size of the pending additions
	pages   int64
}

func (b *rebuilder) AddRecord(to format.Layout, r salvage.Found) error {
	return b.add(len(r.Body)+len(r.Note), func(t *txn) error {
		if to.Indexed() {
			return t.mail.restore(r)
		}
		return t.hooks.restore(r)
	})
}

func (b *rebuilder) AddEntry(to format.Path, key, value []byte) error {
	return b.add(len(value), func(t *txn) error {
		if err := to.Create(t.tx); err != nil {
			return err
		}
		return to.Find(t.tx).Put(key, value)
	})
}

func (b *rebuilder) add(bytes int, work func(*txn) error) error {
	b.pending = append(b.pending, work)
	b.bytes += bytes
	b.pages += depositPages(bytes, 1)
	if b.bytes < file.BatchBytes && b.pages < file.BatchPages {
		return nil
	}
	return b.Flush()
}

func (b *rebuilder) Flush() error {
	pending := b.pending
	t := &task{bytes: b.bytes, pages: b.pages + 1, work: func(t *txn) error {
		for _, work := range pending {
			if err := work(t); err != nil {
				return withRollback(err)
			}
		}
		return nil
	}}
	b.pending, b.bytes, b.pages = nil, 0, 0
	return b.store.do(b.ctx, t)
}

func (b *rebuilder) Has(bucket, key []byte) (has bool) {
	_ = b.store.file.View(func(tx *layered.Tx) error { // after an error, the next commit or the check fails too
		has = tx.Bucket(bucket).Get(key) != nil
		return nil
	})
	return has
}

func (b *rebuilder) MessageID(o format.Owner, sequence uint64) string {
	return b.store.names.ID(o, sequence)
}

// restore adds a record of another file, with the copies that are left there. It ignores one that it has.
func (l *recordLog) restore(found salvage.Found) error {
	key, r, copies := found.Key, found.Record, found.Copies
	if l.records.Get(key) != nil {
		return nil
	}
	if found.NewLifetime {
		r.ExpiresMillis, r.Indexed = (l.age + l.ttl).Milliseconds(), true
	}
	a := addition{body: found.Body, note: found.Note}
	for _, c := range copies {
		a.owners = append(a.owners, c.Owner)
	}
	r.Copies, r.Shared, r.Owner = uint32(len(copies)), len(copies) > 1, copies[0].Owner
	r.Indexed = r.Indexed || r.ExpiresMillis < l.NewestMillis || format.SequenceOf(key) <= l.records.Sequence()
	if !r.Indexed {
		l.NewestMillis = r.ExpiresMillis
	} else if err := l.records.Put(format.ExpiryKey(r.ExpiresMillis, key), nil); err != nil {
		return err
	}
	if err := l.put(key, r, a); err != nil {
		return err
	}
	for _, c := range copies {
		if err := l.addCopy(key, c.Owner, format.Entry{Size: uint32(r.CountedBytes()), Share: c.Share}); err != nil {
			return err
		}
	}
	return nil
}
