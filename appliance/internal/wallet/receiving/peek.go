package receiving

import (
	"context"
	"sync"
	"sync/atomic"
)

// peek makes a collector leave all mail at the relays, and report on all relays together.
type peek struct {
	hasLeft *atomic.Bool // is set when a message stays at a relay
	report  func(error)

	mu   sync.Mutex       // guards errs; held while reporting, so that the last report is the newest
	errs map[string]error // the result of the last call to each address
}

// note records the result of a call. It reports once each relay has one.
func (p *peek) note(c collector, address string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.errs[address] = err
	addresses, _ := c.addresses() // follow has checked them
	errs := make([]error, len(addresses))
	for i, address := range addresses {
		var isKnown bool
		if errs[i], isKnown = p.errs[address]; !isKnown {
			return
		}
	}
	err = c.failureOf(addresses, errs)
	if c.flags.Archive && err == nil {
		c.noteArchive(!p.hasLeft.Load())
	}
	p.report(err)
}

// Watch saves mail as it arrives, until ctx ends. The mail stays at the relays, for Fetch or for another reader. It counts
// as unread there, except with --keep.
// After each call to a relay, report gets the failures of all relays, or nil.
func (m *Mailbox) Watch(ctx context.Context, report func(error)) {
	c, err := m.collector(ctx)
	if err == nil {
		defer c.senders.close()
		c.peek = &peek{hasLeft: &m.hasLeft, report: report, errs: map[string]error{}}
		c.cursors, c.unsorted = m.c.cursors, nil
		err = c.follow(ctx, func() bool { return false }, nil)
	}
	if err != nil {
		report(err)
	}
}

// HasMailToTake reports whether Watch has left mail at a relay that Fetch would remove.
func (m *Mailbox) HasMailToTake() bool { return m.hasLeft.Load() && !m.c.keepsAll() }
