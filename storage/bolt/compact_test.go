package bolt

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/internal/sparsetest"
)

// wantOnly fails if the folder of the store has other files.
func wantOnly(t *testing.T, path string) {
	t.Helper()
	if files, err := os.ReadDir(filepath.Dir(path)); err != nil || len(files) != 1 {
		t.Errorf("the folder of the store has %v, %v; want only the store", files, err)
	}
}

func fileBytes(t testing.TB, path string) int64 {
	t.Helper()
	st, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return st.Size()
}

func mustCompact(t *testing.T, s *Store) Compacted {
	t.Helper()
	done, err := s.Compact(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return done
}

func TestCompactGivesFreeSpaceBackToTheDisk(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, smallOptions())
	kept := s.mustAdd(t, []byte("kept"), "ann", "bob")
	var ids []string
	for range 60 {
		ids = append(ids, s.mustAdd(t, make([]byte, 1<<20), "cid")...)
	}
	s.mustRemove(t, "cid", ids)
	before := fileBytes(t, path)
	done := mustCompact(t, s)
	if after := fileBytes(t, path); before < 60<<20 || after > 8<<20 || done.Before != before || done.After != after {
		t.Errorf("the file had %d bytes and has %d; %+v", before, after, done)
	}
	wantOnly(t, path)
	s.mustAdd(t, []byte("new"), "ann")
	s.mustRemove(t, "ann", kept[:1])
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = mustOpen(t, path, smallOptions())
	wantMail(t, s, "ann", []byte("new"))
	wantMail(t, s, "bob", []byte("kept"))
	if _, err := s.Recount(t.Context()); err != nil {
		t.Error(err)
	}
}

// Four clients add and remove mail of all sizes while the store is compacted again and again.
func TestCompactLosesNothingThatArrivesMeanwhile(t *testing.T) {
	o := smallOptions()
	o.Caps.TotalBytes, o.Caps.RecipientBytes = 1<<30, 1<<30
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	var g sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	kept := make([][]string, 4)
	for i := range kept {
		name := fmt.Sprint("ann", i)
		g.Go(func() {
			// Beside a slow compaction, more deposits would reach the caps.
			for n := 0; ctx.Err() == nil && n < 2000; n++ {
				ids := s.mustAdd(t, make([]byte, n%50*1000), name, "dan")
				if kept[i] = append(kept[i], ids[0]); n%3 > 0 {
					s.mustRemove(t, name, kept[i][:1])
					kept[i] = kept[i][1:]
				}
			}
		})
	}
	for range 4 {
		mustCompact(t, s)
	}
	stop()
	g.Wait()
	for i, want := range kept {
		if got := listIDs(t, s, fmt.Sprint("ann", i)); !slices.Equal(got, want) {
			t.Errorf("%d messages are there, want %d", len(got), len(want))
		}
	}
	if _, err := s.Recount(t.Context()); err != nil {
		t.Error(err)
	}
}

// copyFolder copies the files that a crash would leave at this moment.
func copyFolder(t testing.TB, path string) (copied string) {
	t.Helper()
	folder := t.TempDir()
	if err := sparsetest.CopyFolder(folder, filepath.Dir(path)); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(folder, filepath.Base(path))
}

func TestACrashWhileTheFileIsReplacedLeavesTheStore(t *testing.T) {
	path, o := filepath.Join(t.TempDir(), "holdmail.db"), smallOptions()
	var before string
	o.tuning.Compacted = func(_, _ *bbolt.DB) { before = copyFolder(t, path) }
	s := mustOpen(t, path, o)
	s.mustAdd(t, []byte("mail"), "ann")
	s.beginOverlay(t)
	mustCompact(t, s)
	s.mustAdd(t, []byte("more"), "ann")
	s.awaitWriter(t)
	for _, tt := range []struct {
		path string
		want [][]byte
	}{
		{before, [][]byte{[]byte("mail")}},
		{copyFolder(t, path), [][]byte{[]byte("mail"), []byte("more")}},
	} {
		crashed := mustOpen(t, tt.path, smallOptions())
		wantMail(t, crashed, "ann", tt.want...)
		if _, err := crashed.Recount(t.Context()); err != nil {
			t.Error(err)
		}
		wantOnly(t, tt.path)
	}
}
