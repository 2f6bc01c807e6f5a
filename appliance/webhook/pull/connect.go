package pull

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"time"
)

// hookList has the hooks that pull serves.
type hookList struct {
	all     []Hook
	served  map[string]Hook // by the hex SHA-256 of the id
	digest  string          // of the hashes, by which a relay tells whether it has them
	changed time.Time
	problem string // the last error of Hooks, or "" after a success
}

// readHooks calls Hooks, and has changed hooks registered with the relay.
func (p *Pull) readHooks() error {
	hooks, err := p.Hooks()
	if err != nil || p.hooks.served != nil && slices.EqualFunc(hooks, p.hooks.all, Hook.equal) {
		return err
	}
	p.hooks.all, p.polls.connected, p.hooks.changed = hooks, false, p.Now()
	p.hooks.served = make(map[string]Hook, len(hooks))
	for _, h := range hooks {
		p.hooks.served[h.hash()] = h
	}
	p.hooks.digest = digestOfHooks(p.hooks.served)
	p.retarget()
	return nil
}

// digestOfHooks returns the hex SHA-256 of the sorted hashes.
func digestOfHooks(served map[string]Hook) string {
	d := sha256.New()
	for _, hash := range slices.Sorted(maps.Keys(served)) {
		raw, _ := hex.DecodeString(hash) // Hook.hash has encoded it
		d.Write(raw)
	}
	return hex.EncodeToString(d.Sum(nil))
}

// reloadHooks reads the hooks again. If that fails, the known hooks stay, and the error
// is logged once.
func (p *Pull) reloadHooks() {
	err := p.readHooks()
	if err == nil {
		p.hooks.problem = ""
		return
	}
	if p.hooks.problem != err.Error() {
		p.Log.Warn("the hooks cannot be read; keeping the previous hooks", "cause", err)
	}
	p.hooks.problem = err.Error()
}

// connect checks, once after each failure, that the relay seals for this computer's key,
// and registers the hooks. Deliveries for another key stay at the relay: pull would drop
// them, since it cannot decrypt them.
func (p *Pull) connect(ctx context.Context) {
	p.polls.busy = true
	p.register(ctx, func(err error) {
		p.polls.busy = false
		if err == nil {
			clear(p.holds) // the leases have ended, and no poll was under way
		}
		if ctx.Err() == nil {
			p.registered(err)
		}
	})
}

// register registers the hooks, and calls then with the result. There is one such call at a time, so that the relay ends up
// with the latest hooks.
func (p *Pull) register(ctx context.Context, then func(error)) {
	p.polls.registering = true
	hooks := p.hooks.all
	p.work(func() func() {
		losses, err := p.Relay.connect(ctx, p.Key, hooks)
		return func() {
			p.polls.registering = false
			p.polls.connected = err == nil && slices.EqualFunc(hooks, p.hooks.all, Hook.equal)
			p.logLosses(losses)
			then(err)
		}
	})
}

// Reload reads the hooks again while Run runs, without waiting for the next poll. Once it returns nil, the relay accepts
// deliveries for them.
func (p *Pull) Reload(ctx context.Context) error {
	return p.ask(ctx, func(registered chan<- error) {
		if err := p.readHooks(); err != nil || p.polls.connected || p.Relay == nil {
			registered <- err
			return
		}
		p.polls.reloads = append(p.polls.reloads, registered)
	})
}

// startReload registers the hooks for the calls of Reload, beside a poll that waits.
func (p *Pull) startReload(ctx context.Context) {
	waiting := p.polls.reloads
	if len(waiting) == 0 || p.polls.registering {
		return
	}
	p.polls.reloads = nil
	p.register(ctx, func(err error) {
		for _, registered := range waiting {
			registered <- err
		}
	})
}

func (p *Pull) registered(err error) {
	if _, full := errors.AsType[unavailable](err); full {
		p.polls.full = err // it may be able to store the hooks once deliveries have left it
		return
	}
	if err != nil {
		p.pollFailed(err)
		return
	}
	if p.status.Updated.IsZero() {
		// The first poll may take half a minute, and doctor must not say until then that pull has not run.
		p.updateStatus(func(s *Status) { s.Polled = p.Now() })
	}
}
