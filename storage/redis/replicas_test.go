package redis

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/internal/age"
	"github.com/holdmail/holdmail/storage/internal/redisurl"
)

// playedMaster plays a Redis server on which each script succeeds.
type playedMaster struct {
	confirming atomic.Int64 // replicas
	scripts    atomic.Int64 // calls of the store's scripts so far
}

func (m *playedMaster) dial(context.Context) (redis.Conn, error) {
	client, server := net.Pipe()
	go m.serve(server)
	return redis.NewConn(client, 0, 0), nil
}

func (m *playedMaster) serve(conn net.Conn) {
	for in := redis.NewConn(conn, 0, 0); ; {
		command, err := redis.Strings(in.Receive())
		if err != nil {
			return
		}
		switch command[0] {
		case "WAIT":
			fmt.Fprintf(conn, ":%d\r\n", m.confirming.Load())
		case "EVALSHA":
			m.scripts.Add(1)
			io.WriteString(conn, "*1\r\n$2\r\nok\r\n")
		default:
			io.WriteString(conn, "$0\r\n\r\n")
		}
	}
}

// open returns a store whose writes need a number of replicas.
func (m *playedMaster) open(t *testing.T, replicas int) *Store {
	t.Helper()
	address, errAddress := parseAddress("redis://master.test")
	own, _, errClock := age.Restore(clock.NewFake(time.Now()), nil)
	if err := errors.Join(errAddress, errClock); err != nil {
		t.Fatal(err)
	}
	s := &Store{opts: Options{Replicas: replicas}, log: slog.New(slog.DiscardHandler), address: address, pool: &redis.Pool{DialContext: m.dial}}
	s.clock.timeline.Store(new("line"))
	s.clock.own.Store(own)
	s.start()
	t.Cleanup(func() {
		s.stop()
		s.background.Wait()
	})
	return s
}

func TestAWriteSucceedsOnlyIfEnoughReplicasHaveIt(t *testing.T) {
	for _, tt := range []struct {
		call               string
		needed, confirming int
		want               error
	}{
		{"add", 2, 2, nil},
		{"add", 2, 1, storage.ErrNotReplicated},
		{"add", 2, 0, storage.ErrNotReplicated},
		{"add", 1, 0, storage.ErrNotReplicated},
		{"add_delivery", 1, 0, storage.ErrNotReplicated},
		{"set_policy", 1, 0, storage.ErrNotReplicated},
		{"remove", 1, 0, nil},
		{"add", NoReplicas, 0, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			var m playedMaster
			m.confirming.Store(int64(tt.confirming))
			if _, err := m.open(t, tt.needed).send(t.Context(), tt.call); !errors.Is(err, tt.want) {
				t.Errorf("%s with %d of %d replicas: %v; want %v", tt.call, tt.confirming, tt.needed, err, tt.want)
			}
		})
	}
}

func TestNothingMoreIsStoredUntilAReplicaIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m playedMaster
		s := m.open(t, 1)
		for range 3 {
			if _, err := s.send(t.Context(), "add"); !errors.Is(err, storage.ErrNotReplicated) || m.scripts.Load() != 1 {
				t.Errorf("%v after %d writes; want %v, and only the first write", err, m.scripts.Load(), storage.ErrNotReplicated)
			}
		}
		m.confirming.Store(1)
		if _, err := s.send(t.Context(), "add"); err != nil {
			t.Errorf("with the replica: %v; want no error", err)
		}
	})
}

func TestWithSentinelsAWriteNeedsAReplicaEvenIfAllAreDown(t *testing.T) {
	for _, tt := range []struct {
		name     string
		last     report
		hadOne   bool
		replicas int
	}{
		{"all are healthy", report{listed: 2, healthy: 2}, true, 2},
		{"one is down", report{listed: 2, healthy: 1}, true, 1},
		{"all are down", report{listed: 2}, false, 1},
		{"all are down, and the Sentinels list none", report{unlisted: io.EOF}, true, 1},
		{"there never was one", report{}, false, 0},
	} {
		s := &Store{address: address{redisurl.Address{Master: "mail"}}, masters: &masters{last: tt.last}}
		s.replicas.history.ever = tt.hadOne
		if got := s.Replicas(); got != tt.replicas {
			t.Errorf("%s: a write needs %d replicas; want %d", tt.name, got, tt.replicas)
		}
	}
}
