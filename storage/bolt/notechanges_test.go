package bolt

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/storage"
)

// withNote returns a store with one noted envelope, the id of its note, and a task that removes the note.
func withNote(t *testing.T) (s *Store, id string, remove func(*txn) error) {
	t.Helper()
	s = mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	if _, err := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: []byte("x"), Note: []byte("note")}); err != nil {
		t.Fatal(err)
	}
	id = s.noteIDs(t)[0]
	sequence, _ := s.names.Sequence(noteOwner, id)
	nothing, err := s.newDeposit(nil)
	if err != nil {
		t.Fatal(err)
	}
	return s, id, func(x *txn) error { return x.settle(sequenceKey(sequence), storage.Settlement{}, nil, nothing) }
}

func (s *Store) changesSince(t *testing.T, version string) storage.NoteChanges {
	t.Helper()
	c, err := s.Mailbox().NoteChanges(t.Context(), version)
	if err != nil {
		t.Error(err)
	}
	return c
}

// Readers see a commit during its last sync. A report would then count an envelope as waiting and as a dead letter.
func TestAChangeToANoteIsListedWhenReadersSeeIt(t *testing.T) {
	s, id, remove := withNote(t)
	version := s.changesSince(t, "").Version
	var unseen, seen storage.NoteChanges
	err := s.writer.do(t.Context(), &task{work: func(x *txn) error {
		x.tx.OnCommit(func() { seen = s.changesSince(t, version) }) // runs before the store's own function
		err := remove(x)
		unseen = s.changesSince(t, version)
		return err
	}})
	after := s.changesSince(t, seen.Version)
	if err != nil || unseen.Removed != nil || !slices.Equal(seen.Removed, []string{id}) || after.Removed != nil || !after.Complete {
		t.Errorf("the changes are %+v, then %+v, then %+v (%v); want the removal only in the second", unseen, seen, after, err)
	}
}

func TestAChangeToANoteThatIsRolledBackIsNotListed(t *testing.T) {
	s, _, remove := withNote(t)
	version, failure := s.changesSince(t, "").Version, errors.New("the task fails")
	if err := s.writer.do(t.Context(), &task{work: func(x *txn) error { return errors.Join(remove(x), failure) }}); !errors.Is(err, failure) {
		t.Fatal(err)
	}
	if err := s.setPolicy(t, "ann", 1, "another commit"); err != nil {
		t.Fatal(err)
	}
	if c := s.changesSince(t, version); c.Removed != nil || !c.Complete {
		t.Errorf("the changes are %+v, want none", c)
	}
}

// The disk may have a failed commit or not, whatever readers have seen.
func TestTheChangesToNotesAreUnknownAfterAFailedWrite(t *testing.T) {
	s, _, _ := withNote(t)
	version := s.changesSince(t, "").Version
	if err := s.writer.run(&task{ctx: t.Context(), alone: s.reopen}); err != nil {
		t.Fatal(err)
	}
	c := s.changesSince(t, version)
	if next := s.changesSince(t, c.Version); c.Complete || !next.Complete {
		t.Errorf("the changes are %+v and then %+v, want only the second complete", c, next)
	}
}
