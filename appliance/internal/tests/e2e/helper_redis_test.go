//go:build slow

package e2e

import (
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// checkRedisRecount is checkRecount for relays on a Redis server.
func checkRedisRecount(t testing.TB, server *redistest.Server) storage.Totals {
	t.Helper()
	store := openRedis(t, server)
	defer store.Close()
	return compareTotals(t, store)
}

// openRedis opens the store on a Redis server.
func openRedis(t testing.TB, server *redistest.Server) *redis.Store {
	t.Helper()
	store, err := redis.Open(redis.Options{Options: storeOptions(), URL: server.URL, CopyBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	return store
}
