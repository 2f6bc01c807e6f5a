package bolt

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
)

// backedUp returns a store with two messages for ann, and a backup of it from that moment.
func backedUp(t *testing.T) (s *Store, ids []string, backup string) {
	t.Helper()
	s = mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	ids = append(s.mustAdd(t, []byte("removed"), "ann"), s.mustAdd(t, make([]byte, 10_000), "ann", "bob")...)
	if err := s.Challenges().Issue(t.Context(), "spent"); err != nil {
		t.Fatal(err)
	}
	f, err := s.Copy(t.Context(), noProgress)
	return s, ids, save(t, f, err)
}

func mustPrepare(t *testing.T, backup, path string) *Restoration {
	t.Helper()
	r, err := PrepareRestore(t.Context(), backup, path, smallOptions())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	})
	return r
}

func TestARestoreSaysWhatComesBackAndKeepsTheStore(t *testing.T) {
	s, ids, backup := backedUp(t)
	s.mustRemove(t, "ann", ids[:1])
	newer := s.mustAdd(t, []byte("newer"), "ann")
	path := s.file.Path()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	before := content(t, path)
	r := mustPrepare(t, backup, path)
	if !r.Known || len(r.Returning) != 1 || r.Returning[0].ID != ids[0] || r.Returning[0].Bytes != 7 || r.Newer != 1 ||
		r.Held != (storage.Totals{Bytes: 20_007, Messages: 3}) || r.Taken.IsZero() {
		t.Errorf("PrepareRestore = %+v; want that %s comes back and one message is newer", r, ids[0])
	}
	kept, err := r.Replace()
	if err != nil || kept != path+".replaced-1" {
		t.Fatalf("Replace = %q, %v", kept, err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	if got := content(t, kept); !slices.Equal(got, before) {
		t.Error("the store that was replaced has changed")
	}
	restored := mustOpen(t, path, smallOptions())
	if got := listIDs(t, restored, "ann"); !slices.Equal(got, ids[:2]) {
		t.Errorf("the restored store has %v, want %v", got, ids[:2])
	}
	if live, err := restored.Challenges().Consume(t.Context(), "spent"); live || err != nil {
		t.Errorf("a challenge of the time before the backup is live: %v, %v", live, err)
	}
	if next := restored.mustAdd(t, []byte("another"), "ann"); slices.Equal(next, newer) {
		t.Error("another message has an id that was used after the backup")
	}
}

// A wallet that has seen an id ignores other messages with it.
func TestTwoRestoresOfABackupUseDifferentIDs(t *testing.T) {
	_, _, backup := backedUp(t)
	seen := map[string]bool{}
	for range 2 {
		path := filepath.Join(t.TempDir(), "holdmail.db")
		r := mustPrepare(t, backup, path)
		if kept, err := r.Replace(); kept != "" || err != nil || r.Known {
			t.Fatalf("Replace = %q, %v; want no store to keep", kept, err)
		}
		s := mustOpen(t, path, smallOptions())
		for range 10 {
			id := s.mustAdd(t, []byte("new"), "ann")[0]
			if seen[id] {
				t.Fatalf("%s was used twice", id)
			}
			seen[id] = true
		}
		if _, err := s.Recount(t.Context()); err != nil {
			t.Error(err)
		}
	}
}

func TestPrepareRestoreRefuses(t *testing.T) {
	s, _, backup := backedUp(t)
	raw, err := os.ReadFile(backup)
	if err != nil {
		t.Fatal(err)
	}
	write := func(raw []byte) string {
		path := filepath.Join(t.TempDir(), "bad")
		if err := sparsetest.WriteFile(path, raw); err != nil {
			t.Fatal(err)
		}
		return path
	}
	store := newStoreFile(t, true)
	damaged := bytes.Replace(raw, []byte("removed"), make([]byte, 7), 1)
	for _, tt := range []struct {
		name, backup, path string
		want               error // nil for any
	}{
		{"while the relay runs", backup, s.file.Path(), ErrInUse},
		{"the file of a running relay as a backup", s.file.Path(), store, ErrInUse},
		{"a truncated backup", write(raw[:len(raw)/2]), store, nil},
		{"a damaged message", write(damaged), store, storage.ErrDamaged},
		{"another file", write([]byte("hello")), store, nil},
		{"a missing file", backup + "-missing", store, os.ErrNotExist},
	} {
		t.Run(tt.name, func(t *testing.T) {
			before, _ := os.ReadFile(tt.path)
			r, err := PrepareRestore(t.Context(), tt.backup, tt.path, smallOptions())
			if err == nil || tt.want != nil && !errors.Is(err, tt.want) {
				t.Errorf("PrepareRestore = %v, %v; want %v", r, err, tt.want)
			}
			after, _ := os.ReadFile(tt.path)
			files, _ := filepath.Glob(tt.path + ".*")
			if !bytes.Equal(before, after) || len(files) > 0 {
				t.Errorf("the store has changed, or there are files beside it: %v", files)
			}
		})
	}
}

func TestADamagedStoreCanBeReplaced(t *testing.T) {
	s, _, backup := backedUp(t)
	path := s.file.Path()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, 3*pageBytes); err != nil {
		t.Fatal(err)
	}
	r := mustPrepare(t, backup, path)
	if _, err := r.Replace(); err != nil || r.Known {
		t.Errorf("Replace = %v, and the store is known: %v", err, r.Known)
	}
}

func TestARestoreNeverReplacesAStoreThatARelayHasCreatedMeanwhile(t *testing.T) {
	_, _, backup := backedUp(t)
	path := filepath.Join(t.TempDir(), "holdmail.db")
	r := mustPrepare(t, backup, path)
	s := mustOpen(t, path, smallOptions())
	ids := s.mustAdd(t, []byte("new"), "ann")
	if kept, err := r.Replace(); !errors.Is(err, ErrInUse) {
		t.Errorf("Replace = %q, %v; want %v", kept, err, ErrInUse)
	}
	if got := listIDs(t, s, "ann"); !slices.Equal(got, ids) {
		t.Errorf("the store has %v, want %v", got, ids)
	}
}

// A relay removes the prepared copy only after it has created its store.
func TestARestoreNeverReplacesAStoreThatIsNotOpenYet(t *testing.T) {
	_, _, backup := backedUp(t)
	path := filepath.Join(t.TempDir(), "holdmail.db")
	r := mustPrepare(t, backup, path)
	must(t, create(path))
	before := content(t, path)
	if kept, err := r.Replace(); !errors.Is(err, ErrInUse) {
		t.Errorf("Replace = %q, %v; want %v", kept, err, ErrInUse)
	}
	if !slices.Equal(content(t, path), before) {
		t.Error("the new store has changed, want it as it was")
	}
}

func TestAFailedReplaceLeavesTheStore(t *testing.T) {
	_, _, backup := backedUp(t)
	path := newStoreFile(t, true)
	before, r := content(t, path), mustPrepare(t, backup, path)
	must(t, os.Remove(r.copy.Path()))
	_, err := r.Replace()
	must(t, r.Close())
	if !errors.Is(err, os.ErrNotExist) || !slices.Equal(content(t, path), before) {
		t.Errorf("Replace = %v, want %v and the same store", err, os.ErrNotExist)
	}
}
