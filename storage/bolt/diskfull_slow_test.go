//go:build slow

package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/disktest"
	"github.com/holdmail/holdmail/storage/redo"
)

// mountDisk mounts a tmpfs of the given size. This needs root.
func mountDisk(t *testing.T, size int) string {
	t.Helper()
	path := t.TempDir()
	if err := unix.Mount("holdmail-test", path, "tmpfs", 0, fmt.Sprint("size=", size)); err != nil {
		t.Fatalf("mounting a small disk (tests of a full disk run as root): %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(path, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return path
}

// fillDisk writes a file until the disk is full.
func fillDisk(t *testing.T, folder string) (remove func()) {
	t.Helper()
	path := filepath.Join(folder, "other file")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for size := 1 << 20; size > 0; {
		if _, err := f.Write(make([]byte, size)); errors.Is(err, unix.ENOSPC) {
			size /= 2
		} else if err != nil {
			t.Fatal(err)
		}
	}
	return func() {
		if err := os.Remove(path); err != nil {
			t.Error(err)
		}
	}
}

// fillWithMail deposits bodies of size bytes for ann until the disk is full.
func fillWithMail(t *testing.T, s *Store, size int) (ids []string) {
	t.Helper()
	for len(ids) < 100_000 {
		got, err := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: make([]byte, size)})
		if errors.Is(err, storage.ErrDiskFull) {
			return ids
		}
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, got...)
	}
	t.Fatal("100,000 deposits did not fill the disk")
	return nil
}

// wantRoomAgain fails the test unless removals on a full disk have made room for most of what they have removed. before is
// the free space without all of it.
func wantRoomAgain(t *testing.T, s *Store, before int64, removed int, fill func() []string) {
	t.Helper()
	if free := s.file.Space().FreeBytes(); free < before*9/10 {
		t.Errorf("%d bytes are free after the removals, and %d were before the deposits", free, before)
	}
	want := removed * 8 / 10
	if s.opts.isLogged() { // the commit of an overlay has filled its pages better than lone commits do now
		want = removed / 2
	}
	if again := fill(); len(again) < want {
		t.Errorf("%d fit where %d were removed", len(again), removed)
	}
}

func TestRemoveWorksWhenTheDiskIsFull(t *testing.T) {
	bothWays(t, testRemoveWorksWhenTheDiskIsFull)
}

func testRemoveWorksWhenTheDiskIsFull(t *testing.T, o Options) {
	for _, size := range []int{600, 5000, 300_000} {
		t.Run(fmt.Sprint("bodies of ", size), func(t *testing.T) {
			disk := mountDisk(t, 32<<20)
			path := filepath.Join(disk, "holdmail.db")
			s := mustOpen(t, path, o)
			kept := s.mustAdd(t, []byte("first"), "bob")
			s.mustRemove(t, "ann", s.mustAdd(t, make([]byte, 2<<20), "ann")) // makes the file grow
			remove := fillDisk(t, disk)
			free := s.file.Space().FreeBytes()
			ids := fillWithMail(t, s, size)
			if len(ids) < 2 {
				t.Fatalf("the file has space for %d bodies of %d bytes, want at least 2", len(ids), size)
			}
			if err := s.Mailbox().Ready(t.Context()); size == 600 && !errors.Is(err, storage.ErrDiskFull) {
				t.Errorf("Ready on a full disk: %v; want %v", err, storage.ErrDiskFull)
			}
			if err := s.Close(); err != nil { // a store must also start on a full disk
				t.Fatal(err)
			}
			s = mustOpen(t, path, o)
			for i, id := range ids {
				if n, err := s.Mailbox().Remove(t.Context(), "ann", []string{id}); n != 1 || err != nil {
					t.Fatalf("acknowledgement %d of %d on a full disk: %d, %v", i+1, len(ids), n, err)
				}
			}
			// Deposits can use the freed space at once.
			wantRoomAgain(t, s, free, len(ids), func() []string { return fillWithMail(t, s, size) })
			remove()
			s.mustAdd(t, make([]byte, size), "ann")
			if n, err := s.Mailbox().Remove(t.Context(), "bob", kept); n != 1 || err != nil {
				t.Errorf("removing the first message: %d, %v", n, err)
			}
			if _, err := s.Recount(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestExpiredMailIsReplacedWhenTheDiskIsFull(t *testing.T) {
	disk := mountDisk(t, 16<<20)
	o := smallOptions()
	c := clock.NewFake(time.Now())
	o.Clock = c
	s := mustOpen(t, filepath.Join(disk, "holdmail.db"), o)
	s.mustRemove(t, "ann", s.mustAdd(t, make([]byte, 2<<20), "ann")) // makes the file grow
	fillDisk(t, disk)
	old := fillWithMail(t, s, 5000)
	c.Advance(time.Hour)
	if young := fillWithMail(t, s, 5000); len(young) < len(old)*8/10 {
		t.Errorf("%d deposits fit where %d messages had expired", len(young), len(old))
	}
	if len(old) < 100 {
		t.Errorf("%d deposits fit into 2 MiB, want at least 100", len(old))
	}
	if n := len(listIDs(t, s, "ann")); n == 0 || n > len(old) {
		t.Errorf("%d messages are left", n)
	}
}

func TestDepositsLeaveTheDiskFloorFree(t *testing.T) {
	disk := mountDisk(t, 32<<20)
	o := smallOptions()
	o.DiskFloor = 8 << 20
	s := mustOpen(t, filepath.Join(disk, "holdmail.db"), o)
	fillWithMail(t, s, 100_000)
	var st unix.Statfs_t
	if err := unix.Statfs(disk, &st); err != nil {
		t.Fatal(err)
	}
	if left := int64(st.Bavail) * int64(st.Frsize); left < o.DiskFloor || left > o.DiskFloor+2*diskspace.MinGrowth {
		t.Errorf("deposits left %d bytes of the disk free; the floor is %d", left, o.DiskFloor)
	}
}

func TestFileHasNoHoles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, smallOptions())
	for i := range 40 {
		s.mustAdd(t, bytes.Repeat([]byte("x"), 10_000*i), "ann")
	}
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		t.Fatal(err)
	}
	if st.Blocks*512 < st.Size {
		t.Errorf("the file has %d bytes, of which %d are allocated", st.Size, st.Blocks*512)
	}
}

func TestRestartsAndRefusedDepositsDoNotGrowTheFile(t *testing.T) {
	bothWays(t, testRestartsAndRefusedDepositsDoNotGrowTheFile)
}

func testRestartsAndRefusedDepositsDoNotGrowTheFile(t *testing.T, o Options) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	o.Caps.TotalMessages = 100
	size := func() int64 {
		st, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		return st.Size()
	}
	var sizes []int64
	for range 10 { // restarts
		s := mustOpen(t, path, o)
		s.mustAdd(t, []byte("one"), "ann")
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		sizes = append(sizes, size())
	}
	before, most := size(), int64(4<<20)
	if o.isLogged() { // the second start makes room behind the pages of the first log
		most += redo.Size + diskspace.MinGrowth
	}
	if before > most || before != sizes[1] {
		t.Errorf("ten restarts with one message each left files of %d bytes; want at most %d, and no growth after the second", sizes, most)
	}
	s := mustOpen(t, path, o)
	many := make([]string, 1000)
	for i := range many {
		many[i] = fmt.Sprint("recipient ", i)
	}
	var g sync.WaitGroup
	for range 64 { // all exceed a cap
		g.Go(func() {
			if _, err := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: many, Body: make([]byte, 40_000)}); !errors.Is(err, storage.ErrFull) {
				t.Errorf("an envelope over the cap: %v; want %v", err, storage.ErrFull)
			}
		})
	}
	g.Wait()
	if after := size(); after != before {
		t.Errorf("refused deposits grew the file from %d to %d bytes", before, after)
	}
}

// A deposit that needs expired mail to be removed must not delay other callers for long.
func TestDepositNeedsFewCommitsWhenTheDiskIsFull(t *testing.T) {
	disk := mountDisk(t, 24<<20)
	o := smallOptions()
	c := clock.NewFake(time.Now())
	o.Clock = c
	s := mustOpen(t, filepath.Join(disk, "holdmail.db"), o)
	s.hold(t, 8000, 300, 50)
	c.Advance(time.Hour)
	fillDisk(t, disk)
	before := s.logState(t).commit
	many := make([]string, 1000)
	for i := range many {
		many[i] = fmt.Sprint("recipient ", i)
	}
	_, err := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: many, Body: make([]byte, 4<<20)})
	if commits := s.logState(t).commit - before; commits > 18 {
		t.Errorf("one deposit took %d commits (%v)", commits, err)
	}
	for range 20 { // each retry removes more expired mail, so one succeeds
		if _, err = s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: make([]byte, 50_000)}); err == nil {
			return
		}
	}
	t.Errorf("no deposit succeeded although 8000 messages had expired: %v", err)
}

func TestNotesAndPoliciesCanBeRemovedWhenTheDiskIsFull(t *testing.T) {
	disk := mountDisk(t, 24<<20)
	s := mustOpen(t, filepath.Join(disk, "holdmail.db"), smallOptions())
	noted := storage.Envelope{Recipients: []string{"outbox ann"}, Body: make([]byte, 300), Note: []byte("note")}
	for range 1000 {
		if _, err := s.Mailbox().AddAll(t.Context(), []storage.Envelope{noted, noted}); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.setPolicy(t, "ann", 1, strings.Repeat("policy", 5000)); err != nil {
		t.Fatal(err)
	}
	fillDisk(t, disk)
	fillWithMail(t, s, 600)
	if err := s.setPolicy(t, "bob", 1, strings.Repeat("policy", 5000)); !errors.Is(err, storage.ErrDiskFull) {
		t.Errorf("SetPolicy on a full disk: %v; want %v", err, storage.ErrDiskFull)
	}
	if err := s.setPolicy(t, "ann", 2, ""); err != nil {
		t.Errorf("clearing a policy on a full disk: %v", err)
	}
	ids := s.noteIDs(t)
	for _, id := range ids { // each note grows by 1 KiB
		s.mustSettle(t, id, storage.Settlement{Note: bytes.Repeat([]byte("x"), storage.NoteGrowth)})
	}
	for _, id := range ids {
		s.mustSettle(t, id, storage.Settlement{Remove: []string{"outbox ann"}})
	}
	if left := s.noteIDs(t); len(ids) != 2000 || len(left) != 0 {
		t.Errorf("%d notes, and %d after their removal", len(ids), len(left))
	}
	if _, err := s.Recount(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestUpgradeWorksWhenTheDiskIsFull(t *testing.T) {
	disk := mountDisk(t, 16<<20)
	path, o := unpack(t, "version1-crashed.db.gz", disk), smallOptions()
	raw, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, raw, 0o600)) // a relay leaves no holes in its file
	fillDisk(t, disk)
	o.Clock = clock.NewFake(createdAt())
	s := mustOpen(t, path, o)
	wantMail(t, s, "bob", bytes.Repeat([]byte("large "), 5000))
	if _, err := s.Recount(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestExpiredMailIsListedWhenTheDiskIsFull(t *testing.T) {
	disk := mountDisk(t, 16<<20)
	s, c := openListing(t, disk, smallOptions())
	s.mustRemove(t, "ann", s.mustAdd(t, make([]byte, 1<<20), "ann")) // makes the file grow
	fillDisk(t, disk)
	old := fillWithMail(t, s, 100)
	c.Advance(time.Hour)
	s.mustAdd(t, make([]byte, 5000), "ann")
	must(t, s.Mailbox().RemoveExpired(t.Context()))
	if n := countListed(t, s); n != len(old) || n == 0 {
		t.Errorf("%d of %d messages are listed", n, len(old))
	}
}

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
	bothWays(t, testRemoveDeliveriesWorksWhenTheDiskIsFull)
}

func testRemoveDeliveriesWorksWhenTheDiskIsFull(t *testing.T, o Options) {
	for _, size := range []int{600, 5000, 300_000} {
		t.Run(fmt.Sprint("deliveries of ", size), func(t *testing.T) {
			disk := mountDisk(t, 32<<20)
			path := filepath.Join(disk, "holdmail.db")
			s := mustOpen(t, path, o)
			kept := s.mustDeliver(t, []byte("first"), "other")
			s.mustRemove(t, "ann", s.mustAdd(t, make([]byte, 2<<20), "ann")) // makes the file grow
			remove := fillDisk(t, disk)
			free := s.file.Space().FreeBytes()
			ids := fillWithDeliveries(t, s, size)
			if len(ids) < 2 {
				t.Fatalf("the file has space for %d deliveries of %d bytes, want at least 2", len(ids), size)
			}
			if err := s.Close(); err != nil { // a store must also start on a full disk
				t.Fatal(err)
			}
			s = mustOpen(t, path, o)
			for i, id := range ids {
				if n, err := s.Hooks().Remove(t.Context(), []string{id}); n != 1 || err != nil {
					t.Fatalf("acknowledgement %d of %d on a full disk: %d, %v", i+1, len(ids), n, err)
				}
			}
			// Deliveries can use the freed space at once.
			wantRoomAgain(t, s, free, len(ids), func() []string { return fillWithDeliveries(t, s, size) })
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
