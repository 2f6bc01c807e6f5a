package server

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/internal/relay/report/metrics"
	"github.com/holdmail/holdmail/appliance/internal/relay/report/statuspage"
)

// openControl opens the operator's socket. Mail does not depend on it, so a relay that cannot open it
// only logs why, and openControl returns nil.
func (a *Appliance) openControl() *control.Server {
	c := a.config
	if c.ControlSocket == "" {
		return nil
	}
	// Both stay nil without OpenPayload, which tells the socket that it is off.
	var dids control.Directory
	var personas control.Personas
	if a.openPayload != nil {
		dids = a.openPayload.directory
		personas = a.openPayload.directory
	}
	settings := control.Settings{File: c.File}
	for _, s := range c.Settings {
		settings.Values = append(settings.Values, control.Setting(s))
	}
	server, err := control.Open(control.Options{
		Socket:      c.ControlSocket,
		Group:       c.ControlGroup,
		Status:      a.problems.Status,
		Examine:     a.examine,
		Link:        a.pageLink,
		Waiting:     a.waitingBytes,
		Settings:    settings,
		Backups:     a.stores.Backups(c),
		BackupEnded: a.counters.backups.Add,
		Directory:   dids,
		Personas:    personas,
		Dismiss:     a.dismiss,
		Log:         a.log,
	})
	if err != nil {
		a.log.Warn("holdmail status cannot reach this relay, because its socket cannot be opened; HOLDMAIL_CONTROL sets another path",
			"socket", c.ControlSocket, "cause", err)
		return nil
	}
	return server
}

// openMetrics opens the address for Prometheus. If it cannot, it logs why and returns nil, because mail
// does not depend on it.
func (a *Appliance) openMetrics() net.Listener {
	if a.config.Metrics == "" {
		return nil
	}
	l, err := net.Listen("tcp", a.config.Metrics)
	if err != nil {
		a.log.Warn("Prometheus cannot reach this relay; HOLDMAIL_METRICS sets another address", "cause", err)
		return nil
	}
	return l
}

// serveMetrics answers Prometheus until ctx ends.
func (a *Appliance) serveMetrics(ctx context.Context) {
	if a.metrics != nil {
		localserver.Serve(ctx, a.metrics, metrics.NewHandler(a.problems.Status), a.log)
	}
}

// pageLink opens the status page if necessary, and returns a link to it.
func (a *Appliance) pageLink() (control.Link, error) {
	url, err := a.page.Link()
	if errors.Is(err, statuspage.ErrOff) {
		return control.Link{}, fmt.Errorf("%w: set HOLDMAIL_PAGE", err)
	}
	if err != nil {
		return control.Link{}, fmt.Errorf("the status page cannot be opened; HOLDMAIL_PAGE sets another place: %w", err)
	}
	a.problems.Watch()
	a.problems.Refresh()
	return control.Link{URL: url, Listen: a.config.Page}, nil
}

// waitingBytes returns how much waits for each listed owner.
func (a *Appliance) waitingBytes(ctx context.Context) (map[string]int64, error) {
	all := map[string]int64{}
	if a.owners == nil {
		return all, nil
	}
	for owner := range a.owners.All() {
		for m, err := range a.stores.Mailbox.List(ctx, string(owner), "") {
			if err != nil {
				return nil, err
			}
			all[string(owner)] += m.Size
		}
	}
	return all, nil
}
