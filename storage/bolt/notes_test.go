package bolt

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
)

func (s *Store) setPolicy(t testing.TB, recipient string, revision uint64, document string) error {
	t.Helper()
	return s.Mailbox().SetPolicy(t.Context(), storage.PolicyScope{Recipient: recipient},
		storage.PolicyRecord{Revision: revision, Document: []byte(document)}, storage.Source{})
}

// noteIDs returns the ids of all notes.
func (s *Store) noteIDs(t testing.TB) (ids []string) {
	t.Helper()
	for e, err := range s.Mailbox().Notes(t.Context(), "") {
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, e.ID)
	}
	return ids
}

func (s *Store) mustSettle(t testing.TB, id string, c storage.Settlement) {
	t.Helper()
	if _, err := s.Mailbox().Settle(t.Context(), id, c); err != nil {
		t.Fatal(err)
	}
}

// The root page is part of every commit, so notes and policies there would cost all mail something.
func TestNotesAndPoliciesAreNotInTheRootPage(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	if err := s.setPolicy(t, "ann", 1, "short"); err != nil {
		t.Fatal(err)
	}
	err := s.viewPages(t, func(tx *bbolt.Tx) error {
		if tx.Bucket(format.OptionalBucket).Root() == 0 {
			t.Error("the bucket is in the root page")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestKilledWhileSettling kills a process that moves mail from an outbox to a mailbox.
func TestKilledWhileSettling(t *testing.T) {
	const variable = "HOLDMAIL_TEST_SETTLE"
	if path := os.Getenv(variable); path != "" {
		settleForever(t, path)
	}
	path := filepath.Join(t.TempDir(), "holdmail.db")
	sent := map[string]bool{} // what the processes have reported
	const rounds, settled = 8, 25
	for range rounds {
		cmd := exec.Command(os.Args[0], "-test.run=^TestKilledWhileSettling$")
		cmd.Env = append(os.Environ(), variable+"="+path)
		out, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		lines := bufio.NewScanner(out)
		for n := 1; lines.Scan(); n++ { // until the killed process closes the pipe
			sent[lines.Text()] = true
			if n == settled {
				cmd.Process.Kill()
			}
		}
		cmd.Wait()
		checkSettled(t, path, sent)
	}
	if len(sent) < rounds*settled {
		t.Errorf("the processes settled %d envelopes", len(sent))
	}
}

func settleForever(t *testing.T, path string) {
	s := mustOpen(t, path, smallOptions())
	for i := 0; ; i++ {
		text := fmt.Sprintf("message %d of process %d", i, os.Getpid())
		_, err := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"outbox ann"}, Body: []byte(text), Note: []byte(text)})
		if err != nil {
			t.Fatal(err)
		}
		ids := s.noteIDs(t)
		s.mustSettle(t, ids[len(ids)-1], storage.Settlement{
			Remove: []string{"outbox ann"},
			Add:    []storage.Envelope{{Recipients: []string{"ann"}, Body: []byte(text)}},
		})
		fmt.Println(text)
	}
}

// checkSettled fails the test unless each message is either in the outbox, with its note, or in the
// mailbox. Those in sent must be in the mailbox.
func checkSettled(t *testing.T, path string, sent map[string]bool) {
	t.Helper()
	s := mustOpen(t, path, smallOptions())
	defer s.Close()
	settled := map[string]bool{}
	for m, err := range s.Mailbox().List(t.Context(), "ann", "") {
		if err != nil {
			t.Fatal(err)
		}
		var text strings.Builder
		if _, err := m.Body.WriteTo(&text); err != nil || settled[text.String()] {
			t.Errorf("%q is there twice, or damaged: %v", text.String(), err)
		}
		settled[text.String()] = true
	}
	for text := range sent {
		if !settled[text] {
			t.Errorf("%q was settled and is lost", text)
		}
	}
	if notes, outbox := len(s.noteIDs(t)), len(listIDs(t, s, "outbox ann")); notes != outbox {
		t.Errorf("%d notes and %d messages in the outbox", notes, outbox)
	}
	for e, err := range s.Mailbox().Notes(t.Context(), "") {
		if err != nil || settled[string(e.Note)] {
			t.Errorf("%q is in the outbox and in the mailbox: %v", e.Note, err)
		}
	}
	if _, err := s.Recount(t.Context()); err != nil {
		t.Error(err)
	}
}

// Otherwise one client could make the tasks of all others run again and again.
func TestARefusedTaskDoesNotRepeatItsBatch(t *testing.T) {
	bothWays(t, testARefusedTaskDoesNotRepeatItsBatch)
}

func testARefusedTaskDoesNotRepeatItsBatch(t *testing.T, o Options) {
	synctest.Test(t, func(t *testing.T) {
		s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
		s.beginOverlay(t)
		refusals := []error{storage.ErrFull, errExpiredLeft, storage.ErrGone, &storage.RevisionError{}}
		runs, tasks := 0, make([]func(*txn) error, 2*len(refusals))
		for i := range tasks {
			tasks[i] = func(x *txn) error {
				runs++
				if i%2 == 1 {
					return fmt.Errorf("refused: %w", refusals[i/2])
				}
				_, err := x.mail.append(newAddition("ann", fmt.Append(nil, "message ", i)))
				return err
			}
		}
		for i, err := range s.together(t, tasks...) {
			if (err == nil) != (i%2 == 0) {
				t.Errorf("task %d: %v", i, err)
			}
		}
		if runs != len(tasks) {
			t.Errorf("%d tasks ran %d times", len(tasks), runs)
		}
	})
}

// withNote returns a store with one noted envelope, the id of its note, and a task that removes the note.
func withNote(t *testing.T, o Options) (s *Store, id string, remove func(*txn) error) {
	t.Helper()
	s = mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	if _, err := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: []byte("x"), Note: []byte("note")}); err != nil {
		t.Fatal(err)
	}
	id = s.noteIDs(t)[0]
	sequence, _ := s.names.Sequence(noteOwner, id)
	nothing, err := s.newDeposit(nil)
	if err != nil {
		t.Fatal(err)
	}
	return s, id, func(x *txn) error { return x.settle(format.SequenceKey(sequence), storage.Settlement{}, nil, nothing) }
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
	bothWays(t, testAChangeToANoteIsListedWhenReadersSeeIt)
}

func testAChangeToANoteIsListedWhenReadersSeeIt(t *testing.T, o Options) {
	s, id, remove := withNote(t, o)
	version := s.changesSince(t, "").Version
	var unseen, seen storage.NoteChanges
	err := s.do(t.Context(), &task{work: func(x *txn) error {
		x.tx.OnDurable(func() { seen = s.changesSince(t, version) }) // runs before the store's own function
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
	bothWays(t, testAChangeToANoteThatIsRolledBackIsNotListed)
}

func testAChangeToANoteThatIsRolledBackIsNotListed(t *testing.T, o Options) {
	s, _, remove := withNote(t, o)
	version, failure := s.changesSince(t, "").Version, errors.New("the task fails")
	if err := s.do(t.Context(), &task{work: func(x *txn) error { return errors.Join(remove(x), failure) }}); !errors.Is(err, failure) {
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
	bothWays(t, testTheChangesToNotesAreUnknownAfterAFailedWrite)
}

func testTheChangesToNotesAreUnknownAfterAFailedWrite(t *testing.T, o Options) {
	s := openFailing(t, filepath.Join(t.TempDir(), "holdmail.db"), o, 1, func(*Store) {})
	version := s.changesSince(t, "").Version
	if err := s.Probe(t.Context()); !errors.Is(err, storage.ErrReopening) {
		t.Fatalf("Probe = %v, want %v", err, storage.ErrReopening)
	}
	for errors.Is(s.CheckWriting(t.Context()), storage.ErrReopening) {
	}
	c := s.changesSince(t, version)
	if next := s.changesSince(t, c.Version); c.Complete || !next.Complete {
		t.Errorf("the changes are %+v and then %+v, want only the second complete", c, next)
	}
}
