package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/storage"
)

const (
	// replicaTimeout limits how long a write waits for the replicas.
	replicaTimeout = 2 * time.Second

	// refusalDelay is how long a write waits for the end of a shortfall. It is short, because the write holds memory.
	refusalDelay = 250 * time.Millisecond

	// maxWaiting is how many connections the writes that wait may use. The others are for all other calls.
	maxWaiting = maxConnections - 8
)

// waits reports whether a call is a write that a client relies on. If a failover undoes another call, something
// happens a second time, and nothing is lost.
func waits(ctx context.Context, name string) bool {
	switch name {
	case "add", "settle", "add_delivery", "register", "set_policy", "change_rows", "replace_document",
		"copy", "update_copied", "begin_removal", "copy_policy", "add_hooks":
		return ctx.Value(acknowledgementKey{}) == nil
	}
	return false
}

type acknowledgementKey struct{}

// acknowledging returns a context in which no call waits for replicas, if frees is true.
func acknowledging(ctx context.Context, frees bool) context.Context {
	if !frees {
		return ctx
	}
	return context.WithValue(ctx, acknowledgementKey{}, true)
}

// admit lets a write begin that may wait. During a shortfall it refuses the write before anything is stored, so
// that the repeats of a sender do not fill a mailbox.
func (s *Store) admit(ctx context.Context) (leave func(), err error) {
	if s.shortfall() != nil {
		short, cancel := context.WithTimeout(ctx, refusalDelay)
		defer cancel()
		_ = s.askProbe(short) // it records the end of the shortfall
	}
	if err := s.shortfall(); err != nil {
		return nil, err
	}
	select {
	case s.replicas.slots <- struct{}{}:
	case <-ctx.Done():
		return nil, cmp.Or(s.shortfall(), s.explain(fmt.Errorf("too many writes wait for it: %w", ctx.Err())))
	}
	if err := s.shortfall(); err != nil {
		<-s.replicas.slots
		return nil, err
	}
	return func() { <-s.replicas.slots }, nil
}

// write is callOn for a call that waits.
func (s *Store) write(ctx context.Context, c redis.Conn, name string, args ...any) (reply, error) {
	r, err := s.callOn(c, name, args...)
	if err != nil && !errors.Is(err, errExists) {
		return r, err
	}
	if _, ok := batchIn(args); ok && !r.hasSuccess() {
		return r, nil
	}
	wrote := err == nil && (name == "add" || name == "add_delivery")
	if err := s.wait(ctx, c, wrote); err != nil {
		return nil, err
	}
	return r, err
}

// emptyWrite is a write that leaves nothing, and works when the server has no memory. WAIT covers what was written up to the
// last write of its connection, so after a call that has found its work done it would confirm nothing.
const emptyWrite = `redis.call('DEL', 'holdmail:none') redis.call('SET', 'holdmail:none', '') return redis.call('DEL', 'holdmail:none')`

// wait returns nil once enough replicas have all that the master has, and it is still the master. wrote means that the
// last call on c has certainly changed something.
func (s *Store) wait(ctx context.Context, c redis.Conn, wrote bool) error {
	n := s.Replicas()
	if n == 0 {
		return s.record(c.Err())
	}
	if !wrote {
		if _, err := c.Do("EVAL", emptyWrite, 0); err != nil {
			return err
		}
	}
	timeout := replicaTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)*9/10)
	}
	have, err := redis.Int(c.Do("WAIT", n, max(timeout.Milliseconds(), 1))) // zero would be for ever
	switch err = cmp.Or(c.Err(), err); {
	case isDenied(err):
		err = fmt.Errorf("%w: Redis does not allow the command WAIT: %w", storage.ErrNotReplicated, err)
	case err == nil && have < n:
		err = fmt.Errorf("%w: %d of %d", storage.ErrNotReplicated, have, n)
	case err == nil && s.hasMoreReplicas(have):
		err = s.masters.checkPromotion(ctx)
		err = cmp.Or(c.Err(), err)
	}
	return s.record(err)
}

// probe waits for the replicas as a write does.
func (s *Store) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c, err := s.connect(ctx)
	if err != nil {
		return err
	}
	defer s.release(c)
	return s.explain(s.wait(ctx, c, false))
}

// askProbe returns the result of a probe that begins after this call.
func (s *Store) askProbe(ctx context.Context) error {
	result := make(chan error, 1)
	select {
	case s.replicas.probes <- result:
	case <-ctx.Done():
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return cmp.Or(s.shortfall(), fmt.Errorf("%w: waiting for the replicas: %w", storage.ErrUnavailable, ctx.Err()))
	}
}

// Confirm returns nil once enough replicas have all that was stored before, by any relay. Otherwise the error is
// storage.ErrNotReplicated, or another storage.ErrUnavailable.
func (s *Store) Confirm(ctx context.Context) error {
	if err := s.open("waiting for the replicas"); err != nil || !s.mayWait() {
		return err
	}
	timeout := callTimeout
	if s.shortfall() != nil {
		timeout = refusalDelay
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return s.askProbe(ctx)
}
