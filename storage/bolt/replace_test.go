package bolt

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/storage"
)

// Readers and senders notice nothing while the file is replaced.
func TestFileIsReplacedWhileTheStoreIsUsed(t *testing.T) {
	bothWays(t, testFileIsReplacedWhileTheStoreIsUsed)
}

func testFileIsReplacedWhileTheStoreIsUsed(t *testing.T, o Options) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	body := bytes.Repeat([]byte("letter"), 1000)
	s.mustAdd(t, body, "ann")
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
		for m, err := range s.Mailbox().List(t.Context(), "ann", "") {
			if err != nil {
				return err
			}
			var got bytes.Buffer
			if _, err := m.Body.WriteTo(&got); err != nil || !bytes.Equal(got.Bytes(), body) {
				t.Errorf("a body of %d bytes, %v; want %d", got.Len(), err, len(body))
			}
		}
		return nil
	})
	use(func() error { _, err := s.Figures(t.Context()); return err })
	use(func() error { return s.Mailbox().Ready(t.Context()) })
	use(func() error {
		ids, err := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"bob"}, Body: body})
		if err == nil {
			_, err = s.Mailbox().Remove(t.Context(), "bob", ids)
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
	if got, err := s.Recount(t.Context()); err != nil || got.Messages != 1 {
		t.Errorf("the store has %+v, %v; want one message", got, err)
	}
}

// While no commit is recorded, the next repair accepts the new file. With one, it would take that file for the work of
// another process, and the store would stay closed.
func TestFailedSwitchToANewFileRecordsNoCommit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, smallOptions())
	s.mustAdd(t, []byte("letter"), "ann")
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
