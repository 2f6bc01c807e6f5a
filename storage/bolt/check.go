package bolt

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/internal/ids"
)

// The names of two kinds of record in Checked.Counts.
const (
	MessagesName   = format.MessagesName
	DeliveriesName = format.DeliveriesName
)

// Checked is what a check has found.
type Checked struct {
	Held    storage.Totals  // mail that was read
	Counts  []storage.Tally // one for each kind of record, even if the store has none; messages are first
	Damaged []string        // a line for each damage
}

// CheckAll reads and counts everything in the store: each record, each body, and whether the index and the totals
// agree with the mail. It works while the store is in use, in short transactions. It calls progress with the number
// of bytes of mail that it has read.
func (s *Store) CheckAll(ctx context.Context, progress func(read int64)) (Checked, error) {
	c := &checker{store: s, ctx: ctx, progress: progress, records: map[string]int64{}}
	s.file.Damages.BeginCheck()
	_ = s.file.CheckRedo(ctx) // a store that cannot write is checked with its overlay
	if err := c.all(); err != nil {
		return Checked{Held: c.read}, fmt.Errorf("checking the store: %w", err)
	}
	return Checked{c.read, format.Tallies(c.records), s.file.Damages.EndCheck()}, nil
}

// Verify is like CheckAll, for a store that nobody else uses. It also compares all records at one moment, as Recount
// does. PrepareRestore refuses a file if Verify finds damage in it.
func (s *Store) Verify(ctx context.Context, progress func(read int64)) (Checked, error) {
	found, err := s.CheckAll(ctx, progress)
	if err != nil || len(found.Damaged) > 0 {
		return found, err
	}
	if _, err = s.Recount(ctx); errors.Is(err, storage.ErrDamaged) {
		found.Damaged, err = []string{err.Error()}, nil
	}
	return found, err
}

// CheckFile is like Verify, for a store that no process has open. It changes nothing, and needs no space on the disk. It
// returns the error of Open for a file that Open would refuse.
func CheckFile(ctx context.Context, path string, o Options) (found Checked, err error) {
	s := newStore(o)
	err = file.Read(ctx, path, s.opts.ofFile(), func(f *file.File) error {
		if _, err = s.load(f); err == nil {
			found, err = s.Verify(ctx, func(int64) {})
		}
		return err
	})
	return found, err
}

// verifyWhole is like Verify, and returns damage as an error.
func (s *Store) verifyWhole(ctx context.Context) (Checked, error) {
	found, err := s.Verify(ctx, func(int64) {})
	if err == nil && len(found.Damaged) > 0 {
		err = fmt.Errorf("%s: %w", strings.TrimSuffix(found.Damaged[0], ": "+storage.ErrDamaged.Error()), storage.ErrDamaged)
	}
	return found, err
}

type checker struct {
	store    *Store
	ctx      context.Context
	progress func(int64)
	read     storage.Totals
	records  map[string]int64 // the number of records, by the name of their kind
}

func (c *checker) all() error {
	for _, k := range format.Kinds() {
		if err := c.checkOf(k)(k); err != nil {
			return err
		}
	}
	return c.others()
}

// checkOf returns the function that checks all records of a kind, or nil if the kind lacks one.
func (c *checker) checkOf(k format.Kind) func(format.Kind) error {
	if k.Check != nil {
		return c.entries
	}
	return map[string]func(format.Kind) error{
		string(format.HeadBucket):      c.head,
		string(format.LogBucket):       c.mail,
		string(format.MailIndexBucket): c.index,
		string(format.HookLogBucket):   c.deliveries,
		string(format.ChallengeBucket): c.challenges,
	}[string(k.Path.Last())]
}

// head records a damaged head as a finding, and returns only other errors.
func (c *checker) head(k format.Kind) error {
	err := c.store.file.View(format.CheckUsable)
	if errors.Is(err, storage.ErrDamaged) {
		c.store.damaged("the "+k.Name, err)
		return nil
	}
	return err
}

// each calls check for each record of a log, in transactions of their own. What check returns is called after that.
func (c *checker) each(log func(*layered.Tx) recordLog, check func(l *recordLog, key []byte, r format.Record) (after func() error)) error {
	for key := []byte{0}; key != nil; {
		if err := c.ctx.Err(); err != nil {
			return context.Cause(c.ctx)
		}
		var after func() error
		last := key
		key = nil // it stays nil if a page that leads to all records is damaged
		err := c.store.file.View(func(tx *layered.Tx) error {
			l := log(tx)
			next, r, ok, err := l.next(l.all(), last)
			key = bytes.Clone(next)
			if ok {
				after, err = check(&l, key, r), r.CheckHead(key)
			}
			if key != nil && errors.Is(err, storage.ErrDamaged) {
				l.damaged(key, err)
				err = nil
			}
			return err
		})
		if key == nil && errors.Is(err, storage.ErrDamaged) {
			c.store.damaged(fmt.Sprintf("what is behind %x", last), err)
		}
		if err == nil && after != nil {
			err = after()
		}
		if err != nil && !errors.Is(err, storage.ErrGone) && !errors.Is(err, storage.ErrDamaged) {
			return err
		}
	}
	return nil
}

// mail checks the envelopes.
func (c *checker) mail(k format.Kind) error {
	log := func(tx *layered.Tx) recordLog { return c.store.mailLog(tx, 0) }
	return c.each(log, func(l *recordLog, key []byte, r format.Record) func() error {
		owners, err := l.ownersWithCopy(key, r)
		o := noteOwner
		if len(owners) > 0 {
			o = owners[0]
		}
		msg := c.store.Mailbox().message(o, key, r)
		if err == nil && len(owners) != int(r.Copies) {
			err = fmt.Errorf("%d copies, and the record says %d: %w", len(owners), r.Copies, storage.ErrDamaged)
		}
		if err != nil {
			c.store.damaged("the copies of message "+msg.ID, err)
		}
		return func() error {
			c.records[k.Name] += int64(len(owners))
			c.count(msg.Size, len(owners))
			_, err := msg.Body.WriteTo(io.Discard) // it reports damage itself
			return err
		}
	})
}

func (c *checker) count(bytes int64, copies int) {
	c.read = format.Plus(c.read, bytes*int64(copies), int64(copies))
	c.progress(c.read.Bytes)
}

// ownersWithCopy is copyOwners, and returns an error if a page is damaged.
func (l *recordLog) ownersWithCopy(key []byte, r format.Record) (owners []format.Owner, err error) {
	defer guard.Recover(&err)
	return l.copyOwners(key, r)
}

// deliveries checks the webhook deliveries.
func (c *checker) deliveries(k format.Kind) error {
	log := func(tx *layered.Tx) recordLog { return c.store.hookLog(tx, 0) }
	return c.each(log, func(l *recordLog, key []byte, r format.Record) func() error {
		id := ids.Delivery(key).String()
		c.records[k.Name]++
		return func() error {
			_, err := c.store.Hooks().Sealed(c.ctx, id)
			return err
		}
	})
}

// index checks each mailbox: that its entries have records, and that its totals are right.
func (c *checker) index(mailboxes format.Kind) error {
	sum, whole := storage.Totals{}, true
	for from := []byte{}; from != nil; {
		if err := c.ctx.Err(); err != nil {
			return context.Cause(c.ctx)
		}
		var next []byte
		err := c.store.file.View(func(tx *layered.Tx) (err error) {
			l := c.store.mailLog(tx, 0)
			if next, err = l.checkMailbox(from); errors.Is(err, guard.ErrPage) {
				next = c.store.file.KeyBehind(l.owners, from)
			}
			return err
		})
		if errors.Is(err, storage.ErrDamaged) {
			c.store.damaged(fmt.Sprintf("the index of the mail, behind %x", from), err)
			whole, err = false, nil
		}
		if err != nil {
			return err
		}
		from = next
	}
	if !whole {
		return nil
	}
	return c.store.file.View(func(tx *layered.Tx) error {
		l := c.store.mailLog(tx, 0)
		err := l.loadState(tx)
		k := l.owners.Cursor()
		for key, _ := k.Seek([]byte{}); key != nil && err == nil; key, _ = k.Next() {
			o := format.Owner(key)
			_, v := k.Seek(l.layout.OwnerTotalsKey(o)) // checkMailbox has found that they are there
			var t storage.Totals
			t, err = format.DecodeTotals(v)
			sum = format.Plus(sum, t.Bytes, t.Messages)
			c.records[mailboxes.Name]++
		}
		if err == nil && sum != l.Totals {
			err = fmt.Errorf("the mailboxes have %+v, and the totals say %+v: %w", sum, l.Totals, storage.ErrDamaged)
		}
		if errors.Is(err, storage.ErrDamaged) {
			c.store.damaged("the totals of the mail", err)
			err = nil
		}
		return err
	})
}

// checkMailbox checks the first mailbox from a key on, and returns the key from which to go on, or nil at the end.
func (l *recordLog) checkMailbox(from []byte) (next []byte, err error) {
	defer guard.Recover(&err)
	c := l.owners.Cursor()
	var sum storage.Totals
	k, v := c.Seek(from)
	for ; k != nil; k, v = c.Next() {
		o, isTotals := l.layout.TotalsOwner(k)
		if isTotals {
			t, errTotals := format.DecodeTotals(v)
			next, _ = c.Next()
			if errTotals == nil && t != sum {
				errTotals = fmt.Errorf("mailbox %x has %+v, and its totals say %+v: %w", o[:4], sum, t, storage.ErrDamaged)
			}
			return bytes.Clone(next), errors.Join(err, errTotals)
		}
		e, errEntry := format.DecodeEntry(v)
		if errEntry == nil && l.records.Get(k[len(o):]) == nil {
			errEntry = fmt.Errorf("message %s is missing: %w", l.store.names.ID(o, format.SequenceOf(k[len(o):])), storage.ErrDamaged)
		}
		err = cmp.Or(err, errEntry) // one is enough to find the mailbox
		sum = format.Plus(sum, int64(e.Size), 1)
	}
	if sum.Messages > 0 {
		err = errors.Join(err, fmt.Errorf("a mailbox without totals: %w", storage.ErrDamaged))
	}
	return nil, err
}

// others checks that each note has its envelope, and the totals of the deliveries.
func (c *checker) others() error {
	for name, check := range map[string]func(*layered.Tx) error{
		"the notes of delivery policies": func(tx *layered.Tx) error {
			l := c.store.mailLog(tx, 0)
			return l.recountNotes()
		},
		"the totals of the webhook deliveries": func(tx *layered.Tx) error {
			l := c.store.hookLog(tx, 0)
			err := l.loadState(tx)
			if err != nil {
				return err
			}
			return l.checkHookTotals()
		},
	} {
		err := c.store.file.View(check)
		if errors.Is(err, storage.ErrDamaged) {
			c.store.damaged(name, err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (l *recordLog) checkHookTotals() error {
	var sum storage.Totals
	c := l.owners.Cursor()
	for k, v := c.Seek([]byte{format.TotalsMark}); k != nil; k, v = c.Next() {
		t, err := format.DecodeTotals(v)
		if err != nil {
			return err
		}
		sum = format.Plus(sum, t.Bytes, t.Messages)
	}
	var ofComputers storage.Totals
	for _, t := range l.computers.Held {
		ofComputers = format.Plus(ofComputers, t.Bytes, t.Messages)
	}
	if ofComputers != l.Totals {
		return errComputers
	}
	if sum != l.Totals {
		return fmt.Errorf("the hooks have %+v, and the totals say %+v: %w", sum, l.Totals, storage.ErrDamaged)
	}
	return nil
}

// entriesPerView is how many entries a check reads in one transaction. A value may have 256 KiB.
const entriesPerView = 64

// entries checks and counts the entries of a kind. If a page is damaged, it goes on behind it.
func (c *checker) entries(k format.Kind) error {
	k = k.WithPolicyCheck(c.store.opts.CheckPolicy)
	for from := []byte{}; from != nil; {
		if err := c.ctx.Err(); err != nil {
			return context.Cause(c.ctx)
		}
		var next []byte
		err := c.store.file.View(func(tx *layered.Tx) error {
			if t, ok := k.Open(tx); ok {
				next = c.someEntries(k, t, from)
			}
			return nil
		})
		if errors.Is(err, storage.ErrDamaged) {
			c.store.damaged("the "+k.Name, err)
		} else if err != nil {
			return err
		}
		from = next
		c.progress(c.read.Bytes)
	}
	return nil
}

// someEntries checks entries from a key on, and returns the key from which to go on, or nil at the end.
func (c *checker) someEntries(k format.Kind, t tree, from []byte) (next []byte) {
	err := guard.Do(func() error {
		cursor := t.Cursor()
		key, value := cursor.Seek(from)
		for n := 0; key != nil && n < entriesPerView; n++ {
			from = key
			c.records[k.TallyName(key)]++
			if err := k.CheckEntry(t, key, value); err != nil {
				c.store.damaged(k.EntryName(key), err)
			}
			key, value = cursor.Next()
		}
		next = bytes.Clone(key)
		return nil
	})
	if err != nil {
		c.store.damaged(k.EntryName(from), err)
		return c.store.file.KeyBehind(t, from)
	}
	return next
}
