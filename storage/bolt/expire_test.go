package bolt

import (
	"bytes"
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
)

func openListing(t *testing.T, folder string, o Options) (*Store, *clock.Fake) {
	t.Helper()
	c := clock.NewFake(time.Now())
	o.Clock, o.ListExpired = c, true
	return mustOpen(t, filepath.Join(folder, "holdmail.db"), o), c
}

func countListed(t *testing.T, s *Store) (n int) {
	t.Helper()
	rows, err := s.Rows().Range(t.Context(), storage.ExpiredRows, storage.ExpiredRows+"\xff", 1<<20)
	must(t, err)
	for _, row := range rows {
		some, err := storage.ParseExpired(row.Value)
		must(t, err)
		n += len(some)
	}
	return n
}

func TestListingExpiredMailCostsNoCommit(t *testing.T) {
	bothWays(t, testListingExpiredMailCostsNoCommit)
}

func testListingExpiredMailCostsNoCommit(t *testing.T, o Options) {
	s, c := openListing(t, t.TempDir(), o)
	s.mustAdd(t, []byte("old"), "ann")
	writes := s.countWrites(t, func() {
		must(t, errors.Join(s.Mailbox().RemoveExpired(t.Context()), s.Hooks().RemoveExpired(t.Context())))
		c.Advance(time.Hour)
		s.mustAdd(t, []byte("new"), "ann")
	})
	if listed := countListed(t, s); writes != 1 || listed != 1 {
		t.Errorf("%d commits and records have listed %d copies; want 1 and 1", writes, listed)
	}
}

func TestARemovalThatIsRolledBackListsNothing(t *testing.T) {
	bothWays(t, testARemovalThatIsRolledBackListsNothing)
}

func testARemovalThatIsRolledBackListsNothing(t *testing.T, o Options) {
	synctest.Test(t, func(t *testing.T) {
		s, c := openListing(t, t.TempDir(), o)
		s.mustAdd(t, []byte("old"), "ann")
		c.Advance(time.Hour)
		must(t, s.together(t, (*txn).expireOnce, func(*txn) error { return errors.New("makes the other task run again") })[0])
		if n := countListed(t, s); n != 1 {
			t.Errorf("%d copies are listed; want 1", n)
		}
	})
}

func TestListedMailLeavesAStoreEmpty(t *testing.T) {
	s, c := openListing(t, t.TempDir(), smallOptions())
	s.mustAdd(t, []byte("old"), "ann")
	c.Advance(time.Hour)
	must(t, s.Mailbox().RemoveExpired(t.Context()))
	must(t, s.Close())
	if empty, err := IsEmpty(s.file.Path()); !empty {
		t.Errorf("IsEmpty = %v, %v", empty, err)
	}
}

func TestADamagedPageOfTheRowsDoesNotStopExpiry(t *testing.T) {
	bothWays(t, testADamagedPageOfTheRowsDoesNotStopExpiry)
}

func testADamagedPageOfTheRowsDoesNotStopExpiry(t *testing.T, o Options) {
	s, c := openListing(t, t.TempDir(), o)
	text := bytes.Repeat([]byte("a row "), 400)
	must(t, s.Rows().Change(t.Context(), storage.RowChange{Set: []storage.Row{{Key: "a", Value: text}}}))
	for range 40 {
		s.mustAdd(t, []byte("old"), "ann")
	}
	if zeroPages(t, s, text) == 0 {
		t.Fatal("no page was damaged")
	}
	c.Advance(time.Hour)
	s.mustAdd(t, []byte("new"), "ann")
	must(t, s.Mailbox().RemoveExpired(t.Context()))
	if f, err := s.Totals(t.Context()); err != nil || f.Messages != 1 || s.file.Damages.Count() != 1 {
		t.Errorf("the totals are %+v, %v, with %d damages; want one message and one damage", f, err, s.file.Damages.Count())
	}
}

func TestShortenedMailIsCheckedAndSalvaged(t *testing.T) {
	s, _ := openListing(t, t.TempDir(), smallOptions())
	_, err := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: []byte("mail"), Source: storage.Source{Onion: true}, Shortened: true})
	must(t, errors.Join(err, s.Close()))
	_, err = Salvage(t.Context(), s.file.Path(), s.file.Path()+".new", s.opts, func(line string) { t.Error("lost:", line) })
	must(t, err)
	s = mustOpen(t, s.file.Path()+".new", s.opts)
	if _, damaged := mustCheck(t, s); len(damaged) > 0 {
		t.Errorf("Check = %q", damaged)
	}
	var shortened bool
	for m, err := range s.Mailbox().List(t.Context(), "ann", "") {
		must(t, err)
		shortened = m.Shortened
	}
	if onion := s.shares.Load().onion; !shortened || onion.Messages != 1 {
		t.Errorf("Shortened is %v, and the share of Tor is %+v; want true and one message", shortened, onion)
	}
}
