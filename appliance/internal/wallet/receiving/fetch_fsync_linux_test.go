package receiving

import (
	"errors"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/storage/fsynctest"
)

func TestReadSyncsTheInboxBeforeItAcknowledges(t *testing.T) {
	fsynctest.Check(t, fsynctest.Case{
		Name: "Sync",
		Want: []string{"new/.*.new-*", "new"},
		Prepare: func(t *testing.T, folder string) func() error {
			s := collector{}.newSorter(inbox.Inbox(folder).Store(), nil)
			return func() error { return errors.Join(s.Save(client.Message{Envelope: "mail"}), s.Sync()) }
		},
	})
}
