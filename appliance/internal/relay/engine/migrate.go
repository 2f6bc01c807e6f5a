package engine

import (
	"errors"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/migration"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/table"
)

// Side is an open side of a migration.
type Side struct {
	migration.Store
	Remover migration.Remover // nil for a file
	Figures Reporter
	Risks   []durable.Risk // the ways in which a Redis server can lose mail
	io.Closer
}

// OpenSide opens a Redis server, or the file if the URL is "". It sets no caps: no message must be lost because there
// are many.
func OpenSide(c config.Config, file, redisURL string) (Side, error) {
	c.Caps.RecipientBytes, c.Caps.TotalBytes = math.MaxInt64, math.MaxInt64
	c.Caps.RecipientMessages, c.Caps.TotalMessages = math.MaxInt64, math.MaxInt64
	c.Webhook.Caps = storage.HookCaps{Deliveries: math.MaxInt64, Bytes: math.MaxInt64, HookDeliveries: math.MaxInt64, HookBytes: math.MaxInt64}
	options := Options(c, slog.New(slog.DiscardHandler))
	if redisURL != "" {
		s, err := redis.Open(redis.Options{
			Options: options.Options, URL: redisURL, AcceptEviction: c.Eviction == "accept", Replicas: c.Replicas, CopyBytes: config.CommitBytes(c),
			ExactDatabase: true,
		})
		if err != nil {
			return Side{}, errors.New(err.Error()) // storage.ErrUnavailable would mean that it may work later
		}
		store := migration.Store{Mail: s.Transfer(), Hooks: s.Hooks(), Table: table.Table{Rows: s.Rows()}}
		return Side{Store: store, Remover: s.Transfer(), Figures: s, Risks: s.Risks(), Closer: s}, nil
	}
	if err := durable.MakeFolder(filepath.Dir(file)); err != nil {
		return Side{}, err
	}
	s, err := bolt.Open(file, options)
	if err != nil {
		return Side{}, err
	}
	if err := giveToFolderOwner(file); err != nil {
		return Side{}, errors.Join(err, s.Close())
	}
	store := migration.Store{Mail: s.Transfer(), Hooks: s.Hooks(), Table: table.Table{Rows: s.Rows()}}
	return Side{Store: store, Figures: s, Closer: s}, nil
}

// giveToFolderOwner makes root give a file to the owner of its folder: the user of the relay.
func giveToFolderOwner(path string) error {
	folder, err := os.Stat(filepath.Dir(path))
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	return durable.CopyOwner(path, folder)
}

// PossibleMailboxes returns the names of all mailboxes that may have a copy of an envelope.
func PossibleMailboxes(packed []byte) (names []string) {
	owners, err := mailbox.Recipients(packed, math.MaxInt)
	if err != nil {
		return nil // the mail is counted as nameless
	}
	for _, owner := range owners {
		for _, id := range []did.ID{owner, owner.Former()} {
			if name := string(id); name != "" {
				names = append(names, name, mailbox.ArchiveOf(name), mailbox.OutboxOf(name))
			}
		}
	}
	return names
}
