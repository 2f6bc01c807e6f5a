package bolt

import (
	"errors"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/storage"
)

func TestStoreOpensItsFileAgainAfterAFailedWrite(t *testing.T) {
	bothWays(t, testStoreOpensItsFileAgainAfterAFailedWrite)
}

func testStoreOpensItsFileAgainAfterAFailedWrite(t *testing.T, o Options) {
	s := openFailing(t, newStoreFile(t, true), o, 2, func(s *Store) { s.mustAdd(t, []byte("last"), "ann1") })
	for _, text := range []string{"live", "spent"} {
		if err := s.Challenges().Issue(t.Context(), text); err != nil {
			t.Fatal(err)
		}
	}
	if ok, err := s.Challenges().Consume(t.Context(), "spent"); !ok || err != nil {
		t.Fatalf("Consume = %v, %v", ok, err)
	}
	before := listIDs(t, s, "ann1")
	if _, err := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"ann1"}, Body: []byte("lost")}); !errors.Is(err, storage.ErrReopening) {
		t.Fatalf("Add on a failing disk: %v; want %v", err, storage.ErrReopening)
	}
	kept := s.mustAdd(t, []byte("kept"), "ann1") // waits for the repair
	if got, want := listIDs(t, s, "ann1"), append(before, kept...); !slices.Equal(got, want) {
		t.Errorf("the mailbox has %q; want %q", got, want)
	}
	for text, want := range map[string]bool{"live": true, "spent": false} {
		if ok, err := s.Challenges().Consume(t.Context(), text); ok != want || err != nil {
			t.Errorf("Consume = %v, %v; want %v", ok, err, want)
		}
	}
	if _, err := s.Recount(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestStoreIsReadOnlyAfterThreeFailures(t *testing.T) {
	bothWays(t, testStoreIsReadOnlyAfterThreeFailures)
}

func testStoreIsReadOnlyAfterThreeFailures(t *testing.T, o Options) {
	path := newStoreFile(t, true)
	s := openFailing(t, path, o, 100, func(s *Store) { s.mustAdd(t, []byte("last"), "ann1") })
	if _, err := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"ann1"}, Body: []byte("lost")}); !errors.Is(err, storage.ErrReopening) {
		t.Fatalf("Add on a failing disk: %v; want %v", err, storage.ErrReopening)
	}
	awaitReadOnly(t, s)
	for name, err := range map[string]error{
		"Ready":        s.Mailbox().Ready(t.Context()),
		"SetPolicy":    s.setPolicy(t, "ann", 1, "lost"),
		"CheckWriting": s.CheckWriting(t.Context()),
	} {
		if !errors.Is(err, storage.ErrBroken) {
			t.Errorf("%s on a failing disk: %v; want %v", name, err, storage.ErrBroken)
		}
	}
	if n := len(listIDs(t, s, "ann1")); n != 8 {
		t.Errorf("%d messages can be read; want 8", n)
	}
	if err := s.Close(); err != nil {
		t.Errorf("Close: %v", err)
	}
	again := mustOpen(t, path, o)
	again.mustAdd(t, []byte("kept"), "ann1")
	if n := len(listIDs(t, again, "ann1")); n != 9 {
		t.Errorf("%d messages after a restart; want 9", n)
	}
}

// awaitReadOnly waits until writing has failed too often.
func awaitReadOnly(t *testing.T, s *Store) {
	t.Helper()
	for err := error(storage.ErrReopening); !errors.Is(err, storage.ErrBroken); err = s.CheckWriting(t.Context()) {
		if !errors.Is(err, storage.ErrReopening) {
			t.Fatalf("CheckWriting: %v; want %v", err, storage.ErrBroken)
		}
	}
}
