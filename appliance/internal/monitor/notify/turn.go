package notify

import (
	"context"
	"time"
)

// takeTurn reports whether this relay calls for a mailbox now. If not, it looks again when that may be necessary.
func (n *Notifier) takeTurn(ctx context.Context, name string) bool {
	if n.options.TakeTurn == nil {
		return true
	}
	n.mu.Lock()
	ago := time.Since(n.mailboxes[name].arrived)
	n.mu.Unlock()
	wait, done, err := n.options.TakeTurn(ctx, name, ago)
	if err != nil || wait == 0 && !done { // a call too many is better than none
		return true
	}
	n.finish(name, func(m *mailbox) {
		if done {
			m.told(n.options.Interval)
			n.setFailing(m, false) // the other relay knows
		} else {
			m.postpone(wait)
		}
	})
	return false
}
