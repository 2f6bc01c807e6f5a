package bolt

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
	"github.com/holdmail/holdmail/storage/internal/age"
	"github.com/holdmail/holdmail/storage/internal/disk"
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

	path     string   // the store's path
	prepared string   // path of the copy that takes its place
	present  *os.File // locked; nil if there is no store
}

// PrepareRestore checks a backup for the store at path. It reads everything in it, and changes neither
// the backup nor the store. Until Close, Open returns ErrInUse for the store. PrepareRestore returns
// ErrInUse if another process has the store or the backup open.
func PrepareRestore(ctx context.Context, backup, path string, o Options) (*Restoration, error) {
	r := &Restoration{path: path}
	if err := r.prepare(ctx, backup, o); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

func (r *Restoration) prepare(ctx context.Context, backup string, o Options) (err error) {
	r.present, err = openClosed(r.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return judge(ctx, r.path, boltfile.Store, err)
	}
	if err := checkDisk(r.path); err != nil {
		return err
	}
	if err := r.copy(backup); err != nil {
		return fmt.Errorf("copying the backup: %w", judge(ctx, backup, boltfile.Copy, err))
	}
	if err := r.check(ctx, o); err != nil {
		return fmt.Errorf("checking the backup: %w", judge(ctx, r.prepared, boltfile.Copy, err))
	}
	return nil
}

// openClosed opens the file of a store that no process has open, and prevents that one opens it.
func openClosed(path string) (*os.File, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	switch err = filelock.Try(f, filelock.Shared); {
	case errors.Is(err, filelock.ErrBusy):
		err = ErrInUse
	case err == nil:
		err = isFileAt(f, path) // a relay may have compacted the store since os.Open
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", path, err), f.Close())
	}
	return f, nil
}

// copy copies the backup into the folder of the store, for the owner of that folder.
func (r *Restoration) copy(backup string) error {
	if err := guard.CheckSize(backup); err != nil { // the copy would take minutes, and be of no use
		return err
	}
	from, err := openToCopy(backup)
	if err != nil {
		return err
	}
	defer from.Close()
	r.prepared, err = copyBeside(r.path, from)
	return err
}

// copyBeside copies a file to a temporary name beside path. The caller renames or removes the copy, also after an error.
func copyBeside(path string, from *os.File) (name string, err error) {
	folder := filepath.Dir(path)
	to, err := createBeside(path)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	if _, err := io.Copy(disk.Unshared(to), from); err != nil {
		return to.Name(), err
	}
	if err := giveToOwner(to, folder); err != nil {
		return to.Name(), err
	}
	return to.Name(), to.Sync()
}

// giveToOwner makes the owner of a folder the owner of a file in it. Only root can do that for others.
func giveToOwner(f *os.File, folder string) error {
	st, err := os.Stat(folder)
	if err != nil {
		return err
	}
	return durable.GiveAway(f, st)
}

// check reads everything in the copy, and makes it ready to replace the store.
func (r *Restoration) check(ctx context.Context, o Options) (err error) {
	if err := inspect(ctx, r.prepared, o.withDefaults().Log); err != nil {
		return err
	}
	if r.Taken, err = savedAt(r.prepared); err != nil {
		return err
	}
	o.redoBytes = noRedo
	s, err := openFile(r.prepared, o)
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
	err = viewClosed(path, lockTimeout, func(tx *layered.Tx) error {
		saved = age.WallTime(tx.Bucket(format.HeadBucket).Get(format.ClockKey))
		return nil
	})
	return saved, err
}

// format.SkipIDs makes sure that new messages get no id that was used after the backup. Wallets remember the
// ids that they have seen, and would ignore a new message.
func (s *Store) skipIDs(ctx context.Context) error {
	return s.writer.do(ctx, &task{work: func(t *txn) error { return format.JumpAhead(t.tx) }})
}

// Replace puts the backup in the place of the store. The store is not lost: Replace returns its new
// path, or "" if there was none. A crash leaves one or the other at the store's path.
func (r *Restoration) Replace() (kept string, err error) {
	if r.present == nil {
		return "", r.putNew()
	}
	if kept, err = r.keepPresent(); err != nil {
		return "", err
	}
	if err := os.Rename(r.prepared, r.path); errors.Is(err, syscall.EBUSY) {
		return kept, fmt.Errorf("%s is a mount, which cannot be replaced: mount its folder instead", r.path)
	} else if err != nil {
		return kept, err
	}
	return kept, durable.SyncNames(filepath.Dir(r.path))
}

// putNew puts the backup where there was no store. It never replaces one that a relay has created
// meanwhile.
func (r *Restoration) putNew() error {
	err := durable.MoveNew(r.prepared, r.path)
	if errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) { // the relay removes temporary files
		return fmt.Errorf("%s: %w", r.path, ErrInUse)
	}
	return err
}

// keepPresent gives the present store a second name that is not in use. On a disk without hard links, a copy gets it.
func (r *Restoration) keepPresent() (name string, err error) {
	if name, err = r.nameReplaced(os.Link, r.path); err == nil {
		return name, nil
	}
	copied, err := copyBeside(r.path, r.present)
	defer os.Remove(copied) // fails once the file is renamed
	if err != nil {
		return "", fmt.Errorf("keeping the current store: %w", err)
	}
	return r.nameReplaced(durable.MoveNew, copied)
}

// nameReplaced gives a file the first name for a replaced store that is not in use.
func (r *Restoration) nameReplaced(give func(from, to string) error, file string) (name string, err error) {
	for n := 1; ; n++ {
		name = fmt.Sprintf("%s.replaced-%d", r.path, n)
		if err = give(file, name); !errors.Is(err, fs.ErrExist) {
			return name, err
		}
	}
}

// Close removes what PrepareRestore has made, and allows the store to be opened again. Later calls do
// nothing.
func (r *Restoration) Close() (err error) {
	if r.prepared != "" {
		if err = os.Remove(r.prepared); errors.Is(err, fs.ErrNotExist) { // Replace has renamed it
			err = nil
		}
	}
	if r.present != nil {
		err = errors.Join(err, r.present.Close())
	}
	r.prepared = ""
	r.present = nil
	return err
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
	if r.present == nil {
		return nil
	}
	if err := inspect(ctx, r.path, backup.opts.Log); err != nil {
		r.Unusable = judge(ctx, r.path, boltfile.Store, err)
		return context.Cause(ctx)
	}
	return backup.view(func(old *layered.Tx) error {
		err := viewClosed(r.path, lockTimeout, func(now *layered.Tx) error { return r.compareMail(backup, old, now) })
		if errors.Is(err, storage.ErrDamaged) {
			r.Known, r.Returning, r.Newer = false, nil, 0
			r.Unusable = judge(ctx, r.path, boltfile.Store, err)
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
	log := backup.mailLog(old, backup.age.Age())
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
