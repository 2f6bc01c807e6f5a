package redis

import (
	"context"
	"slices"
	"time"

	"github.com/gomodule/redigo/redis"
)

// Concurrent calls share a run of a script, and with it the round trip, the sync and the wait for the replicas. Each
// has its own result: see batch.lua.

// maxBatchedBytes and maxBatchedArgs limit the arguments of a call in a batch. A larger call gains little, and would
// delay the others.
const (
	maxBatchedBytes = 16 << 10
	maxBatchedArgs  = 128
)

// group is a set of calls that can be in one batch.
type group struct {
	queue  *queue
	script *redis.Script
}

// newGroups returns the group of each call that clients cause with every request. Deposits have their own: only they
// wait for replicas, and only they must fail when the server has no memory.
func newGroups() map[string]group {
	all := map[string]group{}
	for _, names := range [][]string{{"policies"}, {"add"}, {"issue", "consume", "list", "remove"}} {
		g := group{newQueue(), batchScript(names)}
		for _, name := range names {
			all[name] = g
		}
	}
	return all
}

// callOnce runs one of the calls of the scripts, alone or in a batch.
func (s *Store) callOnce(ctx context.Context, name string, args ...any) (reply, error) {
	g, ok := s.groups[name]
	if !ok || !fitsBatch(ctx, args) {
		return s.send(ctx, name, args...)
	}
	return g.queue.do(ctx, name, args, func(ctx context.Context, calls []*queued) { s.sendBatch(ctx, batch{g.script, calls}) })
}

// fitsBatch reports whether a call is small, has not ended, and has as much time as a batch may take.
func fitsBatch(ctx context.Context, args []any) bool {
	if deadline, ok := ctx.Deadline(); ctx.Err() != nil || ok && time.Until(deadline) < callTimeout {
		return false
	}
	size := 0
	for _, arg := range args {
		switch v := arg.(type) {
		case string:
			size += len(v)
		case []byte:
			size += len(v)
		}
	}
	return size <= maxBatchedBytes && len(args) <= maxBatchedArgs
}

// batch is the only argument of a run that makes several calls. The run has the name of the first.
type batch struct {
	script *redis.Script
	calls  []*queued
}

// batchIn returns the batch that is in the place of args.
func batchIn(args []any) (b batch, ok bool) {
	if len(args) == 1 {
		b, ok = args[0].(batch)
	}
	return b, ok
}

// sendBatch sets the result of each call.
func (s *Store) sendBatch(ctx context.Context, b batch) {
	first := b.calls[0]
	if len(b.calls) == 1 {
		first.reply, first.err = s.send(ctx, first.name, first.args...)
		return
	}
	answers, err := s.send(ctx, first.name, b)
	for i, c := range b.calls {
		if err != nil {
			c.err = err
		} else if c.reply, c.err = answers.result(i); c.err != nil {
			c.err = s.explain(c.err)
		}
	}
}

// appendTo appends the name of each call, the number of its arguments, and these.
func (b batch) appendTo(args []any) []any {
	args = slices.Grow(args, len(b.calls)*(2+len(b.calls[0].args)))
	for _, c := range b.calls {
		args = append(append(args, c.name, len(c.args)), c.args...)
	}
	return args
}

// result returns the result of one call in the reply to a batch.
func (r reply) result(i int) (reply, error) {
	if text, failed := r[i].([]byte); failed {
		return resultOf(nil, redis.Error(text))
	}
	return resultOf(r[i], nil)
}

// hasSuccess reports whether a call in the reply to a batch has succeeded.
func (r reply) hasSuccess() bool {
	for i := range r {
		if _, err := r.result(i); err == nil {
			return true
		}
	}
	return false
}
