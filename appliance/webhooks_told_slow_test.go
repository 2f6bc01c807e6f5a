//go:build slow

package appliance

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

func configOn(t testing.TB, server *redistest.Server) config.Config {
	t.Helper()
	c := testConfig(t)
	c.Engine, c.RedisURL = "redis", server.URL
	return c
}

func TestRelaysOnOneRedisAddUpWhatTheyTurnAway(t *testing.T) {
	server := redistest.New(t, "--appendonly", "no")
	server.Start(t)
	a := startWebhooks(t, refusingConfig(configOn(t, server)))
	defer a.stop()
	b := a.start(refusingConfig(configOn(t, server)))
	for _, r := range []webhookRelay{a, b, b, a, b} {
		r.sendTooMuch()
	}
	b.stop()
	a.wantTurnedAway(map[int]int{413: 5})
}

func TestARelayOnAnEmptiedRedisAsksForTheHooks(t *testing.T) {
	server := redistest.New(t, "--appendonly", "no")
	server.Start(t)
	r := startWebhooks(t, configOn(t, server))
	defer r.stop()
	if r.toRegister(hookDigest(), 0) {
		t.Error("a relay with the hook asks for it")
	}
	server.Do(t, "FLUSHALL")
	if !r.toRegister(hookDigest(), 60) {
		t.Error("a relay without the hook does not ask for it")
	}
}
