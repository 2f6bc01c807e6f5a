package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis"
)

// kind is what differs between the engines before one is open.
type kind struct {
	open      func(config.Config, bolt.Options) (Stores, error)
	isEmpty   func(config.Config) (bool, error)
	hasFolder bool   // the relay may keep files in its data folder
	noFile    string // why there is no database to back up; "" if there is one
}

// kindOf returns the engine that c names.
func kindOf(c config.Config) kind {
	switch c.Engine {
	case "bolt":
		return kind{open: openBolt, isEmpty: isEmptyFile, hasFolder: true}
	case "redis":
		return kind{open: openRedis, isEmpty: isEmptyRedis, hasFolder: true, noFile: "this relay keeps mail in Redis: back up the Redis server instead"}
	case "memory":
		return kind{open: openMemory, isEmpty: isEmptyMemory, noFile: "this relay keeps mail in memory only, and a backup could not be restored"}
	}
	return kind{noFile: fmt.Sprintf("unknown engine %q", c.Engine)}
}

// Open opens the engine that c names. If ctx ends while it verifies the database, it returns an error.
func Open(ctx context.Context, c config.Config, log *slog.Logger) (Stores, error) {
	return OpenWithClock(ctx, c, log, clock.System{})
}

// OpenWithClock is like Open, with the clock by which mail expires.
func OpenWithClock(ctx context.Context, c config.Config, log *slog.Logger, machine storage.Clock) (Stores, error) {
	k := kindOf(c)
	if k.open == nil {
		return Stores{}, errors.New(k.noFile)
	}
	options := Options(c, log)
	options.Start, options.Clock, options.ListExpired = ctx, machine, true
	opened, err := k.open(c, options)
	if err != nil {
		return Stores{}, err
	}
	if err := opened.Receipts.Start(ctx); err != nil {
		log.Warn("the store has refused a write", "cause", err) // the first part repeats it
	}
	opened.clock = machine
	return opened.watched(c), nil
}

// HasDataFolder reports whether the relay may keep files, such as the URLs for notifications.
func HasDataFolder(c config.Config) bool { return kindOf(c).hasFolder }

// DataFile returns the path of the database, or "" for an engine without a file.
func DataFile(c config.Config) string {
	if NoBackup(c) != nil {
		return ""
	}
	return filepath.Join(c.DataFolder, config.DatabaseName)
}

// NoBackup returns why the engine has no file that can be copied, or nil.
func NoBackup(c config.Config) error {
	if why := kindOf(c).noFile; why != "" {
		return errors.New(why)
	}
	return nil
}

// IsEmpty reports whether the store that c names keeps nothing that its owner would miss: no mail, policy, webhook
// delivery or record of OpenPayload. A missing file and a store in memory are empty. IsEmpty changes and creates nothing,
// and takes a few seconds at most. The error is bolt.ErrInUse if a running relay has the file open.
func IsEmpty(c config.Config) (bool, error) {
	k := kindOf(c)
	if k.isEmpty == nil {
		return false, NoBackup(c)
	}
	return k.isEmpty(c)
}

func isEmptyFile(c config.Config) (bool, error) { return bolt.IsEmpty(DataFile(c)) }

func isEmptyRedis(c config.Config) (bool, error) {
	return redis.IsEmpty(context.Background(), c.RedisURL)
}

func isEmptyMemory(config.Config) (bool, error) { return true, nil }
