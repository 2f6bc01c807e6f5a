package server

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/base/hang"
	"github.com/holdmail/holdmail/appliance/internal/base/lan"
	"github.com/holdmail/holdmail/appliance/internal/monitor/backupstate"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/internal/relay/server/addresses"
	"github.com/holdmail/holdmail/appliance/internal/relay/traffic"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/durable"
)

// counters count what a relay reports about itself and no other part of it counts.
type counters struct {
	started  time.Time
	refusals *traffic.Refusals
	traffic  *traffic.Counter
	writes   *traffic.Writes
	backups  *backupstate.Results
}

func newCounters(c config.Config, log *slog.Logger) counters {
	file := ""
	if engine.HasDataFolder(c) {
		file = filepath.Join(c.DataFolder, "traffic.json")
	}
	counter, err := traffic.Open(file)
	if err != nil {
		log.Warn("the charts of the status page start empty", "cause", err)
	}
	return counters{time.Now(), traffic.NewRefusals(), counter, traffic.NewWrites(), &backupstate.Results{Folder: c.DataFolder}}
}

// saveTraffic keeps the counts of the charts for the next run, until ctx ends.
func (c counters) saveTraffic(ctx context.Context, log *slog.Logger) {
	if err := c.traffic.Run(ctx); err != nil {
		log.Warn("the counts for the charts of the status page cannot be saved", "cause", err)
	}
}

// snapshot collects the figures of the relay. The parts that use a disk are collected side by side, and a disk that hangs
// holds back no other part. Files on such a disk keep their earlier figures.
func (a *Appliance) snapshot(ctx context.Context) status.Snapshot {
	var files fileFigures
	var former []status.LeftBehind
	var g sync.WaitGroup
	g.Go(func() { files, _ = a.files.Call(hang.ReadLimit, a.readFiles) })
	g.Go(func() {
		former, _ = a.former.Call(hang.ReadLimit, func() []status.LeftBehind { return a.leftBehind.Status(ctx) })
	})
	stored := a.readStore(ctx)
	g.Wait()
	if stored.store.Disk != nil {
		stored.store.Disk.CopyOnWrite = files.copyOnWrite
	}
	stored.store.Lost = moment(a.leftBehind.Lost())
	c, ways := a.config, a.ways(files.names)
	return status.Snapshot{
		Time:          a.clock.Now(),
		Version:       c.Version,
		Installation:  c.Installation,
		Instance:      a.instance.Name(),
		Dismissed:     a.dismissals.All(),
		UptimeSeconds: int64(time.Since(a.counters.started).Seconds()),
		Address:       a.Addr().String(),
		Endpoint:      c.Endpoint(),
		Addresses:     ways.Open(),
		Access:        a.access(),
		Written:       a.counters.writes.Today(),
		ClockSynced:   a.clock.Synced(),
		Resolvers:     c.Resolvers,
		Gatekeeper:    a.gatekeeperStatus(),
		Node:          a.nodeStatus(),
		Tor:           torStatus(ctx, c, ways),
		Notifications: a.notifications.Status(),
		Alerts:        a.alerts.watcher.Status(),
		History:       a.counters.traffic.History(),
		Refusals:      a.counters.refusals.LastHour(),

		UntrustedProxies: a.sources.UntrustedProxies(),

		Store:       stored.store,
		Losses:      stored.losses,
		Webhooks:    stored.webhooks,
		OpenPayload: stored.openPayload,
		Targets:     stored.routes.Targets,
		DeadLetters: append([]status.DeadLetters{}, stored.routes.DeadLetters...),
		LeftBehind:  former,

		Replaced:      files.replaced,
		Risks:         slices.Concat(files.risks, stored.risks),
		Certificates:  files.certificates,
		Backup:        files.backup,
		BackupResults: files.backupResults,
		BackupUnit:    files.backupUnit,
		UnsavedOnion:  files.unsavedOnion,
	}
}

// ways returns the list of the relay's addresses. names are those in its certificates.
func (a *Appliance) ways(names []string) addresses.List {
	return addresses.Of(a.config, addresses.Machine{
		Names: names, Listener: a.Addr().(*net.TCPAddr).AddrPort(), Own: lan.OwnAddresses(), Isolated: container.IsIsolated(),
	})
}

// fileFigures are the figures that come from files other than the store.
type fileFigures struct {
	replaced      string
	risks         []durable.Risk
	copyOnWrite   bool
	names         []string // the host names in the certificates
	certificates  []status.Certificate
	backup        *status.Backup
	backupResults []status.BackupResult
	backupUnit    *status.BackupUnit
	unsavedOnion  string
}

func (a *Appliance) readFiles() fileFigures {
	c := a.config
	f := fileFigures{
		replaced:      replacedProgram(),
		risks:         risksOf(c),
		copyOnWrite:   engine.DataFile(c) != "" && boltfile.CopiesOnWrite(engine.DataFile(c)),
		names:         a.certificates.Names(),
		certificates:  a.certificates.Status(),
		backup:        backupstate.Last(c.DataFolder),
		backupResults: a.counters.backups.All(),
		unsavedOnion:  backupstate.UnsavedOnion(c.DataFolder, c.OnionName),
	}
	f.backupUnit = backupstate.Unit(c.StateFolder, c.DataFolder, status.Snapshot{Backup: f.backup, BackupResults: f.backupResults})
	return f
}

func (a *Appliance) access() *status.Access {
	if a.owners == nil {
		return &status.Access{Open: true}
	}
	return &status.Access{Open: a.owners.Keeps(owners.Everyone), Owners: a.owners.Len()}
}

func (a *Appliance) gatekeeperStatus() *status.Gatekeeper {
	if a.resolvers.gatekeeper == nil {
		return nil
	}
	if a.nodeIsGatekeeper() {
		return a.nodeStatus()
	}
	answered, problem := a.resolvers.gatekeeper.State()
	return &status.Gatekeeper{URL: a.config.Gatekeeper, Answered: moment(answered), Problem: text(problem), Unexpected: problem != nil && answered.IsZero() && !a.expectsGatekeeper()}
}

// expectsGatekeeper reports whether the settings name a Gatekeeper, or the list has an owner whose DID only it resolves.
func (a *Appliance) expectsGatekeeper() bool {
	if a.config.Gatekeeper != usualGatekeeper || slices.ContainsFunc(a.config.Settings, func(s config.Setting) bool {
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

// storeFigures are the figures that come from the store.
type storeFigures struct {
	store       status.Store
	losses      *status.AllLosses
	webhooks    *status.Webhooks
	openPayload *status.OpenPayload
	routes      status.Routes
	risks       []durable.Risk
}

// readStore waits for the store only until it is known that its disk does not answer.
func (a *Appliance) readStore(ctx context.Context) storeFigures {
	figures, answered := hang.Unless(a.stores.Stalled(), func() (f storeFigures) {
		f.losses = a.lossStatus(ctx) // this comes first, because it removes expired mail
		f.store = a.storeStatus(ctx)
		f.losses.MaybeFull = a.losses.MaybeFull(ctx, f.store)
		if server := a.stores.Server; server != nil {
			f.risks = server.Risks()
		}
		f.webhooks = a.webhookStatus(func(c homeComputer) (hookqueue.Status, error) { return c.queue.Status(ctx) })
		f.openPayload = a.openPayload.status(ctx)
		f.routes, _ = a.dispatch.Report(ctx) // the status of the store says what is wrong
		return f
	})
	if answered {
		return figures
	}
	c := a.config
	return storeFigures{
		store: status.Store{
			File: engine.DataFile(c), MaxMessages: c.Caps.TotalMessages, MaxBytes: c.Caps.TotalBytes,
			Problem: storage.ErrNotAnswering.Error(), Failing: true,
		},
		webhooks: a.webhookStatus(func(homeComputer) (hookqueue.Status, error) { return hookqueue.Status{}, storage.ErrNotAnswering }),
	}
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
	if errors.Is(err, storage.ErrPartlyDamaged) { // the field Damaged reports that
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
		Full:        fullBy(err),
		Failing:     isFailure(err),

		WriteFailures: found.WriteFailures,
		LastFailure:   moment(found.LastFailure),

		MaxMailboxBytes: c.Caps.RecipientBytes, MaxMailboxMessages: c.Caps.RecipientMessages,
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
		s.Disk = &status.Disk{FreeBytes: found.DiskFree, FloorBytes: c.DiskFloor}
	}
	return s
}

// fullBy returns what has no room according to an error of the store, or "" if the error has another cause.
func fullBy(err error) string {
	switch {
	case errors.Is(err, storage.ErrDiskFull):
		return problemkind.FullByDisk
	case errors.Is(err, storage.ErrMemoryFull):
		return problemkind.FullByMemory
	case errors.Is(err, storage.ErrFull), errors.Is(err, storage.ErrFullForNewOwners):
		return problemkind.FullByLimit
	}
	return ""
}

// isFailure reports whether an error of the store means that it does not work, as opposed to lacking room.
func isFailure(err error) bool {
	return err != nil && fullBy(err) == "" && !errors.Is(err, storage.ErrPartlyDamaged)
}
