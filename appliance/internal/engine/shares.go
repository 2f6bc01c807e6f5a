package engine

import (
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/storage"
)

// shares divides the store, so that it takes at least eight sources to fill it (docs/limits.md).
//
// If senders can reach the relay only through Tor, its clients have no share, because there are
// no others to protect from them.
func shares(c config.Config) storage.Shares {
	// No share is smaller than what the largest upload, or the one for the most mailboxes, needs.
	all := func(n, of int64) storage.Totals {
		return storage.Totals{
			Bytes:    max(c.Caps.TotalBytes*n/of, c.UploadLimit),
			Messages: max(c.Caps.TotalMessages*n/of, int64(c.MaxRecipients)),
		}
	}
	mailbox := func(n, of int64) storage.Totals {
		return storage.Totals{
			Bytes:    max(c.Caps.RecipientBytes*n/of, c.UploadLimit),
			Messages: max(c.Caps.RecipientMessages*n/of, 1),
		}
	}
	s := storage.Shares{
		Source: all(1, 8), SourceMailbox: mailbox(1, 4), NewOwners: all(3, 4), Extras: all(1, 4), StrangerExtras: all(1, 8),
		ListedMailbox: mailbox(3, 8), // more photos fit, and two networks still cannot fill the mailbox
	}
	if c.PublicURL != "" || c.OnionName == "" {
		s.Onion, s.OnionMailbox = all(1, 4), mailbox(1, 2)
	}
	return s
}
