package file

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
	s := mustOpen(t, newFileOnDisk(t, true), o)
	wantCommits := func(when string, want int) {
		t.Helper()
		if got := s.countWrites(t, func() { must(t, s.Probe(t.Context())) }); got != want {
			t.Errorf("%s: Probe makes %d commits, want %d", when, got, want)
		}
	}
	wantCommits("after Open", 1)
	s.between(t, func() { s.writer.synced = s.writer.synced.Add(-recentCommit) })
	wantCommits("when idle", 1)
	s.between(t, func() { s.writer.synced = s.writer.synced.Add(-recentCommit) })
	s.mustPut(t, []byte("mail"), "ann")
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
	s := mustOpen(t, newFileOnDisk(t, true), o)
	s.beginOverlay(t)
	s.failWrites(t, 100)
	if err := s.Ready(); err != nil {
		t.Fatalf("Ready before any write = %v, want nil", err)
	}
	if err := s.Probe(t.Context()); !errors.Is(err, storage.ErrReopening) {
		t.Errorf("Probe = %v, want %v", err, storage.ErrReopening)
	}
	if err := s.Ready(); err == nil || errors.Is(err, storage.ErrDiskFull) {
		t.Errorf("Ready = %v, want the failed write", err)
	}
}

func TestAFileThatIsGoneTakesOnlyRemovals(t *testing.T) {
	bothWays(t, testAFileThatIsGoneTakesOnlyRemovals)
}

func testAFileThatIsGoneTakesOnlyRemovals(t *testing.T, o Options) {
	path := newFileOnDisk(t, true)
	s := mustOpen(t, path, o)
	ids := s.mustPut(t, []byte("mail"), "bob")
	if err := os.Rename(path, path+".away"); err != nil {
		t.Fatal(err)
	}
	for _, state := range []string{"missing", "another file"} {
		errProbe := s.Probe(t.Context())
		_, errAdd := s.put(t.Context(), []byte("lost"), "bob")
		for _, err := range []error{errProbe, errAdd, s.Ready()} {
			if !errors.Is(err, storage.ErrBroken) {
				t.Errorf("%s: got %v, want %v", state, err, storage.ErrBroken)
			}
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s.mustRemove(t, ids)
	wantValues(t, s, "bob")
	if err := errors.Join(os.Rename(path+".away", path), s.Probe(t.Context())); err != nil {
		t.Fatal(err)
	}
	s.mustPut(t, []byte("kept"), "bob")
}
