//go:build slow

package redis_test

import (
	"errors"
	"flag"
	"os"
	"strings"
	"testing"

	client "github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

func TestMain(m *testing.M) {
	err := errors.Join(
		flag.Set("test.parallel", "8"), // most of these tests wait for a server
		flag.Set("rapid.checks", "50"), // with each of two servers
	)
	if err != nil {
		panic(err) // there is no such flag
	}
	os.Exit(m.Run())
}

func open(t testing.TB, s *redistest.Server, o storage.Options) storagetest.Engine {
	t.Helper()
	e, err := redis.Open(redis.Options{Options: o, URL: s.URL, CopyBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { e.Close() })
	return storagetest.Engine{
		Mail: e.Mailbox(), Notes: e.Mailbox(), Policies: e.Mailbox(), Challenges: e.Challenges(), Ledger: e,
		Hooks: e.Hooks(), HookLedger: e.Hooks(), HooksOf: func(c storage.Computer) storagetest.HookStore { return e.Hooks().Of(c) },
		Transfer: e.Transfer(), Rows: e.Rows(), Close: e.Close, PolicyRoom: e.Mailbox(), Figures: e.Figures,
	}
}

// onEachServer runs a suite with Redis, and with Valkey if that is installed.
func onEachServer(t *testing.T, suite func(t *testing.T, program string)) {
	for _, program := range redistest.Programs() {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			suite(t, program)
		})
	}
}

// openNew returns a function that opens an empty store on one server.
func openNew(t *testing.T, program string) storagetest.Open {
	s := redistest.New(t, "--appendonly", "no")
	s.Program = program
	s.Start(t)
	return func(t testing.TB, o storage.Options) storagetest.Engine {
		s.Do(t, "FLUSHALL")
		return open(t, s, o)
	}
}

func TestRedis(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, program string) { storagetest.Run(t, openNew(t, program)) })
}

func TestRedisNotes(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, program string) { storagetest.RunNotes(t, openNew(t, program)) })
}

func TestRedisPolicies(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, program string) { storagetest.RunPolicies(t, openNew(t, program)) })
}

func TestRedisTransfers(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, program string) { storagetest.RunTransfers(t, openNew(t, program)) })
}

func TestRedisRows(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, program string) { storagetest.RunRows(t, openNew(t, program)) })
}

func TestRedisHooks(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, program string) { storagetest.RunHooks(t, openNew(t, program)) })
}

func TestRedisRestarts(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, program string) {
		storagetest.RunDurable(t, func(t testing.TB) storagetest.Durable { return durable(t, program) })
	})
}

func TestRedisHooksRestarts(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, program string) {
		storagetest.RunDurableHooks(t, func(t testing.TB) storagetest.Durable { return durable(t, program) })
	})
}

// durable returns a place for a store on a server that keeps its data in a file.
func durable(t testing.TB, program string) storagetest.Durable {
	s := redistest.New(t)
	s.Program = program
	s.Start(t)
	return storagetest.Durable{
		Open: func(t testing.TB, o storage.Options) storagetest.Engine { return open(t, s, o) },
		Crash: func(t testing.TB) {
			s.Kill(t)
			s.Start(t)
		},
		Damage: func(t testing.TB, text string) {
			keys, err := client.Strings(s.Do(t, "KEYS", "didcomm:msg:*"), nil)
			if err != nil {
				t.Fatal(err)
			}
			for _, key := range keys {
				s.Do(t, "SET", key, strings.ReplaceAll(s.Text(t, "GET", key), text, strings.Repeat("\x00", len(text))), "KEEPTTL")
			}
		},
	}
}
