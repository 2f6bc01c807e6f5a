package redis

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/holdmail/holdmail/storage/durable"
)

// Risks returns the ways in which the server's set-up can lose mail, other than those that the owner has chosen.
func (s *Store) Risks() []durable.Risk { return s.risksOf(s.server.Load()) }

func (s *Store) risksOf(found *server) (all []durable.Risk) {
	if found == nil {
		return nil
	}
	if !found.appendOnly {
		all = append(all, durable.Risk{
			Path: s.address.Shown,
			Text: "Redis runs without appendonly, so a crash loses all mail that is not in a snapshot",
			Remedy: "send CONFIG SET appendonly yes to the running server, wait until INFO persistence shows aof_rewrite_in_progress:0, " +
				"aof_rewrite_scheduled:0 and aof_last_bgrewrite_status:ok, and then send CONFIG REWRITE; if one fails, see docs/redis.md, or ask your provider. " +
				"Do not edit its file and restart it first, because that erases the mail",
		})
	}
	if n := len(found.replicas); n > 0 && s.opts.Replicas == 0 && !s.mayWait() {
		all = append(all, durable.Risk{
			Path: s.address.Shown,
			Text: "the relay does not wait for the replicas of Redis, so a failover can lose mail",
			Remedy: fmt.Sprintf("set HOLDMAIL_REDIS_REPLICAS=%d, which refuses new mail while one of the servers is down, "+
				"or set it to off if no replica will ever take over", n),
		})
	}
	return all
}

// lastLoss is when the store last noticed a restart or a failover that may have undone writes.
type lastLoss struct {
	mu sync.Mutex // guards at, and is held while Store.server changes
	at time.Time
}

// replaceServer records what the server has just said, and returns the previous record.
func (s *Store) replaceServer(now *server) (before *server) {
	s.lastLoss.mu.Lock()
	defer s.lastLoss.mu.Unlock()
	before = s.server.Swap(now)
	if before != nil && before.runID != now.runID {
		s.restarts.Add(1)
		// The runID also changes with a server's first replica, or a backup by redis-cli --rdb.
		replaced := before.process != now.process || now.process == "" || now.promoted
		if replaced && !(s.keepsAll(before) && s.keepsAll(now)) {
			s.lastLoss.at = time.Now()
		}
	}
	return before
}

// keepsAll reports whether a server syncs each write, and has no replica that could take over.
func (s *Store) keepsAll(found *server) bool {
	s.replicas.mu.Lock()
	defer s.replicas.mu.Unlock()
	return found != nil && found.syncsAll && s.address.Master == "" && !s.replicas.history.ever
}

// recordEmpty records that the server has lost the whole store, which can happen with any configuration.
func (s *Store) recordEmpty() {
	s.lastLoss.mu.Lock()
	defer s.lastLoss.mu.Unlock()
	s.lastLoss.at = time.Now()
}

// LostBefore returns the time before which successful writes may have been undone by a restart or a failover, or the
// zero time. Unless the server is a single one with appendfsync always, it must answer now.
func (s *Store) LostBefore(ctx context.Context) (time.Time, error) {
	if err := s.checkOpen("looking for a restart"); err != nil {
		return time.Time{}, err
	}
	if !s.keepsAll(s.server.Load()) {
		if _, err := s.RunID(ctx); err != nil {
			return time.Time{}, err
		}
	}
	s.lastLoss.mu.Lock()
	defer s.lastLoss.mu.Unlock()
	return s.lastLoss.at, nil
}

// RunID asks the server for a text that differs after each restart and each failover. It may also change without them.
func (s *Store) RunID(ctx context.Context) (string, error) {
	if err := s.checkOpen("looking for a restart"); err != nil {
		return "", err
	}
	c, err := s.connect(ctx)
	if err != nil {
		return "", err
	}
	defer s.release(c)
	found, err := s.inspect(c)
	return found.runID, s.explain(err)
}
