//go:build slow

package bolt

import (
	"errors"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/internal/disk/disktest"
)

// The files that a store is made from stay on the disk, so it must share no blocks with them.
func TestRemoveWorksOnAFullBtrfs(t *testing.T) {
	folder := disktest.Btrfs(t)
	path, salvaged := filepath.Join(folder, "holdmail.db"), filepath.Join(folder, "salvaged.db")
	s := mustOpen(t, path, smallOptions())
	var ids []string
	for range 40 {
		ids = append(ids, s.mustAdd(t, make([]byte, 30_000), "ann")...)
	}
	removeTen := func(what string) {
		t.Helper()
		defer disktest.Fill(t, folder)()
		for _, id := range ids[:10] {
			if n, err := s.Mailbox().Remove(t.Context(), "ann", []string{id}); n != 1 || err != nil {
				t.Fatalf("removing from %s store: %d, %v; want 1", what, n, err)
			}
		}
		ids = ids[10:]
	}
	removeTen("a new")

	if _, err := s.Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	removeTen("a compacted")

	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := Salvage(t.Context(), path, salvaged, smallOptions(), func(lost string) { t.Error("lost:", lost) }); err != nil {
		t.Fatal(err)
	}
	r := mustPrepare(t, salvaged, path)
	_, err := r.Replace()
	if err := errors.Join(err, r.Close()); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{salvaged, path} {
		if err := disktest.OverwriteWhenFull(t, file); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
	s = mustOpen(t, path, smallOptions())
	removeTen("a restored")
}

func TestAStoreFillsStartsAndEmptiesOnAFullBtrfs(t *testing.T) {
	folder := disktest.Btrfs(t)
	path := filepath.Join(folder, "holdmail.db")
	s := mustOpen(t, path, smallOptions())
	s.mustRemove(t, "ann", s.mustAdd(t, make([]byte, 2<<20), "ann")) // makes the file grow
	disktest.Fill(t, folder)
	ids := fillWithMail(t, s, 100_000)
	if err := s.Close(); err != nil || len(ids) < 10 {
		t.Fatalf("Close: %v, after %d deposits; want nil after at least 10", err, len(ids))
	}
	s = mustOpen(t, path, smallOptions())
	for i, id := range ids {
		if n, err := s.Mailbox().Remove(t.Context(), "ann", []string{id}); n != 1 || err != nil {
			t.Fatalf("removal %d of %d: %d, %v; want 1", i+1, len(ids), n, err)
		}
	}
	s.mustAdd(t, make([]byte, 100_000), "ann")
}

func TestANewJournalChangesOnAFullBtrfs(t *testing.T) {
	path := filepath.Join(disktest.Btrfs(t), "journal.db")
	db, err := boltfile.Open(path, bbolt.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(db.Close(), disktest.OverwriteWhenFull(t, path)); err != nil {
		t.Error(err)
	}
}
