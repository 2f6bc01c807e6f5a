package bolt

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/redo"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/internal/age"
	"github.com/holdmail/holdmail/storage/internal/ids"
)

// Salvaged is what Salvage has copied.
type Salvaged struct {
	Held       storage.Totals
	Deliveries storage.HookTotals
	Checked    *Checked // the new store, with the counts of all kinds of record
}

// Salvage copies what can be read of the store at from into a new store at to, which must not exist. The old file
// stays as it is. Messages keep their ids. Salvage calls lost with a line for each record, and for each part of
// the file, that it cannot copy. It needs memory for one message of the largest size.
//
// If the index of the mail is damaged, or the file was copied while it was in use, messages that were removed shortly
// before may come back.
func Salvage(ctx context.Context, from, to string, o Options, lost func(string)) (Salvaged, error) {
	done, err := salvage(ctx, from, to, o, lost)
	if err != nil {
		return done, fmt.Errorf("salvaging %s: %w", from, err)
	}
	return done, nil
}

func salvage(ctx context.Context, from, to string, o Options, lost func(string)) (done Salvaged, err error) {
	if _, err := os.Lstat(to); !errors.Is(err, fs.ErrNotExist) {
		return done, errors.Join(err, fmt.Errorf("%s exists already: name a new file", to))
	}
	if _, err := fileSize(from); err != nil {
		return done, judge(ctx, from, boltfile.Store, err)
	}
	old, err := openToCopy(from)
	if err != nil {
		return done, judge(ctx, from, boltfile.Copy, err)
	}
	defer old.Close()
	st, err := old.Stat() // under the lock
	if err != nil {
		return done, judge(ctx, from, boltfile.Copy, err)
	}
	s := newSalvager(ctx, old, st.Size(), o, lost)
	if s.logs, err = redo.Find(ctx, s.old, st.Size()); err != nil {
		return done, err
	}
	if err := s.findRoot(); err != nil {
		return done, err
	}
	if s.root.Missing() && len(s.logs) == 0 && !s.hasRecord() {
		return done, nothingToSalvage(ctx, from)
	}
	s.findHead()
	if err := s.readVersion(); err != nil {
		return done, err
	}
	s.addRedo()
	if err := s.create(to, o); err != nil {
		if errors.Is(err, storage.ErrDamaged) { // the damage is in the new file, which is gone
			return done, err
		}
		return done, judge(ctx, to, boltfile.Copy, err)
	}
	return s.done, nil
}

// nothingToSalvage returns the verdict on a file in which neither a head nor a record was found.
func nothingToSalvage(ctx context.Context, path string) error {
	err := judge(ctx, path, boltfile.Copy, format.ErrNoHead)
	if v, ok := errors.AsType[*boltfile.Verdict](err); ok && v.Fault == boltfile.Damaged {
		v.Remedy = "nothing in this file looks like a holdmail store, so restore a backup, or move the file away to start a new store"
	} else if ok && v.Fault == boltfile.BadDisk {
		v.Remedy = "nothing of the store can be read; check the disk's cable and power and try again, or restore a backup on another disk"
	}
	return err
}

// create makes the new store, and gives it its name once it is complete.
func (s *salvager) create(to string, o Options) error {
	if err := checkInPlace(to); err != nil {
		return fmt.Errorf("%w: salvage to another disk, and copy the result", err)
	}
	folder, err := MakeTemporaryFolder(to)
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	path := filepath.Join(folder, "holdmail.db")
	if err := s.fill(path, o); err != nil {
		return err
	}
	if err := giveFileToOwner(path, filepath.Dir(to)); err != nil {
		return err
	}
	return durable.MoveNew(path, to)
}

// giveFileToOwner makes root give a file to the owner of a folder. Other users keep their files, for example in /tmp.
func giveFileToOwner(path, folder string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	// A network disk may refuse that, and the file is complete anyway.
	if err := giveToOwner(f, folder); err != nil && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, errors.ErrUnsupported) {
		return errors.Join(err, f.Close())
	}
	return errors.Join(f.Sync(), f.Close())
}

// salvager reads a damaged store, and writes another.
type salvager struct {
	ctx           context.Context
	old           io.ReaderAt
	size          int64 // the length of old in bytes
	file          *pages.File
	logs          []redo.Place // all redo logs that old seems to have, including the remains of earlier ones
	root, head    pages.Tree   // the old store's root and head
	headDamaged   bool         // no head is whole, so any of its values may be wrong
	headIsEarlier bool         // the head is that of the commit before the root
	lostChanges   bool         // a record of the redo log is missing, so the totals in the head may be wrong
	lacksCommit   bool         // commits may be missing between the root and the redo log
	logIsDoubtful bool         // the root has a new redo log, and its commit may not have ended
	version       int          // the old store's schema version
	to            *Store
	lost          func(string)
	done          Salvaged
	clock         storage.Clock

	pending []func(*txn) error // additions for the next commit
	bytes   int                // the size of these additions
	pages   int64
}

func newSalvager(ctx context.Context, old io.ReaderAt, size int64, o Options, lost func(string)) *salvager {
	s := &salvager{ctx: ctx, old: pastBadSectors{old}, size: size, lost: lost, clock: o.Clock}
	s.file = s.unread()
	return s
}

// findHead chooses the head of the root or, if only that one is damaged, the head of the state before.
func (s *salvager) findHead() {
	s.head = s.headOf(s.root)
	if s.isWhole(s.head) {
		return
	}
	states, _ := s.file.States() // findRoot has reported what is missing
	if len(states) == 2 {
		if before := s.headOf(states[1].Root); s.ageMillis(before) > 0 && s.isWhole(before) {
			s.head, s.headIsEarlier = before, true
			s.lost("the last head of the store: the one before is used")
			return
		}
	}
	s.headDamaged = true
	s.lost("a part of the head of the store: messages may get other ids, or expire at another time")
}

func (s *salvager) isWhole(head pages.Tree) bool {
	var h format.HeadSum
	err := s.file.Walk(s.ctx, head, pages.Visitor{
		Element: func(e pages.Element) error { return h.Add(e.Key, e.Value) },
		Damaged: func(_, _ []byte, err error) error { return err },
	})
	return err == nil && h.Err() == nil
}

// readVersion finds out which buckets the old store must have. A newer one may have records that nobody here could copy
// or report.
func (s *salvager) readVersion() (err error) {
	s.version, err = format.ParseVersion(string(s.value(s.head, format.SchemaKey)))
	if errors.Is(err, storage.ErrDamaged) || errors.Is(err, format.ErrNewer) && s.headDamaged {
		s.version, err = format.Version, nil
	}
	return err
}

// open returns the bucket of a kind, or a missing tree if there is none to read. If the old store should have the
// bucket, open reports the loss.
func (s *salvager) open(k format.Kind) (t pages.Tree, lost bool) {
	t, err := k.Path.Read(s.file, s.root)
	if err == nil || errors.Is(err, format.ErrNoBucket) && !k.IsIn(s.version) {
		return t, false
	}
	s.lost(fmt.Sprintf("the page that leads to all %s: %v", k.Name, err))
	return t, true
}

func (s *salvager) headOf(root pages.Tree) pages.Tree { return s.bucket(root, format.HeadBucket) }

// ageMillis returns how old the store was in a state, in milliseconds and at least 1, or 0 if its head cannot be read.
func (s *salvager) ageMillis(head pages.Tree) uint64 {
	if len(s.value(head, format.SecretKey)) != ids.SecretBytes {
		return 0
	}
	if clock := s.value(head, format.ClockKey); len(clock) >= 8 {
		return uint64(format.Millis(clock).Milliseconds()) + 1
	}
	return 1
}

// bucket returns a bucket in a tree. If it cannot be read, it is one that Walk reports as damaged.
func (s *salvager) bucket(in pages.Tree, name []byte) pages.Tree {
	if e, ok, _, err := s.file.Find(in, name); ok && err == nil && e.Bucket != nil {
		return *e.Bucket
	}
	return pages.Tree{}
}

func (s *salvager) value(in pages.Tree, key []byte) []byte {
	e, _, _, _ := s.file.Find(in, key) // what cannot be read is missing
	return e.Value
}

// fill makes the new store at path.
func (s *salvager) fill(path string, o Options) (err error) {
	head := s.head
	if err := initialize(path); err != nil {
		return err
	}
	if err := s.copyHead(path, head); err != nil {
		return err
	}
	o.redoBytes = noRedo
	if s.to, err = openFile(path, o); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.to.Close()) }()
	for _, log := range []*salvagedLog{s.mailLog(head, o), s.hookLog(head, o)} {
		if err := log.copy(); err != nil {
			return err
		}
	}
	if err := s.copyOthers(); err != nil {
		return err
	}
	if err := s.to.skipIDs(s.ctx); err != nil {
		return err
	}
	found, err := s.to.verifyWhole(s.ctx)
	if err != nil {
		return err
	}
	s.done.Checked = &found
	if s.done.Deliveries, err = s.to.Hooks().Totals(s.ctx); err == nil {
		s.done.Held, err = s.to.Totals(s.ctx)
	}
	return err
}

// copyHead gives the new store the secret of the old one, so that ids stay valid, its age, and the home computer that
// has the deliveries of older versions.
func (s *salvager) copyHead(path string, head pages.Tree) error {
	db, err := bbolt.Open(path, 0o600, boltOptions())
	if err != nil {
		return err
	}
	err = updateHead(db, func(tx *layered.Tx) error {
		to := tx.Bucket(format.HeadBucket)
		if err := s.copyClock(to, s.value(head, format.ClockKey)); err != nil {
			return err
		}
		if c := s.value(head, format.ComputersKey); len(c) >= len(storage.Computer{}) {
			if err := to.Put(format.ComputersKey, c[:len(storage.Computer{})]); err != nil {
				return err
			}
		}
		if secret := s.value(head, format.SecretKey); len(secret) == ids.SecretBytes {
			return to.Put(format.SecretKey, secret)
		}
		return nil
	})
	return errors.Join(err, db.Close())
}

// copyClock copies the age of the store, unless it may be damaged: one that is too high would expire all mail.
func (s *salvager) copyClock(head tree, saved []byte) error {
	if len(saved) == 0 {
		return nil
	}
	if _, _, err := age.Restore(s.clock, saved); err != nil || s.headDamaged {
		s.lost("the age of the store, so mail expires late")
		return nil
	}
	return head.Put(format.ClockKey, saved)
}

// copyOthers copies the kinds that are not part of a log.
func (s *salvager) copyOthers() error {
	for _, k := range format.Kinds() {
		if k.Role != format.Standalone && k.Role != format.DuringTransfer {
			continue
		}
		t, _ := s.open(k)
		if err := s.copyEntries(k.WithPolicyCheck(s.to.opts.CheckPolicy), k.Path, t); err != nil {
			return err
		}
	}
	return s.flush()
}

// copyEntries copies the whole entries of t into the bucket at path, and reports the others.
func (s *salvager) copyEntries(k format.Kind, path format.Path, t pages.Tree) error {
	return s.walk(k, t, func(e pages.Element) error {
		if e.Bucket != nil && k.Role == format.DuringTransfer && len(path) == len(k.Path) {
			return s.copyEntries(k, append(slices.Clip(path), e.Key), *e.Bucket)
		}
		if err := k.Check(e.Key, e.Value); err != nil {
			s.lost(fmt.Sprintf("%s: %v", k.EntryName(e.Key), err))
			return nil
		}
		return s.add(len(e.Value), func(t *txn) error {
			if err := path.Create(t.tx); err != nil {
				return err
			}
			return path.Find(t.tx).Put(e.Key, e.Value)
		})
	})
}

// walk calls element for each entry of t that can be read, and reports the parts that cannot. t may be missing.
func (s *salvager) walk(k format.Kind, t pages.Tree, element func(pages.Element) error) error {
	if t.Missing() {
		return nil
	}
	return s.file.Walk(s.ctx, t, pages.Visitor{
		Element: element,
		Damaged: func(_, _ []byte, err error) error {
			s.lost(fmt.Sprintf("a part of the %s: %v", k.Name, err))
			return nil
		},
	})
}

// add adds something to the new store in one of the next commits.
func (s *salvager) add(bytes int, work func(*txn) error) error {
	s.pending = append(s.pending, work)
	s.bytes += bytes
	s.pages += depositPages(bytes, 1)
	if s.bytes < batchBytes && s.pages < batchPages {
		return nil
	}
	return s.flush()
}

func (s *salvager) flush() error {
	pending := s.pending
	t := &task{bytes: s.bytes, pages: s.pages + 1, work: func(t *txn) error {
		for _, work := range pending {
			if err := work(t); err != nil {
				return withRollback(err)
			}
		}
		return nil
	}}
	s.pending, s.bytes, s.pages = nil, 0, 0
	return s.to.writer.do(s.ctx, t)
}
