//go:build unix

package outbox_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
)

// Windows renames no folder with an open file in it.

func TestASlotDoesNotWriteIntoTheFolderOfTheNextIdentity(t *testing.T) {
	mail, id := filepath.Join(t.TempDir(), "identity.mail"), anID
	box := outbox.In(mail)
	slot := lock(t, box, id)
	if err := os.Rename(mail, mail+"-old"); err != nil {
		t.Fatal(err)
	}
	next := lock(t, box, id)
	defer next.Unlock()
	if slot.Save(outbox.Letter{}, nil) == nil || slot.Remove() == nil {
		t.Error("the slot still changes the folder")
	}
	slot.Unlock()
	if _, err := box.Lock(id); !errors.Is(err, outbox.ErrBusy) {
		t.Errorf("Lock = %v, want that the next identity still has its lock", err)
	}
}
