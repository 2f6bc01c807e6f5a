package appliance

import (
	"context"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/addresses"
	"github.com/holdmail/holdmail/appliance/internal/alert"
	"github.com/holdmail/holdmail/appliance/internal/engine"
	"github.com/holdmail/holdmail/appliance/internal/hang"
	"github.com/holdmail/holdmail/storage"
)

// turnTime is how long the post of one relay stands for the others on its Redis server.
const turnTime = 30 * time.Minute

// alerts makes the checks of a relay, and posts their results if it has a URL.
type alerts struct {
	watcher *alert.Watcher
	run     func(context.Context) // makes the rounds of the watcher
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
	o := alert.Options{AlertURL: c.AlertURL, HeartbeatURL: c.HeartbeatURL, Way: wayOut(c), Name: "holdmail relay"}
	if u, err := url.Parse(addresses.OutsideEndpoint(c)); err == nil && u.Host != "" {
		o.Name += " " + u.Host
	}
	if machine, err := os.Hostname(); err == nil && !o.Way.OnlyTor { // the name might tell who runs the onion service
		o.Name += " on " + machine
	}
	return o
}

// alertsFile returns the path of the file that records the posts, or "" if the engine keeps no files.
func alertsFile(c config.Config) string {
	if !engine.HasDataFolder(c) {
		return ""
	}
	return filepath.Join(c.DataFolder, "alerts.json")
}

// newAlerts needs the collector of problems.
func (a *Appliance) newAlerts() alerts {
	o := alertOptions(a.config)
	o.Check = a.problems.Check
	o.Alive = a.canStoreMail
	o.Log = a.log
	o.StateFile = alertsFile(a.config)
	o.Inherit = failedStartFile(a.config)
	if peers := a.stores.Peers; peers != nil {
		o.TakeTurn = func(ctx context.Context, news string) bool {
			_, done, err := peers.TakeTurn(ctx, "alert "+news, turnTime, turnTime)
			return err != nil || !done // an alert too many is better than none
		}
	}
	w := alert.New(o)
	return alerts{watcher: w, run: w.Run}
}

// canStoreMail tests whether the store accepts mail, at least for the mailboxes that are in use.
func (a *Appliance) canStoreMail(ctx context.Context) bool {
	if a.stores.Probe(ctx) != nil {
		return false
	}
	ready, _ := hang.Unless(a.stores.Stalled(), func() bool {
		err := a.stores.Mailbox.Ready(ctx)
		return err == nil || errors.Is(err, storage.ErrFullForNewOwners) || errors.Is(err, storage.ErrPartlyDamaged)
	})
	return ready
}
