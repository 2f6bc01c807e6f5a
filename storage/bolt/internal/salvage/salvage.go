// Package salvage finds what can still be read in the file of a damaged store, and hands it to a new store.
//
// It reads pages and redo logs without bbolt, so no damage can stop it, and the file may have any size. It writes
// nothing itself, and knows neither caps nor totals: the [Target] counts what it gets.
package salvage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/internal/age"
	"github.com/holdmail/holdmail/storage/internal/ids"
	"github.com/holdmail/holdmail/storage/redo"
)

// Options say what the old store may not know.
type Options struct {
	Clock storage.Clock
	// MessageTTL and HookTTL apply to records of versions 1 and 2, which do not say when they expire.
	MessageTTL, HookTTL time.Duration
	// CheckPolicy, if not nil, returns an error if the document of a policy is of no use.
	CheckPolicy func(document []byte) error
	// Lost gets a line for each record, and for each part of the file, that cannot be copied.
	Lost func(string)
}

// Target is the new store. After any error it is of no use.
type Target interface {
	// AddRecord adds a record to a log, unless that has its key.
	AddRecord(to format.Layout, r Found) error
	// AddEntry puts a value into a bucket, which it creates if necessary.
	AddEntry(to format.Path, key, value []byte) error
	// Flush commits what was added. Additions may be committed earlier.
	Flush() error
	// Has reports whether a key of a bucket at the top is committed.
	Has(bucket, key []byte) bool
	// MessageID returns the id by which an owner knows a message.
	MessageID(o format.Owner, sequence uint64) string
}

// Found is an envelope or a delivery with a whole body.
type Found struct {
	Key        []byte
	Record     format.Record
	Body, Note []byte
	Copies     []Copy // at least one
	// NewLifetime means that the times in Record may be damaged.
	NewLifetime bool
}

// Copy is a copy that an owner has not removed.
type Copy struct {
	Owner format.Owner
	Share format.Share
}

// Salvager reads a damaged store.
type Salvager struct {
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
	to            Target
	opts          Options
}

// New finds the newest state of the store in a file of this size. It returns format.ErrNoHead if nothing in the file looks
// like a store, and format.ErrNewer if a newer holdmail has written it.
func New(ctx context.Context, old io.ReaderAt, size int64, o Options) (_ *Salvager, err error) {
	s := &Salvager{ctx: ctx, old: pastBadSectors{old}, size: size, opts: o}
	s.file = s.unread()
	if s.logs, err = redo.Find(ctx, s.old, size); err != nil {
		return nil, err
	}
	if err := s.findRoot(); err != nil {
		return nil, err
	}
	if s.root.Missing() && len(s.logs) == 0 && !s.hasRecord() {
		return nil, format.ErrNoHead
	}
	s.findHead()
	if err := s.readVersion(); err != nil {
		return nil, err
	}
	s.addRedo()
	return s, nil
}

func (s *Salvager) lost(what string) { s.opts.Lost(what) }

// findHead chooses the head of the root or, if only that one is damaged, the head of the state before.
func (s *Salvager) findHead() {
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

func (s *Salvager) isWhole(head pages.Tree) bool {
	var h format.HeadSum
	err := s.file.Walk(s.ctx, head, pages.Visitor{
		Element: func(e pages.Element) error { return h.Add(e.Key, e.Value) },
		Damaged: func(_, _ []byte, err error) error { return err },
	})
	return err == nil && h.Err() == nil
}

// readVersion finds out which buckets the old store must have. A newer one may have records that nobody here could copy
// or report.
func (s *Salvager) readVersion() (err error) {
	s.version, err = format.ParseVersion(string(s.value(s.head, format.SchemaKey)))
	if errors.Is(err, storage.ErrDamaged) || errors.Is(err, format.ErrNewer) && s.headDamaged {
		s.version, err = format.Version, nil
	}
	return err
}

// open returns the bucket of a kind, or a missing tree if there is none to read. If the old store should have the
// bucket, open reports the loss.
func (s *Salvager) open(k format.Kind) (t pages.Tree, lost bool) {
	t, err := k.Path.Read(s.file, s.root)
	if err == nil || errors.Is(err, format.ErrNoBucket) && !k.IsIn(s.version) {
		return t, false
	}
	s.lost(fmt.Sprintf("the page that leads to all %s: %v", k.Name, err))
	return t, true
}

func (s *Salvager) headOf(root pages.Tree) pages.Tree { return s.bucket(root, format.HeadBucket) }

// ageMillis returns how old the store was in a state, in milliseconds and at least 1, or 0 if its head cannot be read.
func (s *Salvager) ageMillis(head pages.Tree) uint64 {
	if len(s.value(head, format.SecretKey)) != ids.SecretBytes {
		return 0
	}
	if clock := s.value(head, format.ClockKey); len(clock) >= 8 {
		return uint64(format.Millis(clock).Milliseconds()) + 1
	}
	return 1
}

// bucket returns a bucket in a tree. If it cannot be read, it is one that Walk reports as damaged.
func (s *Salvager) bucket(in pages.Tree, name []byte) pages.Tree {
	if e, ok, _, err := s.file.Find(in, name); ok && err == nil && e.Bucket != nil {
		return *e.Bucket
	}
	return pages.Tree{}
}

func (s *Salvager) value(in pages.Tree, key []byte) []byte {
	e, _, _, _ := s.file.Find(in, key) // what cannot be read is missing
	return e.Value
}

// CopyTo copies all records that can be found, and reports the others. The new store must have the head of CopyHead.
func (s *Salvager) CopyTo(to Target) error {
	s.to = to
	for _, log := range []*salvagedLog{s.mailLog(), s.hookLog()} {
		if err := log.copy(); err != nil {
			return err
		}
	}
	return s.copyOthers()
}

// CopyHead gives the head of a new store the secret of the old one, so that ids stay valid, its age, and the home computer
// that has the deliveries of older versions.
func (s *Salvager) CopyHead(to layered.Tree) error {
	if err := s.copyClock(to, s.value(s.head, format.ClockKey)); err != nil {
		return err
	}
	if c := s.value(s.head, format.ComputersKey); len(c) >= len(storage.Computer{}) {
		if err := to.Put(format.ComputersKey, c[:len(storage.Computer{})]); err != nil {
			return err
		}
	}
	if secret := s.value(s.head, format.SecretKey); len(secret) == ids.SecretBytes {
		return to.Put(format.SecretKey, secret)
	}
	return nil
}

// copyClock copies the age of the store, unless it may be damaged: one that is too high would expire all mail.
func (s *Salvager) copyClock(head layered.Tree, saved []byte) error {
	if len(saved) == 0 {
		return nil
	}
	if _, _, err := age.Restore(s.opts.Clock, saved); err != nil || s.headDamaged {
		s.lost("the age of the store, so mail expires late")
		return nil
	}
	return head.Put(format.ClockKey, saved)
}

// copyOthers copies the kinds that are not part of a log.
func (s *Salvager) copyOthers() error {
	for _, k := range format.Kinds() {
		if k.Role != format.Standalone && k.Role != format.DuringTransfer {
			continue
		}
		t, _ := s.open(k)
		if err := s.copyEntries(k.WithPolicyCheck(s.opts.CheckPolicy), k.Path, t); err != nil {
			return err
		}
	}
	return s.to.Flush()
}

// copyEntries copies the whole entries of t into the bucket at path, and reports the others.
func (s *Salvager) copyEntries(k format.Kind, path format.Path, t pages.Tree) error {
	return s.walk(k, t, func(e pages.Element) error {
		if e.Bucket != nil && k.Role == format.DuringTransfer && len(path) == len(k.Path) {
			return s.copyEntries(k, append(slices.Clip(path), e.Key), *e.Bucket)
		}
		if err := k.Check(e.Key, e.Value); err != nil {
			s.lost(fmt.Sprintf("%s: %v", k.EntryName(e.Key), err))
			return nil
		}
		return s.to.AddEntry(path, e.Key, e.Value)
	})
}

// walk calls element for each entry of t that can be read, and reports the parts that cannot. t may be missing.
func (s *Salvager) walk(k format.Kind, t pages.Tree, element func(pages.Element) error) error {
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
