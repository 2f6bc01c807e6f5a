package engine

import (
	"context"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/redis"
)

// IsEmpty reports whether the store that c names keeps nothing that its owner would miss. It changes nothing.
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
