package inbox_test

import (
	"errors"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/storage/fsynctest"
)

func TestSyncSyncsEachEnvelopeAndThenTheNames(t *testing.T) {
	fsynctest.Check(t, fsynctest.Case{
		Name: "Sync",
		Want: []string{"new/.*.new-*", "new"},
		Prepare: func(t *testing.T, folder string) func() error {
			store := inbox.Inbox(folder).Store()
			return func() error { return errors.Join(store.Save(client.Message{Envelope: "mail"}), store.Sync()) }
		},
	}, fsynctest.Case{
		Name: "a part",
		Want: []string{"parts/.*.new-*", "parts", "new"},
		Prepare: func(t *testing.T, folder string) func() error {
			parts, _ := wallettest.InParts(t, wallettest.NewAddress(t, "https://a.example").DID(), "a", []byte("b"), 1)
			store := inbox.Inbox(folder).Store()
			return func() error { return errors.Join(store.Save(client.Message{Envelope: parts[0]}), store.Sync()) }
		},
	})
}

func TestNumbersAreOnTheDiskBeforeTheyAreUsed(t *testing.T) {
	withOne := func(use func(*testing.T, inbox.Inbox) error) func(*testing.T, string) func() error {
		return func(t *testing.T, folder string) func() error {
			in := inbox.Inbox(folder)
			save(t, in, "a")
			wantNew(t, in, "a", 0)
			return func() error { return use(t, in) }
		}
	}
	fsynctest.Check(t, fsynctest.Case{
		Name:    "SeenAfter",
		Want:    []string{"seen", "new"},
		Prepare: withOne(func(_ *testing.T, in inbox.Inbox) error { _, err := in.SeenAfter(0); return err }),
	}, fsynctest.Case{
		Name: "Delete",
		Want: []string{"seen", "shown", ".", "seen"},
		Prepare: withOne(func(t *testing.T, in inbox.Inbox) error {
			seen, _ := in.Seen()
			_, err := in.Delete(t.Context(), seen, noLinks)
			return err
		}),
	})
}
