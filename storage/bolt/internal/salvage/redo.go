package salvage

import (
	"slices"

	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/overlay"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/redo"
)

// salvagedRedo is what a log has after its last commit.
type salvagedRedo struct {
	changes     *overlay.Layer
	lost        bool // a record is damaged
	followsRoot bool // the root is known to be of that commit
}

// logSecret returns the secret that verifies the sectors of a log, or nil if it may be damaged.
func (s *Salvager) logSecret() []byte {
	if s.headDamaged {
		return nil
	}
	return s.value(s.head, format.SecretKey)
}

// addRedo adds the changes of the newest redo log to the root and the head, and drops the logs that must not be read.
func (s *Salvager) addRedo() {
	secret := s.logSecret()
	s.logs = s.withOwnLogs(s.logs, s.head, secret)
	newest, named := s.namedRedo(s.logs, s.head, secret)
	if secret == nil && !s.root.Missing() { // anybody's bytes may look like a log, so only the lack of a root justifies reading them
		s.logs = slices.DeleteFunc(s.logs, func(p redo.Place) bool { return p.ID != named })
	}
	for _, p := range s.logs {
		other := replayed(redo.Read(s.old, p, secret, 0))
		if s.compareRoots(s.root.With(other.changes), s.root.With(newest.changes)) > 0 {
			newest = other
		}
	}
	s.root, s.head = s.root.With(newest.changes), s.head.With(newest.changes.At(overlay.Path{format.HeadBucket}))
	s.lacksCommit = newest.changes != nil && !newest.followsRoot
	if secret == nil && newest.changes != nil {
		s.lost("the key of the redo log: the last changes before the crash are copied unverified")
	}
	if s.logIsDoubtful && newest.changes == nil { // it was never whole, so it had no record
		newest.lost = false
	}
	if s.lostChanges = newest.lost || s.value(s.head, format.LostKey) != nil; s.lostChanges {
		s.lost("some of the last changes before a crash, so mail may be missing, or be back")
	}
}

// withOwnLogs adds the logs of a head to those that were found, if imitations have ended that search early.
func (s *Salvager) withOwnLogs(found []redo.Place, head pages.Tree, secret []byte) []redo.Place {
	if len(found) < redo.MaxFound {
		return found
	}
	named, _ := format.DecodeRedoHead(s.value(head, format.RedoKey))
	own, _ := redo.FindOwn(s.ctx, s.old, s.size, named.ID, secret) // the copy meets the end of the context, too
	return append(own, found...)
}

// namedRedo returns what the log that a head names has since the commit of the root.
func (s *Salvager) namedRedo(found []redo.Place, head pages.Tree, secret []byte) (r salvagedRedo, id redo.ID) {
	named, ok := format.DecodeRedoHead(s.value(head, format.RedoKey))
	if !ok {
		return r, id
	}
	if s.headIsEarlier {
		named.Commit++
	}
	i := slices.IndexFunc(found, func(p redo.Place) bool { return p.ID == named.ID })
	if i < 0 {
		return salvagedRedo{lost: true}, named.ID
	}
	contents := redo.Read(s.old, found[i], secret, named.Commit)
	r = replayed(contents)
	r.followsRoot = contents.Commit == named.Commit
	return r, named.ID
}

// scanLogs calls element for each key of a bucket that a record in any log has set, whichever commit it follows. A copy
// of a file in use may lack the pages of that commit.
func (s *Salvager) scanLogs(bucket []byte, element func(pages.Element) error) error {
	for _, p := range s.logs {
		changes, _ := overlay.Replay(redo.ReadAll(s.old, p, s.logSecret())) // it returns what can be read
		logged := pages.Tree{}.With(changes.At(overlay.Path{bucket}))
		err := s.file.Walk(s.ctx, logged, pages.Visitor{Element: element, Damaged: func(_, _ []byte, _ error) error { return nil }})
		if err != nil {
			return err
		}
	}
	return nil
}

func replayed(c redo.Contents) salvagedRedo {
	changes, err := overlay.Replay(c.Records)
	return salvagedRedo{changes: changes, lost: c.Lost || err != nil}
}
