package appliance

import (
	"fmt"
	"iter"
	"log/slog"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/mailbox"
	"github.com/holdmail/holdmail/appliance/owners"
)

// ownerList is the list of owners, which may change.
type ownerList interface {
	mailbox.Owners
	URL(mailbox string) string
	Len() int
	All() iter.Seq[did.ID]
}

// openOwners opens the list that the settings name. It returns nil if the relay keeps everyone's mail.
func openOwners(c config.Config, log *slog.Logger) (ownerList, error) {
	switch m := c.Mailboxes; {
	case m.File != "":
		file, err := owners.OpenFile(m.File, log)
		if err != nil {
			return nil, fmt.Errorf("reading the list of owners, which holdmail mailbox allow creates: %w", err)
		}
		return file, nil
	case m.Closed():
		return owners.New(m.Owners), nil
	}
	return nil, nil
}
