package bolt

import (
	"slices"

	"github.com/holdmail/holdmail/storage/bolt/internal/overlay"
	"github.com/holdmail/holdmail/storage/bolt/internal/redo"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// salvagedRedo is what a log has after its last commit.
type salvagedRedo struct {
	changes     *overlay.Layer
	lost        bool // a record is damaged
	followsRoot bool // the root is known to be of that commit
}

// addRedo adds the changes of the newest redo log to the root and the head. found are all logs that the file seems to
// have, including the remains of earlier ones.
func (s *salvager) addRedo(found []redo.Place) {
	secret := s.value(s.head, secretKey)
	if s.headDamaged {
		secret = nil
	}
	found = s.withOwnLogs(found, s.head, secret)
	newest, named := s.namedRedo(found, s.head, secret)
	for _, p := range found {
		// Anybody's bytes may look like a log. Without the secret, only the lack of a root justifies reading them.
		if secret == nil && p.ID != named && !s.root.Missing() {
			continue
		}
		other := replayed(redo.Read(s.old, p, secret, 0))
		if s.compareRoots(s.root.With(other.changes), s.root.With(newest.changes)) > 0 {
			newest = other
		}
	}
	s.root, s.head = s.root.With(newest.changes), s.head.With(newest.changes.At(overlay.Path{headBucket}))
	s.lacksCommit = newest.changes != nil && !newest.followsRoot
	if secret == nil && newest.changes != nil {
		s.lost("the key of the redo log: the last changes before the crash are copied unverified")
	}
	if s.logIsDoubtful && newest.changes == nil { // it was never whole, so it had no record
		newest.lost = false
	}
	if s.lostChanges = newest.lost || s.value(s.head, lostKey) != nil; s.lostChanges {
		s.lost("some of the last changes before a crash, so mail may be missing, or be back")
	}
}

// withOwnLogs adds the logs of a head to those that were found, if imitations have ended that search early.
func (s *salvager) withOwnLogs(found []redo.Place, head pages.Tree, secret []byte) []redo.Place {
	if len(found) < redo.MaxFound {
		return found
	}
	named, _ := decodeRedoHead(s.value(head, redoKey))
	own, _ := redo.FindOwn(s.ctx, s.old, s.size, named.id, secret) // the copy meets the end of the context, too
	return append(own, found...)
}

// namedRedo returns what the log that a head names has since the commit of the root.
func (s *salvager) namedRedo(found []redo.Place, head pages.Tree, secret []byte) (r salvagedRedo, id redo.ID) {
	named, ok := decodeRedoHead(s.value(head, redoKey))
	if !ok {
		return r, id
	}
	if s.headIsEarlier {
		named.commit++
	}
	i := slices.IndexFunc(found, func(p redo.Place) bool { return p.ID == named.id })
	if i < 0 {
		return salvagedRedo{lost: true}, named.id
	}
	contents := redo.Read(s.old, found[i], secret, named.commit)
	r = replayed(contents)
	r.followsRoot = contents.Commit == named.commit
	return r, named.id
}

func replayed(c redo.Contents) salvagedRedo {
	changes, err := overlay.Replay(c.Records)
	return salvagedRedo{changes: changes, lost: c.Lost || err != nil}
}
