package alert

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/notify"
	"github.com/holdmail/holdmail/appliance/internal/monitor/push"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
)

// caller calls one URL, and counts the results.
type caller struct {
	url      string
	what     string // that it sends, in the plural, for the log
	way      push.Rule
	notifier *notify.Notifier
	log      *slog.Logger

	mu    sync.Mutex // guards calls
	calls status.Calls
}

// newCaller returns nil if address is "".
func newCaller(o Options, address, what string) *caller {
	if address == "" {
		return nil
	}
	c := &caller{url: address, what: what, way: o.Way, log: o.Log}
	c.notifier = notify.New(notify.Options{Client: o.Way.Client(what, o.Log)})
	if o.Way.Forbids(address) {
		push.WarnOfNoProxy(o.Log, what)
	}
	return c
}

func (c *caller) post(ctx context.Context, now time.Time, p post) error {
	return c.call(ctx, now, func() error { return c.notifier.PostAlert(ctx, c.url, p.title, p.text, p.urgent) })
}

// ping leaves a failure to the figures and the log: the next heartbeat is the retry.
func (c *caller) ping(ctx context.Context, now time.Time) {
	_ = c.call(ctx, now, func() error { return c.notifier.Ping(ctx, c.url) })
}

// call makes a request and counts it. It logs the first failure of a series.
func (c *caller) call(ctx context.Context, now time.Time, request func() error) error {
	err := outgoing.ErrNoProxy
	if !c.way.Forbids(c.url) {
		err = request()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil:
		c.calls.Sent++
		c.calls.LastSent = now
		c.calls.Failing = 0
	case ctx.Err() == nil:
		c.calls.Failed++
		c.calls.Failing++
		c.calls.Reason = err.Error()
		if c.calls.Failing == 1 {
			c.log.Warn(c.what+" cannot be sent, and are tried again", "cause", err)
		}
	}
	return err
}

// status returns nil for a nil caller.
func (c *caller) status() *status.Calls {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	calls := c.calls
	c.mu.Unlock()
	calls.Tor = c.way.TakesTor(c.url) // the hosts file may have changed
	calls.NoProxy = c.way.Forbids(c.url)
	return &calls
}
