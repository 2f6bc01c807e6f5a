package owners_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
)

func TestAChangeInPlaceIsNoticedWithTheSameSizeAndTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path, modified := filepath.Join(t.TempDir(), "owners"), time.Now()
		write := func(owner did.ID) {
			if err := os.WriteFile(path, []byte(owner), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := os.Chtimes(path, modified, modified); err != nil {
				t.Fatal(err)
			}
		}
		write(ann)
		f, err := owners.OpenFile(path, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		write(bob)
		time.Sleep(time.Second)
		if f.Keeps(ann) || !f.Keeps(bob) {
			t.Errorf("keeps ann: %t, bob: %t; want only bob", f.Keeps(ann), f.Keeps(bob))
		}
	})
}
