package sendcmd

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
)

// outage collects the letters that wait because Tor or another proxy is down, so that a command warns of them once.
type outage struct {
	mu      sync.Mutex // guards the rest
	waiting []delay
	late    []delay // letters that have missed their turn, perhaps because of the outage
	told    bool
}

// withOutage returns a Retrier that collects an outage, and the function that warns of it. If p has one already, that is
// left to the caller that has made it.
func (p Retrier) withOutage() (_ Retrier, tell func()) {
	if p.outage != nil {
		return p, func() {}
	}
	p.outage = new(outage)
	return p, p.outage.tell
}

// waitsForProxy reports whether the last try of a letter has not reached its proxy.
func (e entry) waitsForProxy() bool { return cli.ProxyOutage(e.why) != nil }

// report warns of what is left of a queue. It keeps the letters that may wait for a proxy until tell is called.
func (o *outage) report(left queue) {
	isKept := func(e entry) bool { return e.waitsForProxy() || errors.Is(e.why, errLate) }
	kept := delayOf(slices.DeleteFunc(slices.Clone(left), func(e entry) bool { return !isKept(e) }))
	isDown := slices.ContainsFunc(left, entry.waitsForProxy)
	if !isDown && len(kept.left) < len(left) {
		delayOf(left).warn()
		return
	}
	delayOf(slices.DeleteFunc(slices.Clone(left), isKept)).warn()
	o.mu.Lock()
	defer o.mu.Unlock()
	if isDown {
		o.waiting = append(o.waiting, kept)
	} else {
		o.late = append(o.late, kept)
	}
}

// tell warns of the letters that report has kept. It warns of an outage only once, until end is called.
func (o *outage) tell() {
	o.mu.Lock()
	defer o.mu.Unlock()
	waiting, late := o.waiting, o.late
	o.waiting, o.late = nil, nil
	if len(waiting) == 0 {
		for _, d := range late {
			d.warn()
		}
		return
	}
	if !o.told {
		o.told = true
		cli.Warn("%s", outageText(slices.Concat(waiting, late)))
	}
}

// end makes the next outage a new one.
func (o *outage) end() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.told = false
}

// outageText says what waits and why. The first delay has a letter that waits for a proxy.
func outageText(delays []delay) string {
	var all queue
	recipients := map[string]bool{}
	for _, d := range delays {
		for _, e := range d.left {
			all = append(all, e)
			recipients[e.queueName()] = true
		}
	}
	why := all[slices.IndexFunc(all, entry.waitsForProxy)].why
	slices.SortStableFunc(all, func(a, b entry) int { return a.Since.Compare(b.Since) })
	if len(recipients) == 1 {
		return delay{left: all, why: why}.String()
	}
	return fmt.Sprintf("%d letters to %d recipients wait in the outbox, the oldest until %s: %v",
		len(all), len(recipients), dateOf(all[0].Until()), cli.ProxyOutage(why))
}
