package e2e

import (
	"path/filepath"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
)

// checkFile checks the file of a relay that is not running: its pages are intact,
// and its totals equal a recount and the ledger.
func checkFile(t testing.TB, r *relay, l *ledger) {
	t.Helper()
	said := checkRecount(t, r)
	if want := l.totals(); said != want {
		t.Errorf("the file says %+v, its clients %+v", said, want)
	}
}

// checkRecount is checkFile without a ledger. It returns the totals.
func checkRecount(t testing.TB, r *relay) (said storage.Totals) {
	t.Helper()
	store := openFile(t, r)
	defer store.Close()
	checkDeliveries(t, store)
	return compareTotals(t, store)
}

// compareTotals returns the totals of a store, which must equal a recount.
func compareTotals(t testing.TB, store storagetest.Ledger) storage.Totals {
	t.Helper()
	said, err := store.Totals(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	counted, err := store.Recount(t.Context())
	if err != nil || counted != said {
		t.Errorf("the store says %+v, a recount says %+v, %v", said, counted, err)
	}
	return said
}

// checkDeliveries compares the totals of the webhook deliveries with a recount.
func checkDeliveries(t testing.TB, store *bolt.Store) {
	t.Helper()
	said, err := store.Hooks().Totals(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	counted, err := store.Hooks().Recount(t.Context())
	if err != nil || counted != said {
		t.Errorf("the file says %+v, a recount says %+v, %v", said, counted, err)
	}
}

// openFile checks and opens the file of a relay that is not running.
func openFile(t testing.TB, r *relay) *bolt.Store {
	t.Helper()
	checkPages(t, r)
	return openStore(t, r)
}

// openStore opens the file of a relay that is not running, or creates it.
func openStore(t testing.TB, r *relay) *bolt.Store {
	t.Helper()
	store, err := bolt.Open(filepath.Join(r.Dir, "holdmail.db"), bolt.Options{Options: storeOptions()})
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func storeOptions() storage.Options {
	return storage.Options{
		Caps:         storage.Caps{RecipientBytes: 16 << 20, TotalBytes: 256 << 20, RecipientMessages: 10_000, TotalMessages: 500_000, Challenges: 10_000},
		MessageTTL:   7 * 24 * time.Hour,
		ChallengeTTL: 5 * time.Minute,
		Clock:        clock.System{},
	}
}

// checkPages runs bbolt's consistency check on the file of a relay that is not
// running.
func checkPages(t testing.TB, r *relay) {
	t.Helper()
	db, err := bbolt.Open(filepath.Join(r.Dir, "holdmail.db"), 0, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.View(func(tx *bbolt.Tx) error {
		for fault := range tx.Check() {
			t.Error(fault)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
