package appliance

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/addresses"
	"github.com/holdmail/holdmail/appliance/internal/backupstate"
	"github.com/holdmail/holdmail/appliance/internal/engine"
	"github.com/holdmail/holdmail/appliance/internal/lan"
	"github.com/holdmail/holdmail/appliance/owners"
	"github.com/holdmail/holdmail/appliance/resolve"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// counters count what a relay reports about itself and no other part of it counts.
type counters struct {
	started  time.Time
	refusals *status.Refusals
	traffic  *status.Traffic
	writes   *status.Writes
	backups  *backupstate.Results
}

func newCounters(c config.Config, log *slog.Logger) counters {
	file := ""
	if engine.HasDataFolder(c) {
		file = filepath.Join(c.DataFolder, "traffic.json")
	}
	traffic, err := status.OpenTraffic(file)
	if err != nil {
		log.Warn("the charts of the status page start empty", "cause", err)
	}
	return counters{time.Now(), status.NewRefusals(), traffic, status.NewWrites(), &backupstate.Results{Folder: c.DataFolder}}
}

// saveTraffic keeps the counts of the charts for the next run, until ctx ends.
func (c counters) saveTraffic(ctx context.Context, log *slog.Logger) {
	if err := c.traffic.Run(ctx); err != nil {
		log.Warn("the counts for the charts of the status page cannot be saved", "cause", err)
	}
}

// snapshot collects the figures of the relay. Nothing is collected before somebody asks.
func (a *Appliance) snapshot(ctx context.Context) status.Snapshot {
	c := a.config
	lost := a.lossStatus(ctx) // first, so that the other figures lack what has expired
	s := status.Snapshot{
		Losses:        lost,
		Time:          a.clock.Now(),
		Version:       c.Version,
		Instance:      a.instance,
		Dismissed:     a.dismissals.All(),
		UptimeSeconds: int64(time.Since(a.counters.started).Seconds()),
		Replaced:      replacedProgram(),
		Address:       a.Addr().String(),
		Endpoint:      c.Endpoint(),
		Addresses:     addresses.List(c, a.certificates.Names(), a.Addr().(*net.TCPAddr).AddrPort(), lan.OwnAddresses()),
		Access:        a.access(),
		Store:         a.storeStatus(ctx),
		Webhooks:      a.webhookStatus(ctx),
		OpenPayload:   a.openPayload.status(ctx),
		Written:       a.counters.writes.Today(),
		ClockSynced:   a.clock.Synced(),
		Risks:         risksOf(c),
		Resolvers:     c.Resolvers,
		Gatekeeper:    a.gatekeeperStatus(),
		Tor:           torStatus(ctx, c),
		Certificates:  a.certificates.Status(),
		Notifications: a.notifications.Status(),
		Alerts:        a.alerts.watcher.Status(),
		History:       a.counters.traffic.History(),
		Refusals:      a.counters.refusals.LastHour(),
	}
	a.addBackups(&s)
	s.LeftBehind = a.leftBehind.Status(ctx)
	routes, _ := a.dispatch.Report(ctx) // the status of the store says what is wrong
	s.Targets = routes.Targets
	s.DeadLetters = append([]status.DeadLetters{}, routes.DeadLetters...)
	return s
}

func (a *Appliance) access() *status.Access {
	if a.owners == nil {
		return &status.Access{Open: true}
	}
	return &status.Access{Open: a.owners.Keeps(owners.Everyone), Owners: a.owners.Len()}
}

// storeStatus describes the mail and the file that it is in.
func (a *Appliance) storeStatus(ctx context.Context) status.Store {
	c := a.config
	found, errFigures := a.stores.Figures.Figures(ctx)
	err := errFigures
	if err == nil || a.stores.Server == nil { // a file that cannot be read any more has first failed to be written
		if errReady := a.stores.Mailbox.Ready(ctx); err == nil || isFailure(errReady) {
			err = errReady
		}
	}
	if errors.Is(err, storage.ErrPartlyDamaged) { // Damaged says so
		err = nil
	}
	s := status.Store{
		File:        engine.DataFile(c),
		Mailboxes:   found.Mailboxes,
		Messages:    found.Messages,
		MaxMessages: c.Caps.TotalMessages,
		Bytes:       found.Bytes,
		MaxBytes:    c.Caps.TotalBytes,
		Oldest:      moment(found.Oldest),
		Partial:     found.Partial,
		FileBytes:   found.FileBytes,
		FreeBytes:   found.FreeBytes,
		Policies:    status.PolicyRoom{Records: found.Policies.Records, Bytes: found.Policies.Bytes, MaxBytes: found.Policies.MaxBytes, Evicted: found.Policies.Evicted},
		Damaged:     found.Damaged,
		Problem:     text(err),
		Failing:     isFailure(err),

		WriteFailures: found.WriteFailures,
		LastFailure:   moment(found.LastFailure),
	}
	s.Policies.Ignored = a.dispatch.IgnoredPolicies()
	if server := a.stores.Server; server != nil {
		shown, advice := server.Place(ctx)
		s.Server = shown
		s.Durability = server.Durability()
		s.Redis = &status.Redis{Replicas: server.Replicas(), Shortfall: errors.Is(err, storage.ErrNotReplicated), Warnings: server.Warnings()}
		if advice.Problem != "" {
			s.Redis.Warnings = append(s.Redis.Warnings, advice.Problem+": "+advice.Remedy)
		}
	}
	if s.File != "" && errFigures == nil {
		s.Disk = &status.Disk{FreeBytes: found.DiskFree, FloorBytes: c.DiskFloor, CopyOnWrite: boltfile.CopiesOnWrite(s.File)}
	}
	return s
}

// isFailure reports whether an error of the store means that it does not work, as opposed to lacking room.
func isFailure(err error) bool {
	works := []error{nil, storage.ErrFull, storage.ErrFullForNewOwners, storage.ErrDiskFull, storage.ErrMemoryFull, storage.ErrPartlyDamaged}
	return !slices.ContainsFunc(works, func(other error) bool { return errors.Is(err, other) })
}

func (a *Appliance) gatekeeperStatus() *status.Gatekeeper {
	if a.resolvers.gatekeeper == nil {
		return nil
	}
	answered, problem := a.resolvers.gatekeeper.State()
	return &status.Gatekeeper{URL: a.config.Gatekeeper, Answered: moment(answered), Problem: text(problem), Unexpected: problem != nil && answered.IsZero() && !a.expectsGatekeeper()}
}

// expectsGatekeeper reports whether the settings name a Gatekeeper, or the list has an owner whose DID only it resolves.
func (a *Appliance) expectsGatekeeper() bool {
	if a.config.Gatekeeper != "http://localhost:4224" || slices.ContainsFunc(a.config.Settings, func(s config.Setting) bool {
		return s.Name == "ARCHON_GATEKEEPER_URL" && s.From != config.FromDefault
	}) {
		return true
	}
	if a.owners == nil {
		return false
	}
	for owner := range a.owners.All() {
		if !slices.ContainsFunc(a.resolvers.Methods, func(m resolve.Method) bool { return m.Name == owner.Method() }) {
			return true
		}
	}
	return false
}

// torStatus returns nil if the relay does not use Tor.
func torStatus(ctx context.Context, c config.Config) *status.Tor {
	s := status.Tor{Name: c.OnionName, Listen: c.Onion.Listen, Proxy: c.TorProxy}
	if s == (status.Tor{}) {
		return nil
	}
	if s.Proxy != "" {
		s.ProxyProblem = text(checkSOCKS(ctx, s.Proxy))
	}
	return &s
}

// replacedProgram returns the path of this program if another file has been installed there.
func replacedProgram() string {
	path, errPath := os.Executable()
	running, errRunning := os.Stat("/proc/self/exe")
	installed, errInstalled := os.Stat(path)
	if errors.Join(errPath, errRunning, errInstalled) != nil || os.SameFile(running, installed) {
		return ""
	}
	return path
}

// moment returns nil for the zero time.
func moment(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

// text returns the text of err, or "" for nil.
func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
