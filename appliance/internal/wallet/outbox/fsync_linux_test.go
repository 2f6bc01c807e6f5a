package outbox_test

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/storage/fsynctest"
)

func TestSavingAndRemovingALetterAreSynced(t *testing.T) {
	fsynctest.Check(t, fsynctest.Case{
		Name: "Save",
		Want: []string{".*.new-*", "."},
		Prepare: func(t *testing.T, folder string) func() error {
			slot := lock(t, outbox.Outbox(folder), anID)
			t.Cleanup(slot.Unlock)
			return func() error { return slot.Save(outbox.Letter{State: outbox.Waiting}, []byte("mail")) }
		},
	}, fsynctest.Case{
		Name: "Remove",
		Want: []string{"."},
		Prepare: func(t *testing.T, folder string) func() error {
			slot := lock(t, outbox.Outbox(folder), anID)
			t.Cleanup(slot.Unlock)
			if err := slot.Save(outbox.Letter{State: outbox.Waiting}, []byte("mail")); err != nil {
				t.Fatal(err)
			}
			return slot.Remove
		},
	})
}
