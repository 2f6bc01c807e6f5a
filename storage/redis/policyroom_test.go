//go:build slow

package redis_test

import (
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

func TestRedisPolicyRoom(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, program string) { storagetest.RunPolicyRoom(t, openNew(t, program)) })
}

func TestRedisPolicyRoomRestarts(t *testing.T) {
	t.Parallel()
	storagetest.RunDurablePolicyRoom(t, func(t testing.TB) (storagetest.Durable, func()) {
		s := redistest.New(t, "--appendonly", "no")
		s.Start(t)
		downgrade := func() { s.Do(t, "HDEL", "holdmail:store", "policies since") }
		return storagetest.Durable{Open: func(t testing.TB, o storage.Options) storagetest.Engine { return open(t, s, o) }}, downgrade
	})
}
