//go:build slow

package bolt

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
)

// fillWithDeliveries adds deliveries of size bytes to one hook until the disk is full.
func fillWithDeliveries(t *testing.T, s *Store, size int) (ids []string) {
	t.Helper()
	for len(ids) < 100_000 {
		id, err := s.deliver(t, make([]byte, size), "hook")
		if errors.Is(err, storage.ErrDiskFull) {
			return ids
		}
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, id)
	}
	t.Fatal("100,000 deliveries did not fill the disk")
	return nil
}

func TestRemoveDeliveriesWorksWhenTheDiskIsFull(t *testing.T) {
	for _, size := range []int{600, 5000, 300_000} {
		t.Run(fmt.Sprint("deliveries of ", size), func(t *testing.T) {
			disk := mountDisk(t, 32<<20)
			path := filepath.Join(disk, "holdmail.db")
			s := mustOpen(t, path, smallOptions())
			kept := s.mustDeliver(t, []byte("first"), "other")
			s.mustRemove(t, "ann", s.mustAdd(t, make([]byte, 2<<20), "ann")) // makes the file grow
			remove := fillDisk(t, disk)
			ids := fillWithDeliveries(t, s, size)
			if len(ids) < 2 {
				t.Fatalf("the file has space for %d deliveries of %d bytes, want at least 2", len(ids), size)
			}
			if err := s.Close(); err != nil { // a store must also start on a full disk
				t.Fatal(err)
			}
			s = mustOpen(t, path, smallOptions())
			for i, id := range ids {
				if n, err := s.Hooks().Remove(t.Context(), []string{id}); n != 1 || err != nil {
					t.Fatalf("acknowledgement %d of %d on a full disk: %d, %v", i+1, len(ids), n, err)
				}
			}
			// Deliveries can use the freed space at once.
			if again := fillWithDeliveries(t, s, size); len(again) < len(ids)*8/10 {
				t.Errorf("%d deliveries fit where %d were removed", len(again), len(ids))
			}
			remove()
			s.mustDeliver(t, make([]byte, size), "hook")
			if n, err := s.Hooks().Remove(t.Context(), []string{kept}); n != 1 || err != nil {
				t.Errorf("removing the first delivery: %d, %v", n, err)
			}
			if _, err := s.Recount(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestExpiredMailAndDeliveriesReplaceEachOtherWhenTheDiskIsFull(t *testing.T) {
	disk := mountDisk(t, 16<<20)
	o := smallOptions()
	c := clock.NewFake(time.Now())
	o.Clock = c
	s := mustOpen(t, filepath.Join(disk, "holdmail.db"), o)
	s.mustRemove(t, "ann", s.mustAdd(t, make([]byte, 2<<20), "ann")) // makes the file grow
	fillDisk(t, disk)
	old := fillWithDeliveries(t, s, 5000)
	if len(old) < 100 {
		t.Fatalf("%d deliveries fit into 2 MiB, want at least 100", len(old))
	}
	for i, fill := range []func() []string{
		func() []string { return fillWithDeliveries(t, s, 5000) },
		func() []string { return fillWithMail(t, s, 5000) },
		func() []string { return fillWithDeliveries(t, s, 5000) },
	} {
		c.Advance(time.Hour)
		if young := fill(); len(young) < len(old)*8/10 {
			t.Errorf("round %d: %d fit where %d had expired", i, len(young), len(old))
		}
	}
	if _, err := s.Recount(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestRemoveDeliveriesOfManyHooksWorksWhenTheDiskIsFull(t *testing.T) {
	disk := mountDisk(t, 16<<20)
	s := mustOpen(t, filepath.Join(disk, "holdmail.db"), smallOptions())
	s.mustRemove(t, "ann", s.mustAdd(t, make([]byte, 2<<20), "ann")) // makes the file grow
	var ids []string
	for i := range 600 {
		ids = append(ids, s.mustDeliver(t, make([]byte, 600), fmt.Sprint("hook ", i)))
	}
	fillDisk(t, disk)
	fillWithDeliveries(t, s, 5000)
	if n, err := s.Hooks().Remove(t.Context(), ids); n != len(ids) || err != nil {
		t.Errorf("acknowledging %d on a full disk: %d, %v", len(ids), n, err)
	}
	if _, err := s.Recount(t.Context()); err != nil {
		t.Error(err)
	}
}

// The home computer registers its hooks before it fetches, so registering the same hooks
// again must work on a full disk. Registering more hooks may fail, and then changes nothing.
func TestRegisterWhenTheDiskIsFull(t *testing.T) {
	disk := mountDisk(t, 16<<20)
	s := mustOpen(t, filepath.Join(disk, "holdmail.db"), smallOptions())
	all := make([]storage.Hook, 10_000)
	for i := range all {
		all[i] = storage.Hook{byte(i), byte(i >> 8)}
	}
	const known, more = 1000, 1500
	if err := s.Hooks().Register(t.Context(), all[:known]); err != nil {
		t.Fatal(err)
	}
	s.mustRemove(t, "ann", s.mustAdd(t, make([]byte, 2<<20), "ann")) // makes the file grow
	fillDisk(t, disk)
	ids := fillWithDeliveries(t, s, 300_000)
	ids = append(ids, fillWithDeliveries(t, s, 600)...)
	if err := s.Hooks().Register(t.Context(), all[:known]); err != nil {
		t.Errorf("registering the same hooks on a full disk: %v", err)
	}
	if err := s.Hooks().Register(t.Context(), all); !errors.Is(err, storage.ErrDiskFull) {
		t.Errorf("registering 10,000 hooks on a full disk: %v, want %v", err, storage.ErrDiskFull)
	}
	if kept, err := s.Hooks().Registered(t.Context()); len(kept) != known || err != nil {
		t.Errorf("%d hooks are registered, %v; want %d", len(kept), err, known)
	}
	if n, err := s.Hooks().Remove(t.Context(), ids); n != len(ids) || err != nil {
		t.Errorf("Remove = %d, %v; want %d", n, err, len(ids))
	}
	if err := s.Hooks().Register(t.Context(), all[:more]); err != nil {
		t.Errorf("registering more hooks when space is free again: %v", err)
	}
}
