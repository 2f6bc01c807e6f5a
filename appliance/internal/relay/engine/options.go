package engine

import (
	"log/slog"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
)

// challengeTTL is how long a challenge is valid.
const challengeTTL = 5 * time.Minute

// Options returns what the settings say to an engine.
func Options(c config.Config, log *slog.Logger) bolt.Options {
	return bolt.Options{
		Caps: c.Caps, Shares: shares(c), MessageTTL: c.MessageTTL, ChallengeTTL: challengeTTL,
		Hooks: c.Webhook.Caps, HookTTL: c.Webhook.TTL, Computers: computersOf(c),
		Policies:    policyCaps(),
		Clock:       clock.System{},
		DiskFloor:   c.DiskFloor,
		Log:         log,
		CheckPolicy: checkPolicy,
	}
}

// policyCaps limit the delivery policies of all recipients. A stranger's source has an eighth, which holds the
// largest policy, and there are at most 16,384 records.
func policyCaps() storage.PolicyCaps {
	return storage.PolicyCaps{Bytes: 16 << 20, Reserve: 4 << 20, SourceBytes: 4 << 20, SourceReserve: 2 << 20, MinBytes: 1 << 10}
}

// computersOf returns the identifiers of the home computers that have a setup code.
func computersOf(c config.Config) (all []storage.Computer) {
	for _, setup := range c.Webhook.Setups {
		all = append(all, setup.ID())
	}
	return all
}

// SenderRoom returns how many bytes of envelopes one network may leave for an owner, who may be on the list.
func SenderRoom(c config.Config, isListed bool) int64 {
	s := shares(c)
	if isListed {
		return min(s.ListedMailbox.Bytes, s.Source.Bytes)
	}
	return min(s.SourceMailbox.Bytes, s.Source.Bytes)
}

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
