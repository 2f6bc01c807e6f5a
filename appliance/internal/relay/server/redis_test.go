//go:build slow

package server

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

func TestARelayWaitsForItsRedisServer(t *testing.T) {
	c, server := testConfig(t), redistest.New(t)
	setup := newKey(t).Setup()
	c.Engine, c.RedisURL, c.Webhook.Setups = "redis", server.URL, []seal.Setup{setup}
	url, stop := start(t, c)
	defer stop()
	wantStatus := func(path string, want int) {
		t.Helper()
		res, err := http.Get(url + path)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		if body, err := io.ReadAll(res.Body); res.StatusCode != want || err != nil {
			t.Errorf("%s = %s %s, %v; want %d", path, res.Status, body, err, want)
		}
	}
	wantStatus("/hooks/unknown", http.StatusServiceUnavailable) // a sender could give up after a 404
	for range 2 {
		wantStatus("/health", http.StatusServiceUnavailable)
		wantStatus("/api/v1/challenge", http.StatusServiceUnavailable)
		server.Start(t)
		wantStatus("/health", http.StatusOK)
		wantStatus("/api/v1/challenge", http.StatusOK)
		wantStatus("/hooks/unknown", http.StatusNotFound)
		server.Kill(t)
	}
}

func TestARefusedRedisServerIsNotChanged(t *testing.T) {
	server := redistest.New(t, "--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru")
	server.Start(t)
	const withoutComputer = "0" // an older version registered a hook with this value
	server.Do(t, "HSET", "holdmail:hooks", "hook", withoutComputer)
	o := storagetest.Options(clock.System{})
	o.Computers = []storage.Computer{{1}}
	if _, err := redis.Open(redis.Options{Options: o, URL: server.URL, CopyBytes: 1}); !errors.Is(err, redis.ErrEviction) {
		t.Fatalf("Open = %v, want %v", err, redis.ErrEviction)
	}
	if got := server.Text(t, "HGET", "holdmail:hooks", "hook"); got != withoutComputer {
		t.Errorf("the registration of the hook is %q, want %q", got, withoutComputer)
	}
}

func TestRedisAtMaxmemoryIsFullAndDoesNotFail(t *testing.T) {
	c, server := statusConfig(t), redistest.New(t)
	c.Engine, c.RedisURL, c.Webhook.Setups = "redis", server.URL, []seal.Setup{newKey(t).Setup()}
	server.Start(t)
	_, stop := start(t, c)
	defer stop()
	server.Do(t, "CONFIG", "SET", "maxmemory", "1")
	s := statusOf(t, c)
	var got []string
	for _, p := range s.Problems {
		if problemkind.Kind(p.Kind).Row().Source.InStore() {
			got = append(got, p.Kind)
		}
	}
	if s.Store.Full != "memory" || s.Store.Failing || !slices.Equal(got, []string{"store-full"}) {
		t.Errorf("store = %+v with the problems %q, want full memory and store-full", s.Store, got)
	}
}

func TestRelaysOnOneRedisShareReceiptsAndDiscards(t *testing.T) {
	first := newUpload(t, "redis")
	second := &upload{t: t, config: testConfig(t), owner: first.owner}
	second.config.Engine, second.config.RedisURL = "redis", first.config.RedisURL
	second.start()
	defer second.stop()
	first.sends("part 1")
	second.receipt = first.receipt
	second.sends("part 2")
	first.discard()
	second.wantLost()
	second.sends("part 1", "part 2", "message")
	first.wantMail(3)
}

func TestARedisThatGoesBackEndsTheReceipts(t *testing.T) {
	for name, lose := range map[string]func(*testing.T, *redistest.Server){
		"emptied": func(t *testing.T, s *redistest.Server) { s.Do(t, "FLUSHALL") },
		"restarted": func(t *testing.T, s *redistest.Server) {
			s.Kill(t)
			s.Start(t)
		},
	} {
		t.Run(name, func(t *testing.T) {
			u := newUpload(t, "redis")
			u.sends("part 1")
			u.redis.Do(t, "CONFIG", "SET", "appendonly", "no") // a restart returns to this moment
			u.sends("part 2")
			lose(t, u.redis)
			waitUntil(t, "the relay is ready", func() bool { return u.client().Health(t.Context()) == nil })
			u.wantLost()
			left := len(u.mail())
			u.sends("part 1", "part 2", "message")
			u.wantMail(left + 3)
		})
	}
}

func TestAFailoverEndsTheReceipts(t *testing.T) {
	group := redistest.StartGroup(t)
	u := &upload{t: t, config: testConfig(t), owner: newOwner(t)}
	u.config.Engine, u.config.RedisURL = "redis", group.URL
	u.start()
	defer u.stop()
	u.sends("part 1", "part 2")
	group.FailOver(t)
	waitUntil(t, "the new master refuses the receipt", func() bool {
		status, _ := u.post("/", "part 3", u.receipt)
		return status == http.StatusPreconditionFailed
	})
}
