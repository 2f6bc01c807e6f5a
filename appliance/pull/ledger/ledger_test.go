package ledger

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// Open uses a random key, and nothing may be encrypted with that one.
func TestADeliveryCanBeReadAfterARestart(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ledger.db")
	key, err := seal.NewKey(false)
	if err != nil {
		t.Fatal(err)
	}
	l, j := openWith(t, path, key)
	saved := journal.Entry{ID: "1", Arrived: time.Now(), Sealed: []byte("sealed"), Targets: []journal.Target{{State: journal.Waiting}}}
	if err := errors.Join(j.Save(time.Now(), &saved), l.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Journal(key); !errors.Is(err, os.ErrClosed) {
		t.Errorf("Journal after Close = %v, want %v", err, os.ErrClosed)
	}
	l, j = openWith(t, path, key)
	defer l.Close()
	if got, err := j.Find(saved.Number); err != nil || got.ID != saved.ID || !got.Waits() {
		t.Errorf("Find = %+v, %v; want the waiting delivery", got, err)
	}
}

func openWith(t testing.TB, path string, key seal.Key) (*Ledger, *journal.Journal) {
	t.Helper()
	l, err := Open(path, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	j, err := l.Journal(key)
	if err != nil {
		t.Fatal(err)
	}
	return l, j
}
