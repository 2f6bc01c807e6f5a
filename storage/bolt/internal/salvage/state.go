package salvage

import (
	"cmp"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/internal/ids"
)

// A copy of a file that was in use has pages of several states, each of which looks whole. The first two pages may then
// lead to the root of another state, and a branch to a leaf of any bucket. So salvage trusts a tree only if it has what the
// head counts.

// pastBadSectors reads zeros in place of one of the first two pages if the disk cannot deliver it. Salvage can do without them.
type pastBadSectors struct{ io.ReaderAt }

// ReadAt implements io.ReaderAt.
func (r pastBadSectors) ReadAt(b []byte, at int64) (int, error) {
	n, err := r.ReaderAt.ReadAt(b, at)
	if err != nil && at < 2*pages.Size {
		clear(b)
		return len(b), nil
	}
	return n, err
}

// unread returns the old file with no page marked as read.
func (s *Salvager) unread() *pages.File { return pages.Open(s.old, s.size) }

// findRoot finds the newest state of the store that can be read. The root stays missing if there is none.
func (s *Salvager) findRoot() error {
	states, _ := s.file.States() // without any, the root is searched for
	named := slices.IndexFunc(states, func(state pages.State) bool { return s.ageMillis(s.headOf(state.Root)) > 0 })
	if named >= 0 {
		s.root = states[named].Root
	}
	newest, later, err := s.newestRoot()
	if err != nil {
		return err
	}
	switch {
	case named == 0 && later == 1 && s.mayBeTorn(newest):
		if s.isWholeState(newest) {
			s.lost("a last commit, which may never have been confirmed: only its mail is copied")
		}
	case named >= 0 && later > 0 && s.isWholeState(newest):
		s.root, s.logIsDoubtful = newest, s.bucket(s.root, format.RedoBucket).Missing()
	case named < 0:
		s.root = newest
	}
	switch {
	case s.root.Missing():
	case named < 0:
		s.lost("the first two pages: the newest state that could be found is used, and the last messages may be missing")
	case named > 0:
		s.lost("the last state of the store: an earlier one is used, and the last messages may be missing")
	case len(states) < 2:
		s.lost("one of the last two states of the store: if it was the last, the last messages are missing")
	}
	return nil
}

// newestRoot returns the newest root with a head, wherever it is in the file, and how many are later than s.root.
func (s *Salvager) newestRoot() (newest pages.Tree, later int, err error) {
	err = s.unread().Scan(s.ctx, func(id pages.ID, all []pages.Element) error {
		isRoot := slices.ContainsFunc(all, func(e pages.Element) bool {
			return string(e.Key) == string(format.HeadBucket) && e.Bucket != nil && s.ageMillis(*e.Bucket) > 0
		})
		if isRoot && s.compareRoots(pages.At(id), newest) > 0 {
			newest = pages.At(id)
		}
		if isRoot && s.compareRoots(pages.At(id), s.root) > 0 {
			later++
		}
		return nil
	})
	return newest, later, err
}

// mayBeTorn reports whether s.root is safer than the root of the next commit, which a power cut may have interrupted. That
// root may lead to an old page, which looks whole: the head counts no notes, policies or rows.
func (s *Salvager) mayBeTorn(next pages.Tree) bool {
	head := s.headOf(s.root)
	secret := s.value(head, format.SecretKey)
	log, _ := s.namedRedo(s.withOwnLogs(s.logs, head, secret), head, secret)
	if log.changes != nil && !log.followsRoot { // a record follows only a commit that has ended
		return false
	}
	return s.sumOfOptional(next) != s.sumOfOptional(s.root.With(log.changes)) && s.isWholeState(s.root)
}

// sumOfOptional returns a checksum of what can be read of the buckets in format.OptionalBucket.
func (s *Salvager) sumOfOptional(root pages.Tree) uint32 {
	sum := crc32.New(format.Castagnoli)
	for _, name := range [][]byte{format.NoteBucket, format.PolicyBucket, format.RowBucket} {
		s.count(s.bucket(s.bucket(root, format.OptionalBucket), name), func(e pages.Element) (storage.Totals, error) {
			_, err := sum.Write(format.Join(e.Key, e.Value))
			return storage.Totals{}, err
		})
	}
	return sum.Sum32()
}

// hasRecord reports whether any leaf has a message or a delivery whose head is whole.
func (s *Salvager) hasRecord() (found bool) {
	_ = s.unread().Scan(s.ctx, func(_ pages.ID, all []pages.Element) error { // the caller meets the end of ctx again
		found = found || slices.ContainsFunc(all, func(e pages.Element) bool {
			r, err := format.DecodeRecord(e.Value, 0)
			return err == nil && r.HasHeadSum && r.CheckHead(e.Key) == nil
		})
		return nil
	})
	return found
}

// compareRoots orders two states by time. Within a millisecond, only additions tell.
func (s *Salvager) compareRoots(a, b pages.Tree) int {
	return cmp.Or(
		cmp.Compare(s.ageMillis(s.headOf(a)), s.ageMillis(s.headOf(b))),
		cmp.Compare(s.bucket(a, format.LogBucket).Sequence, s.bucket(b, format.LogBucket).Sequence),
		cmp.Compare(s.bucket(a, format.HookLogBucket).Sequence, s.bucket(b, format.HookLogBucket).Sequence),
	)
}

// isWholeState reports whether all buckets of a root can be read, and agree with its head. A commit that a crash has
// interrupted may lack pages or sectors.
func (s *Salvager) isWholeState(root pages.Tree) bool {
	head := s.headOf(root)
	mail, index := s.countMail(root)
	if !s.isWhole(head) || !mail.is(s.totals(head, format.TotalsKey)) || !index.is(mail) || !s.hasAllDeliveries(root, head) {
		return false
	}
	if !s.hasWholeRecords(root, format.LogBucket, len(format.SequenceKey(0))) || !s.hasWholeRecords(root, format.HookLogBucket, len(ids.Delivery{})) {
		return false
	}
	return !slices.ContainsFunc(format.Kinds(), func(k format.Kind) bool {
		t, err := k.Path.Read(s.file, root)
		if k.Check == nil || !k.IsIn(format.Version) || errors.Is(err, format.ErrNoBucket) {
			return false
		}
		return err != nil || !s.count(t, func(e pages.Element) (storage.Totals, error) { return storage.Totals{}, k.Check(e.Key, e.Value) }).whole
	})
}

// hasWholeRecords reports whether each record of a log, and its body, match their checksums.
func (s *Salvager) hasWholeRecords(root pages.Tree, bucket []byte, keyBytes int) bool {
	l := salvagedLog{Salvager: s, records: s.bucket(root, bucket)}
	return s.count(l.records, func(e pages.Element) (none storage.Totals, err error) {
		if e.Bucket != nil || len(e.Key) != keyBytes {
			return none, nil
		}
		r, err := l.read(e, s.bucket(l.records, format.BodyKey(e.Key)))
		return none, cmp.Or(err, r.CheckHead(e.Key))
	}).whole
}

// treeTotals is what a tree contains, or what the head says that it contains.
type treeTotals struct {
	storage.Totals
	whole bool // all of it could be read
}

func (c treeTotals) is(other treeTotals) bool { return c.whole && c == other }

// count adds up what each returns for the elements of a tree.
func (s *Salvager) count(t pages.Tree, each func(pages.Element) (storage.Totals, error)) (c treeTotals) {
	c.whole = s.unread().Walk(s.ctx, t, pages.Visitor{
		Element: func(e pages.Element) error {
			more, err := each(e)
			c.Totals = format.Plus(c.Totals, more.Bytes, more.Messages)
			return err
		},
		Damaged: func(_, _ []byte, err error) error { return err },
	}) == nil
	return c
}

func (s *Salvager) totals(head pages.Tree, key []byte) treeTotals {
	state, err := format.DecodeState(s.value(head, key))
	return treeTotals{state.Totals, err == nil}
}

// countMail counts the copies of mail by the records, and by the index.
func (s *Salvager) countMail(root pages.Tree) (records, index treeTotals) {
	index = s.count(s.bucket(root, format.MailIndexBucket), func(e pages.Element) (storage.Totals, error) {
		if len(e.Key) != len(format.Owner{})+len(format.SequenceKey(0)) {
			return storage.Totals{}, storage.ErrDamaged
		}
		if _, isTotals := format.MailLayout.TotalsOwner(e.Key); isTotals {
			return storage.Totals{}, nil
		}
		found, err := format.DecodeEntry(e.Value)
		return storage.Totals{Bytes: int64(found.Size), Messages: 1}, err
	})
	return s.countRecords(s.bucket(root, format.LogBucket), len(format.SequenceKey(0))), index
}

func (s *Salvager) hasAllDeliveries(root, head pages.Tree) bool {
	return s.countRecords(s.bucket(root, format.HookLogBucket), len(ids.Delivery{})).is(s.totals(head, format.HookTotalsKey))
}

func (s *Salvager) countRecords(log pages.Tree, keyBytes int) treeTotals {
	return s.count(log, func(e pages.Element) (storage.Totals, error) {
		if e.Bucket != nil || len(e.Key) != keyBytes {
			return storage.Totals{}, nil
		}
		r, err := format.DecodeRecord(e.Value, 0)
		return storage.Totals{Bytes: r.CountedBytes() * int64(r.Copies), Messages: int64(r.Copies)}, err
	})
}
