package appliance

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/appliance/internal/alert"
	"github.com/holdmail/holdmail/appliance/internal/engine"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
)

const (
	// settleTime is how long a certificate order may take after the start of the relay, and how long Tor and the time
	// server may take after the start of the machine.
	settleTime = 10 * time.Minute
	// missedHeartbeats is how many heartbeats must fail in a row to cause an alert.
	missedHeartbeats = 3
	// turnTime is how long the post of one relay stands for the others on its Redis server.
	turnTime = 30 * time.Minute
)

// alerts watches a relay. Without a URL its watcher is nil, and run returns at once.
type alerts struct {
	watcher *alert.Watcher
	run     func(context.Context) // makes the rounds of the watcher
	booted  time.Time             // start of the machine
}

// SendTestAlert posts a test to c.AlertURL, by the way that a relay with these settings takes. It returns nil if the URL
// has accepted the test. The error does not contain the URL.
func SendTestAlert(ctx context.Context, c config.Config) error {
	if c.AlertURL == "" {
		return errors.New("HOLDMAIL_ALERT_URL is unset")
	}
	return alert.Test(ctx, alertOptions(c))
}

// alertOptions returns where alerts go, by which way, and under which name.
func alertOptions(c config.Config) alert.Options {
	o := alert.Options{
		AlertURL: c.AlertURL, HeartbeatURL: c.HeartbeatURL, TorProxy: c.TorProxy,
		OnlyTor: status.KindOf(c.Endpoint()) == status.Onion, Name: "holdmail relay",
	}
	if u, err := url.Parse(c.Endpoint()); err == nil && u.Host != "" {
		o.Name += " " + u.Host
	}
	if machine, err := os.Hostname(); err == nil && !o.OnlyTor { // the name might tell who runs the onion service
		o.Name += " on " + machine
	}
	return o
}

func (a *Appliance) newAlerts() alerts {
	c := a.config
	if c.AlertURL == "" && c.HeartbeatURL == "" {
		return alerts{run: func(context.Context) {}}
	}
	o := alertOptions(c)
	o.Check, o.Probe, o.Alive, o.Log = a.checkFigures, a.checkAddresses, a.canStoreMail, a.log
	if engine.HasDataFolder(c) {
		o.StateFile = filepath.Join(c.DataFolder, "alerts.json")
	}
	if peers := a.stores.Peers; peers != nil {
		o.TakeTurn = func(ctx context.Context, event string) bool {
			_, done, err := peers.TakeTurn(ctx, "alert "+event, turnTime, turnTime)
			return err != nil || !done // an alert too many is better than none
		}
	}
	w := alert.New(o)
	return alerts{watcher: w, run: w.Run, booted: time.Now().Add(-clock.System{}.Elapsed())}
}

// status returns nil if the relay has neither URL.
func (s alerts) status() *status.Alerts {
	if s.watcher == nil {
		return nil
	}
	return s.watcher.Status()
}

// canStoreMail reports whether the store accepts mail, at least for the mailboxes that are in use.
func (a *Appliance) canStoreMail(ctx context.Context) bool {
	err := a.stores.Mailbox.Ready(ctx)
	return err == nil || errors.Is(err, storage.ErrFullForNewOwners) || errors.Is(err, storage.ErrPartlyDamaged)
}

// checkFigures returns the problems that doctor finds in the figures of the relay.
func (a *Appliance) checkFigures(ctx context.Context, now time.Time) (found []alert.Problem, complete bool) {
	s := a.figures(ctx)
	if s.Time.IsZero() {
		return nil, false
	}
	s.Time = now
	if s.Alerts != nil { // an alert about failing alerts would arrive when it is out of date
		s.Alerts = &status.Alerts{Heartbeat: s.Alerts.Heartbeat}
	}
	sure, own := problems(doctor.Relay(a.settled(s))), problems(doctor.Relay(withoutStore(s)))
	found = problems(doctor.Relay(s))
	for i, p := range found {
		same := func(other alert.Problem) bool { return other.Key == p.Key }
		found[i].Unsure, found[i].Shared = !slices.ContainsFunc(sure, same), !slices.ContainsFunc(own, same)
	}
	unseen := s.Store.Server != "" && s.Losses != nil && s.Losses.Problem != "" // Redis does not answer
	return found, !unseen
}

// settled returns s without the faults that usually pass by themselves.
func (a *Appliance) settled(s status.Snapshot) status.Snapshot {
	s.ClockSynced = s.ClockSynced || a.isBooting(s.Time)
	s.Certificates = slices.DeleteFunc(slices.Clone(s.Certificates), func(c status.Certificate) bool { return a.isOrdering(c, s.Time) })
	if calls := s.Alerts; calls != nil && calls.Heartbeat != nil && !calls.Heartbeat.NoProxy && calls.Heartbeat.Failing < missedHeartbeats {
		s.Alerts = nil
	}
	return s
}

// withoutStore returns s without the figures that all relays on a Redis server have in common.
func withoutStore(s status.Snapshot) status.Snapshot {
	s.Store = status.Store{Server: s.Store.Server, File: s.Store.File}
	s.Webhooks, s.OpenPayload, s.Losses, s.Targets, s.DeadLetters = nil, nil, nil, nil, nil
	return s
}

// checkAddresses calls the addresses of the relay, except those that cannot work yet.
func (a *Appliance) checkAddresses(ctx context.Context, now time.Time) (found []alert.Problem, complete bool) {
	s := a.figures(ctx)
	awaited := func(c status.Certificate) bool {
		return a.isOrdering(c, now) && (c.Expires == nil || !c.Expires.After(now))
	}
	if s.Time.IsZero() || slices.ContainsFunc(s.Certificates, awaited) {
		return nil, false
	}
	complete = !a.isBooting(now) || s.AddressOf(status.Onion) == ""
	if !complete {
		s.Addresses = slices.DeleteFunc(s.Addresses, func(at status.Address) bool { return at.Kind == status.Onion })
		if status.KindOf(s.Endpoint) == status.Onion {
			return nil, false
		}
	}
	called := doctor.Address(ctx, s)
	if complete {
		standing := doctor.Dismissed(a.dismissals.All()).Standing(append(doctor.Relay(s), called...))
		_ = a.dismissals.Replace(standing) // Close tries again, and logs a failure
	}
	return problems(called), complete
}

// isOrdering reports whether the first order for a certificate since the start may still succeed.
func (a *Appliance) isOrdering(c status.Certificate, now time.Time) bool {
	return c.File == "" && c.Failure == "" && now.Sub(a.counters.started) < settleTime
}

func (a *Appliance) isBooting(now time.Time) bool { return now.Sub(a.alerts.booted) < settleTime }

func problems(all []doctor.Finding) (found []alert.Problem) {
	for _, f := range all {
		if f.Wrong() {
			found = append(found, alert.Problem{Key: cmp.Or(f.Key, f.Text), Text: f.Text, Do: f.Do})
		}
	}
	return found
}
