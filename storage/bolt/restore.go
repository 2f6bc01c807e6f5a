package bolt

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/internal/age"
)

// Restoration is a backup that was checked and can take the place of a store.
type Restoration struct {
	Taken  time.Time       // when the backup was made; zero if the clock was not synchronised then
	Held   storage.Totals  // mail in the backup
	Counts []storage.Tally // what Checked.Counts would be for the backup

	// Known reports whether there is a store to compare the backup with: the one that it was made of.
	Known bool
	// Returning is the mail that comes back, because it was removed after the backup.
	Returning []Returning
	// Newer is how many messages only the present store has.
	Newer int
	// Unusable is why the present store cannot be opened, or nil. Replace keeps that file like any other.
	Unusable error

	path string // the store's path
	copy *file.Replacement
}

// PrepareRestore checks a backup for the store at path. It reads everything in it, and changes neither
// the backup nor the store. Until Close, Open returns ErrInUse for the store. PrepareRestore returns
// ErrInUse if another process has the store or the backup open.
func PrepareRestore(ctx context.Context, backup, path string, o Options) (*Restoration, error) {
	copied, err := file.PrepareReplacement(ctx, backup, path)
	if err != nil {
		return nil, err
	}
	r := &Restoration{path: path, copy: copied}
	if err := r.check(ctx, o); err != nil {
		err = fmt.Errorf("checking the backup: %w", file.Judge(ctx, copied.Path(), boltfile.Copy, err))
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// Replace puts the backup in the place of the store. The store is not lost: Replace returns its new
// path, or "" if there was none. A crash leaves one or the other at the store's path.
func (r *Restoration) Replace() (kept string, err error) { return r.copy.Replace() }

// Close removes what PrepareRestore has made, and allows the store to be opened again. Later calls do nothing.
func (r *Restoration) Close() error { return r.copy.Close() }

// check reads everything in the copy, and makes it ready to replace the store.
func (r *Restoration) check(ctx context.Context, o Options) (err error) {
	if err := file.Verify(ctx, r.copy.Path(), cmp.Or(o.Log, slog.New(slog.DiscardHandler))); err != nil {
		return err
	}
	if r.Taken, err = savedAt(r.copy.Path()); err != nil {
		return err
	}
	o.tuning.RedoBytes = file.NoRedo
	s, err := openVerified(r.copy.Path(), o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	found, err := s.verifyWhole(ctx)
	if err != nil {
		return err
	}
	r.Counts = found.Counts
	if r.Held, err = s.Totals(ctx); err != nil {
		return err
	}
	if err := r.compare(ctx, s); err != nil {
		return err
	}
	return s.skipIDs(ctx)
}

// savedAt returns the time of the last commit, or zero if the clock was not synchronised.
func savedAt(path string) (saved time.Time, err error) {
	err = file.ViewClosed(path, file.LockTimeout, func(tx *layered.Tx) error {
		saved = age.WallTime(tx.Bucket(format.HeadBucket).Get(format.ClockKey))
		return nil
	})
	return saved, err
}

// skipIDs makes sure that new messages get no id that was used after the backup. Wallets remember the
// ids that they have seen, and would ignore a new message.
func (s *Store) skipIDs(ctx context.Context) error {
	return s.do(ctx, &task{work: func(t *txn) error { return format.JumpAhead(t.tx) }})
}

// Returning is a message that was removed after a backup.
type Returning struct {
	ID       string
	Received time.Time
	Bytes    int64
}

// compare finds out how the present store differs from the backup. A store that cannot be used is no reason to
// refuse a restore, so it counts as unknown.
func (r *Restoration) compare(ctx context.Context, backup *Store) error {
	if !r.copy.Replaces() {
		return nil
	}
	if err := file.Verify(ctx, r.path, backup.opts.Log); err != nil {
		r.Unusable = file.Judge(ctx, r.path, boltfile.Store, err)
		return context.Cause(ctx)
	}
	return backup.file.View(func(old *layered.Tx) error {
		err := file.ViewClosed(r.path, file.LockTimeout, func(now *layered.Tx) error { return r.compareMail(backup, old, now) })
		if errors.Is(err, storage.ErrDamaged) {
			r.Known, r.Returning, r.Newer = false, nil, 0
			r.Unusable = file.Judge(ctx, r.path, boltfile.Store, err)
			return nil
		}
		return err
	})
}

// compareMail sets Known, Returning and Newer, if both are states of the same store.
func (r *Restoration) compareMail(backup *Store, old, now *layered.Tx) error {
	if err := format.CheckHead(now); err != nil { // the secret may be damaged
		return err
	}
	if !bytes.Equal(old.Bucket(format.HeadBucket).Get(format.SecretKey), now.Bucket(format.HeadBucket).Get(format.SecretKey)) {
		return nil // the backup is of another store
	}
	r.Known = true
	mail, present := format.TreeOf(old, format.MailIndexBucket), format.TreeOf(now, format.MailIndexBucket)
	log := backup.mailLog(old, backup.file.Age.Age())
	err := mail.ForEach(func(k, _ []byte) error {
		if _, ok := format.MailLayout.TotalsOwner(k); ok || present.Get(k) != nil {
			return nil
		}
		o, key := format.Owner(k), k[len(format.Owner{}):]
		record, _, err := log.record(key)
		if err == nil && !log.expired(key, record) {
			r.Returning = append(r.Returning, Returning{
				ID:       backup.names.ID(o, format.SequenceOf(key)),
				Received: time.UnixMilli(record.ReceivedMillis),
				Bytes:    int64(record.Size),
			})
		}
		return err
	})
	if err != nil {
		return err
	}
	return present.ForEach(func(k, _ []byte) error {
		if _, ok := format.MailLayout.TotalsOwner(k); !ok && mail.Get(k) == nil {
			r.Newer++
		}
		return nil
	})
}
