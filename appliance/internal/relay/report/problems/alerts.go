package problems

import (
	"context"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/alert"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	// SettleTime is how long a certificate order may take after the start of the relay, and how long the network, Tor and
	// the time server may take after the start of the machine.
	SettleTime = 10 * time.Minute
	// briefOutage is how long an address that has worked may fail. It ends before the next regular check.
	briefOutage = 4 * time.Minute
	// missedHeartbeats is how many heartbeats must fail in a row to cause an alert.
	missedHeartbeats = 3
)

// Check tests the store, calls the addresses if that is due or afresh is true, and returns the list for alerts.
func (c *Collector) Check(ctx context.Context, now time.Time, afresh bool) alert.Result {
	c.Probe(ctx)
	if !c.watched.Load() {
		return alert.Result{Partial: true}
	}
	s := c.Figures(ctx)
	if !s.Time.IsZero() && (afresh || c.called.Load().areDue(now)) {
		s.Time = now
		c.call(ctx, s)
		s = c.Figures(ctx) // the calls may have taken a minute
	}
	if s.Time.IsZero() || ctx.Err() != nil {
		return alert.Result{Partial: true}
	}
	s.Time = now
	c.endDismissals(relaydoctor.Check(s))
	called := c.called.Load()
	failing, unnotified := c.Notified()
	r := alert.Result{Untested: append(untested(s, called), unnotified...), Unread: unread(s)}
	if len(unnotified) > 0 && !hasNotified(s) { // a URL that has replaced a failing one has yet to work
		r.Untested = append(r.Untested, problemkind.NotificationsFail.Key())
	}
	shown := findings(s, called)
	for _, f := range shown {
		p := alert.Problem{Problem: f.Problem, Key: f.key, Unsure: c.mayPass(f, s, called)}
		if f.Kind == string(problemkind.NotificationsFail) {
			p.Parts = failing
		}
		r.Problems = append(r.Problems, p)
	}
	s.Dismissed = nil
	for _, f := range findings(s, called) {
		if !slices.ContainsFunc(shown, func(other found) bool { return other.key == f.key }) {
			r.Dismissed = append(r.Dismissed, f.key)
		}
	}
	return r
}

// untested returns the keys of the problems that only a call can show, if none was made since the start.
func untested(s status.Snapshot, called *calls) (keys []string) {
	for _, f := range called.findings {
		if f.Key != "" && !f.Wrong() {
			keys = append(keys, f.Key)
		}
	}
	if s.Gatekeeper != nil && s.Gatekeeper.Answered == nil {
		keys = append(keys, problemkind.Gatekeeper.Key())
	}
	if s.Node != nil && s.Node.Answered == nil {
		keys = append(keys, problemkind.Node.Key())
	}
	if s.Alerts != nil && s.Alerts.Heartbeat != nil && s.Alerts.Heartbeat.Sent == 0 {
		keys = append(keys, problemkind.CallFails.KeyAbout("heartbeat"), problemkind.TorCallFails.KeyAbout("heartbeat"))
	}
	return keys
}

func hasNotified(s status.Snapshot) bool {
	return slices.ContainsFunc(s.Notifications, func(n status.Notifications) bool { return n.Of == status.ListedURLs && n.Sent > 0 })
}

// unread returns the sources whose figures are missing.
func unread(s status.Snapshot) (sources []problemkind.Source) {
	if s.Store.Failing {
		return []problemkind.Source{problemkind.Store, problemkind.Losses, problemkind.Queue}
	}
	if s.Losses != nil && s.Losses.Problem != "" {
		sources = append(sources, problemkind.Losses)
	}
	if s.Webhooks != nil && s.Webhooks.Problem != "" {
		sources = append(sources, problemkind.Queue)
	}
	return sources
}

// mayPass reports whether a problem is one that usually passes by itself, and has not yet had the time.
func (c *Collector) mayPass(f found, s status.Snapshot, called *calls) bool {
	booting := s.Time.Sub(c.Booted) < SettleTime
	ordering := s.Time.Sub(c.Started) < SettleTime && slices.ContainsFunc(s.Certificates, func(cert status.Certificate) bool {
		return cert.File == "" && cert.Failure == "" && (cert.Expires == nil || cert.Overdue(s.Time))
	})
	switch problemkind.Kind(f.Kind).Row().Grace {
	case problemkind.AfterBoot:
		return booting
	case problemkind.WhileOrdering:
		return ordering
	case problemkind.BriefOutage:
		return ordering || booting && status.KindOf(f.Subject) == status.Onion || s.Time.Sub(called.failing[f.key]) < briefOutage
	case problemkind.FewHeartbeats:
		// An alert about failing alerts would arrive when it is out of date.
		return f.Subject == "alert" || s.Alerts != nil && s.Alerts.Heartbeat != nil && s.Alerts.Heartbeat.Failing < missedHeartbeats
	}
	return false
}
