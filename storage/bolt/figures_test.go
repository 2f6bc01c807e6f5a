package bolt

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/clock"
)

func TestFigures(t *testing.T) {
	o := smallOptions()
	now := time.Now().UTC().Truncate(time.Millisecond)
	c := clock.NewFake(now)
	o.Clock = c
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	want := func(mailboxes int, messages int64, oldest time.Time) {
		t.Helper()
		f, err := s.Figures(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if f.Mailboxes != mailboxes || f.Messages != messages || !f.Oldest.Equal(oldest) {
			t.Errorf("Figures has %d mailboxes, %d messages, the oldest of %v; want %d, %d, %v", f.Mailboxes, f.Messages, f.Oldest, mailboxes, messages, oldest)
		}
		if f.FileBytes < diskspace.MinGrowth || f.FreeBytes <= 0 || f.FreeBytes > f.FileBytes || f.DiskFree <= 0 {
			t.Errorf("Figures = %+v: a size cannot be right", f)
		}
	}
	want(0, 0, time.Time{})

	s.mustAdd(t, []byte("first"), "ann", "bob")
	c.Advance(time.Minute)
	second := s.mustAdd(t, []byte("second"), "ann")
	s.mustAdd(t, []byte("third"), "cid")
	want(3, 4, now)

	// Expired messages count until a deposit removes them.
	c.Advance(time.Hour - time.Minute)
	want(3, 4, now)

	if _, err := s.Mailbox().Remove(t.Context(), "ann", second); err != nil {
		t.Fatal(err)
	}
	s.mustAdd(t, []byte("fourth"), "dan") // removes the first
	want(2, 2, now.Add(time.Minute))
}

func TestTheNumberOfMailboxesIsKeptOverARestart(t *testing.T) {
	bothWays(t, testTheNumberOfMailboxesIsKeptOverARestart)
}

func testTheNumberOfMailboxesIsKeptOverARestart(t *testing.T, o Options) {
	for _, older := range []bool{false, true} {
		path := filepath.Join(t.TempDir(), "holdmail.db")
		s := mustOpen(t, path, o)
		s.mustAdd(t, []byte("first"), "ann", "bob")
		s.mustAdd(t, []byte("second"), "bob", "cid")
		if older { // it saves the shares without the number
			s.shares.Load().mailboxes = storage.Totals{}
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if f, err := mustOpen(t, path, o).Figures(t.Context()); err != nil || f.Mailboxes != 3 {
			t.Errorf("closed by an older holdmail: %v; %d mailboxes, %v; want 3", older, f.Mailboxes, err)
		}
	}
}

// damageFirstEntry gives the first entry of the index a wrong length.
func damageFirstEntry(tx *layered.Tx) error {
	index := tx.Bucket(format.MailIndexBucket)
	c := index.Cursor()
	for k, _ := c.First(); k != nil; k, _ = c.Next() {
		if _, totals := format.MailLayout.TotalsOwner(k); !totals {
			return index.Put(k, []byte{1})
		}
	}
	return errors.New("the index has no entry")
}

func TestADamagedEntryHidesNoOtherMailFromTheCount(t *testing.T) {
	bothWays(t, testADamagedEntryHidesNoOtherMailFromTheCount)
}

func testADamagedEntryHidesNoOtherMailFromTheCount(t *testing.T, o Options) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, o)
	s.mustAdd(t, []byte("mail"), "ann", "bob", "cid")
	s.changePages(t, damageFirstEntry)
	s.shares.Store(&shareTotals{}) // the next start counts, as after a crash or an upgrade
	must(t, s.Close())
	s = mustOpen(t, path, o)
	f, err := s.Figures(t.Context())
	if shared := s.shares.Load().newOwners.Messages; err != nil || f.Mailboxes != 3 || f.Damaged != 1 || shared != 2 {
		t.Errorf("%d mailboxes, %d damages, %d messages in the share, %v; want 3, 1 and 2", f.Mailboxes, f.Damaged, shared, err)
	}
}

// The pages of the index are lost, so figures that read them would report damage.
func TestFiguresDoNotReadTheIndexOfTheMail(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	const mailboxes = 500
	var names []string
	for i := range mailboxes {
		names = append(names, fmt.Sprint(i))
	}
	s.mustAdd(t, []byte("mail"), names...)
	if n := zeroPages(t, s, format.MailLayout.OwnerTotalsKey(format.OwnerOf("7"))); n == 0 {
		t.Fatal("no page was damaged")
	}
	if f, err := s.Figures(t.Context()); err != nil || f.Mailboxes != mailboxes || f.Damaged != 0 {
		t.Errorf("Figures = %+v, %v; want %d mailboxes and no damage", f, err, mailboxes)
	}
}

func TestAStoreInMemoryHasNoDisk(t *testing.T) {
	s, err := OpenMemory(smallOptions())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	if f, err := s.Figures(t.Context()); err != nil || f.DiskFree != 0 {
		t.Errorf("a store in memory has %d bytes of disk, %v", f.DiskFree, err)
	}
}

func TestFiguresOfAClosedStore(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Figures(t.Context()); !errors.Is(err, storage.ErrClosed) {
		t.Errorf("Figures = %v, want %v", err, storage.ErrClosed)
	}
}

func BenchmarkGrowthFigures(b *testing.B) {
	for _, mailboxes := range []int{1000, 10_000} {
		b.Run(fmt.Sprint(mailboxes), func(b *testing.B) {
			s := benchStore(b)
			s.hold(b, mailboxes, 64, mailboxes)
			for b.Loop() {
				if _, err := s.Figures(b.Context()); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// Version 9 saves the number of mailboxes. Those of an older file are counted.
func TestOpenVersion9(t *testing.T) {
	for _, name := range []string{"version8-closed", "version8-crashed", "version9-closed", "version9-crashed"} {
		s := mustOpen(t, unpack(t, name+".db.gz", t.TempDir()), everyKindOptions())
		if f, err := s.Figures(t.Context()); err != nil || f.Mailboxes != 3 {
			t.Errorf("%s: %d mailboxes, %v; want 3", name, f.Mailboxes, err)
		}
		if _, err := s.Recount(t.Context()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
