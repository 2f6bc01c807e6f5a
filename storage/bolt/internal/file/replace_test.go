package file

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"sync"
	"testing"
)

// Readers and senders notice nothing while the file is replaced.
func TestFileIsReplacedWhileTheStoreIsUsed(t *testing.T) {
	bothWays(t, testFileIsReplacedWhileTheStoreIsUsed)
}

func testFileIsReplacedWhileTheStoreIsUsed(t *testing.T, o Options) {
	s := mustOpen(t, newPath(t), o)
	body := bytes.Repeat([]byte("letter"), 1000)
	s.mustPut(t, body, "ann")
	s.beginOverlay(t)
	done := make(chan struct{})
	var g sync.WaitGroup
	use := func(fn func() error) {
		g.Go(func() {
			for {
				if err := fn(); err != nil {
					t.Error(err)
					return
				}
				select {
				case <-done:
					return
				default:
				}
			}
		})
	}
	use(func() error {
		wantValues(t, s, "ann", body)
		return nil
	})
	use(func() error { _, _, err := s.Space().DiskFree(); return err })
	use(func() error { return s.Ready() })
	use(func() error {
		keys, err := s.put(t.Context(), body, "bob")
		if err == nil {
			err = s.remove(t.Context(), keys)
		}
		return err
	})
	for range 20 {
		if _, err := s.Compact(t.Context()); err != nil {
			t.Error(err)
		}
	}
	close(done)
	g.Wait()
	wantValues(t, s, "bob")
	wantWhole(t, s)
}

// While no commit is recorded, the next repair accepts the new file. With one, it would take that file for the work of
// another process, and the store would stay closed.
func TestFailedSwitchToANewFileRecordsNoCommit(t *testing.T) {
	path := newPath(t)
	s := mustOpen(t, path, testOptions())
	s.mustPut(t, []byte("letter"), "ann")
	err := s.betweenCommits(t.Context(), func() error {
		if err := os.Rename(path, path+".away"); err != nil {
			return err
		}
		last := s.writer.committed
		s.writer.committed = 0
		if err := s.useFile(s.db); !errors.Is(err, fs.ErrNotExist) || s.writer.committed != 0 {
			t.Errorf("useFile = %v and records commit %d; want a missing file and no commit", err, s.writer.committed)
		}
		s.writer.committed = last
		return os.Rename(path+".away", path)
	})
	if err != nil {
		t.Fatal(err)
	}
}
