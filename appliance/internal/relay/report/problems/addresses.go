package problems

import (
	"context"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/status"
)

// callInterval is the time between two calls of addresses that work.
const callInterval = time.Hour

// calls is the result of calling the addresses of the relay. It is never changed.
type calls struct {
	at       time.Time
	findings []doctor.Finding     // with what is dismissed
	failing  map[string]time.Time // by key, since when; the zero time stands for the first calls after the start
	again    bool                 // the next check calls again
}

// Refresh makes Run call the addresses soon, if the list is watched. It does not block.
func (c *Collector) Refresh() {
	if !c.watched.Load() {
		return
	}
	select {
	case c.refresh <- struct{}{}:
	default:
	}
}

// Run does what Refresh asks for, until ctx ends.
func (c *Collector) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.refresh:
			c.call(ctx, c.Figures(ctx))
		}
	}
}

// areDue reports whether a check at the time now calls the addresses again.
func (c *calls) areDue(now time.Time) bool {
	return c.again || now.Before(c.at) || now.Sub(c.at) >= callInterval
}

// call calls the addresses. If ctx ends, the last result stays.
func (c *Collector) call(ctx context.Context, s status.Snapshot) {
	c.calling.Lock()
	defer c.calling.Unlock()
	s.Dismissed = nil
	last := c.called.Load()
	next := &calls{at: s.Time, findings: relaydoctor.Address(ctx, s), failing: map[string]time.Time{}}
	if ctx.Err() != nil {
		return
	}
	dismissed := doctor.Dismissed(c.Dismissals.All())
	for _, f := range dismissed.Apply(next.findings) {
		if f.Wrong() {
			since, failed := last.failing[f.Key]
			if !failed && !last.at.IsZero() {
				since = s.Time
			}
			next.failing[f.Key] = since
		}
	}
	isUntested := func(f doctor.Finding) bool { return f.Key != "" && !f.Wrong() }
	next.again = len(next.failing) > 0 || slices.ContainsFunc(next.findings, isUntested) && s.Time.Sub(c.Started) < SettleTime
	c.called.Store(next)
	c.endDismissals(next.findings)
}

// endDismissals makes the checks that have passed count again. It ends no other dismissal, because some checks were not
// made, and only the command makes others.
func (c *Collector) endDismissals(all []doctor.Finding) {
	var passed []string
	for _, f := range all {
		switch kind := problemkind.Kind(f.Kind); {
		case kind == "" || f.Wrong() || f.Hint != "":
		case f.Subject == "":
			passed = append(passed, kind.Key())
		default:
			passed = append(passed, kind.KeyAbout(f.Subject))
		}
	}
	_ = c.Dismissals.End(passed...) // the relay tries again when it stops, and logs a failure
}
