package engine

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/hang"
	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/appliance/internal/relay/losses"
	"github.com/holdmail/holdmail/appliance/internal/relay/receipts"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/redis"
)

// openBolt opens the database.
func openBolt(c config.Config, options bolt.Options) (Stores, error) {
	if err := makeDataFolder(c); err != nil {
		return Stores{}, err
	}
	options.DiskTimeout = hang.CommitLimit
	s, err := bolt.Open(DataFile(c), options)
	if err != nil {
		return Stores{}, err
	}
	opened := boltStores(s)
	opened.File = s
	return opened, nil
}

func openMemory(_ config.Config, options bolt.Options) (Stores, error) {
	s, err := bolt.OpenMemory(options)
	if err != nil {
		return Stores{}, err
	}
	return boltStores(s), nil
}

func boltStores(s *bolt.Store) Stores {
	position := func() (uint64, error) {
		envelope, _, err := s.Transfer().Newest()
		return envelope, err
	}
	return Stores{
		Mailbox:       s.Mailbox(),
		Challenges:    s.Challenges(),
		Rows:          s.Rows(),
		Receipts:      receipts.OfFile(s.Rows(), position),
		Webhooks:      func(c storage.Computer) (hookqueue.Store, hookqueue.Registry) { return s.Hooks().Of(c), nil },
		RemoveExpired: both(s.Mailbox().RemoveExpired, s.Hooks().RemoveExpired),
		Figures:       s,
		Now:           s.Now,
		Closer:        s,
	}
}

// openRedis opens the store on a Redis server. The data folder has what concerns this relay only.
func openRedis(c config.Config, options bolt.Options) (Stores, error) {
	if err := makeDataFolder(c); err != nil {
		return Stores{}, err
	}
	s, err := redis.Open(redis.Options{
		Options: options.Options, URL: c.RedisURL, AcceptEviction: c.Eviction == "accept", Replicas: c.Replicas, CopyBytes: config.CommitBytes(c), Log: options.Log,
		RanBefore: ranOnRedis(c), MoveCommand: moveCommand(c), SentinelFile: filepath.Join(c.DataFolder, "sentinels.json"),
	})
	if errors.Is(err, redis.ErrEviction) {
		err = fmt.Errorf("%w, or set HOLDMAIL_REDIS_EVICTION to accept", err)
	}
	if err != nil {
		return Stores{}, err
	}
	return redisStores(s), nil
}

func redisStores(s *redis.Store) Stores {
	return Stores{
		Mailbox:    s.Mailbox(),
		Ordinary:   s.Mailbox(),
		Challenges: s.Challenges(),
		Rows:       s.Rows(),
		Receipts:   receipts.OfServer(s.Rows(), s.RunID),
		Webhooks: func(c storage.Computer) (hookqueue.Store, hookqueue.Registry) {
			return s.Hooks().Of(c), s.Hooks().Of(c).Registry()
		},
		RemoveExpired: both(s.Mailbox().RemoveExpired, s.Hooks().RemoveExpired),
		Figures:       s,
		Peers:         s.Peers(),
		Server:        s,
		Now:           s.Now,
		Closer:        s,
	}
}

// both returns a function that calls a and b, unless a finds that the server does not answer.
func both(a, b func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		err := a(ctx)
		if losses.IsDown(err) {
			return err
		}
		return errors.Join(err, b(ctx))
	}
}
