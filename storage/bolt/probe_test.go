package bolt

import (
	"errors"
	"os"
	"testing"

	"github.com/holdmail/holdmail/storage"
)

func TestProbeMakesOneCommitUnlessThereIsARecentOne(t *testing.T) {
	bothWays(t, testProbeMakesOneCommitUnlessThereIsARecentOne)
}

func testProbeMakesOneCommitUnlessThereIsARecentOne(t *testing.T, o Options) {
	s := mustOpen(t, newStoreFile(t, true), o)
	wantCommits := func(when string, want int) {
		t.Helper()
		s.awaitWriter(t)
		before := s.writer.committed
		if err := s.Probe(t.Context()); err != nil || s.writer.committed-before != want {
			t.Errorf("%s: Probe = %v with %d commits, want %d", when, err, s.writer.committed-before, want)
		}
	}
	wantCommits("after Open", 1)
	s.writer.synced = s.writer.synced.Add(-recentCommit)
	wantCommits("when idle", 1)
	s.writer.synced = s.writer.synced.Add(-recentCommit)
	s.mustAdd(t, []byte("mail"), "ann")
	wantCommits("after a deposit", 0)
	if o.isLogged() {
		s.beginOverlay(t)
		wantCommits("after a record", 1)
		wantCommits("after the commit of the overlay", 0)
	}
}

func TestProbeFindsADiskThatCannotBeWritten(t *testing.T) {
	bothWays(t, testProbeFindsADiskThatCannotBeWritten)
}

func testProbeFindsADiskThatCannotBeWritten(t *testing.T, o Options) {
	s := openFailing(t, newStoreFile(t, true), o, 100, func(*Store) {})
	if err := s.Mailbox().Ready(t.Context()); err != nil {
		t.Fatalf("Ready before any write = %v, want nil", err)
	}
	if err := s.Probe(t.Context()); !errors.Is(err, storage.ErrReopening) {
		t.Errorf("Probe = %v, want %v", err, storage.ErrReopening)
	}
	if err := s.Mailbox().Ready(t.Context()); err == nil || errors.Is(err, storage.ErrDiskFull) {
		t.Errorf("Ready = %v, want the failed write", err)
	}
}

func TestAStoreWhoseFileIsGoneHandsOutItsMailAndTakesNoMore(t *testing.T) {
	bothWays(t, testAStoreWhoseFileIsGoneHandsOutItsMailAndTakesNoMore)
}

func testAStoreWhoseFileIsGoneHandsOutItsMailAndTakesNoMore(t *testing.T, o Options) {
	path := newStoreFile(t, true)
	s := mustOpen(t, path, o)
	ids := s.mustAdd(t, []byte("mail"), "bob")
	if err := os.Rename(path, path+".away"); err != nil {
		t.Fatal(err)
	}
	for _, state := range []string{"missing", "another file"} {
		errProbe := s.Probe(t.Context())
		_, errAdd := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"bob"}, Body: []byte("lost")})
		for _, err := range []error{errProbe, errAdd, s.Mailbox().Ready(t.Context())} {
			if !errors.Is(err, storage.ErrBroken) {
				t.Errorf("%s: got %v, want %v", state, err, storage.ErrBroken)
			}
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if n, err := s.Mailbox().Remove(t.Context(), "bob", ids); n != 1 || err != nil {
		t.Errorf("Remove = %d, %v; want 1", n, err)
	}
	if err := errors.Join(os.Rename(path+".away", path), s.Probe(t.Context())); err != nil {
		t.Fatal(err)
	}
	s.mustAdd(t, []byte("kept"), "bob")
}
