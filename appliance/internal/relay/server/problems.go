package server

import (
	"context"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/base/hang"
	"github.com/holdmail/holdmail/appliance/internal/base/mounts"
	"github.com/holdmail/holdmail/appliance/internal/monitor/dismissals"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/network/torrc"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/report/problems"
	"github.com/holdmail/holdmail/appliance/internal/relay/server/addresses"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	maxNamedOwners = 20              // how many owners one problem names
	ownersTimeout  = 5 * time.Second // how long finding them may take
)

// newProblems returns the collector. It needs the notifications.
func (a *Appliance) newProblems() *problems.Collector {
	c := problems.New(problems.Options{
		Figures:    func(ctx context.Context) status.Snapshot { return a.figures(ctx) },
		Probe:      func(ctx context.Context) { _ = a.stores.Probe(ctx) }, // the figures show a failure
		Notified:   a.notifications.Unconfirmed,
		Dismissals: a.dismissals,
		Booted:     time.Now().Add(-clock.System{}.Elapsed()),
		Started:    a.counters.started,
	})
	if a.config.AlertURL != "" || a.config.Metrics != "" {
		c.Watch()
	}
	return c
}

func newInstance(c config.Config) *problems.Instance {
	var codes []string
	for _, s := range c.Webhook.Setups {
		codes = append(codes, s.Code())
	}
	return problems.NewInstance(c.BasePath, codes)
}

// endDismissals ends the dismissal of each check that passes with the settings and files of this run.
func (a *Appliance) endDismissals(files fileFigures) {
	var passed []string
	for _, path := range []string{a.config.DataFolder, a.config.File, onionFolder(a.config)} {
		if !slices.ContainsFunc(files.risks, func(r durable.Risk) bool { return r.Path == path && r.Memory }) {
			passed = append(passed, problemkind.LostAtReboot.KeyAbout(path))
		}
	}
	for _, way := range []string{addresses.ByCertificate, addresses.ByProxy, addresses.ByBoth} {
		if way != a.ways(files.names).ClosedWay() {
			passed = append(passed, problemkind.InternetRefused.KeyAbout(way))
		}
	}
	_ = a.dismissals.End(passed...) // the relay tries again when it stops, and logs a failure
}

// dismiss replaces the dismissals. It keeps the dismissal of InternetRefused while that problem lasts, because an older
// doctor does not know the check, and assumes that it has passed.
func (a *Appliance) dismiss(all map[string]time.Time) error {
	files, _ := a.files.Call(hang.ReadLimit, a.readFiles) // an earlier result serves too
	key := problemkind.InternetRefused.KeyAbout(a.ways(files.names).ClosedWay())
	kept := map[string]time.Time{}
	if last, ok := a.dismissals.All()[key]; ok {
		kept[key] = last
	}
	maps.Copy(kept, all)
	return a.dismissals.Replace(kept)
}

// examine returns the status after a test of the store. With withOwners, the problems name the owners whom they concern.
func (a *Appliance) examine(ctx context.Context, withOwners bool) status.Snapshot {
	a.problems.Probe(ctx)
	s := a.problems.Status(ctx)
	a.problems.Refresh() // the other views then soon show what doctor finds at the addresses
	if !withOwners || a.owners == nil {
		return s
	}
	ctx, cancel := context.WithTimeout(ctx, ownersTimeout)
	defer cancel()
	for i, p := range s.Problems {
		owners := a.ownersOf(ctx, p)
		for _, owner := range owners[:min(len(owners), maxNamedOwners)] {
			s.Problems[i].Owners = append(s.Problems[i].Owners, string(owner))
		}
	}
	return s
}

// ownersOf returns the listed owners whom a problem concerns. If the store fails, it returns those that it has found.
func (a *Appliance) ownersOf(ctx context.Context, p status.Problem) (owners []did.ID) {
	switch problemkind.Kind(p.Kind) {
	case problemkind.MailExpiring:
		return a.losses.WhoseMailExpires(ctx)
	case problemkind.MailExpired:
		return a.losses.WhoseMailHasExpired(ctx)
	case problemkind.MailRefused:
		return a.losses.WhoseMailWasRefused(ctx)
	case problemkind.MailboxFull:
		return a.losses.WhoseMailboxIsFull(ctx)
	case problemkind.NotificationsFail:
		return a.notifications.WhoseURLFails()
	case problemkind.CopiesWaiting, problemkind.CopiesFailed, problemkind.DeadLetters:
		for _, owner := range slices.Sorted(a.owners.All()) {
			routes, err := a.reportFor(ctx, owner)
			if err != nil {
				break
			}
			if hasProblem(routes, p) {
				owners = append(owners, owner)
			}
		}
	}
	return owners
}

// hasProblem reports whether the delivery policies of one owner have a part in a problem.
func hasProblem(r status.Routes, p status.Problem) bool {
	if problemkind.Kind(p.Kind) == problemkind.DeadLetters {
		return slices.ContainsFunc(r.DeadLetters, func(d status.DeadLetters) bool { return d.Reason == p.Subject })
	}
	return slices.ContainsFunc(r.Targets, func(t status.Target) bool {
		return t.WithoutDIDs().Name == p.Subject && (t.Failing || t.Failed > 0)
	})
}

// openDismissals reads what the operator has dismissed.
func openDismissals(c config.Config, log *slog.Logger) *dismissals.List {
	file := ""
	if engine.HasDataFolder(c) {
		file = filepath.Join(c.DataFolder, "dismissed.json")
	}
	list, err := dismissals.Open(file)
	if err != nil {
		log.Warn("the problems that holdmail doctor has dismissed count again", "cause", err)
	}
	return list
}

// saveDismissals saves the dismissals for which the disk had no space when they were made.
func (a *Appliance) saveDismissals() {
	if err := a.dismissals.Save(); err != nil {
		a.log.Warn("the problems that holdmail doctor has dismissed will count again", "cause", err)
	}
}

const nameVolume = "first copy the data out of this container, then mount the copy or a named volume there: see Name the volume in docs/docker.md"

// risksOf returns the places of a relay that may not outlast a reboot or its container.
func risksOf(c config.Config) (all []durable.Risk) {
	if c.Engine == "bolt" {
		if r, found := durable.RiskAt(c.DataFolder, "the mail", "move the mail to a disk with "+c.Installation.SetUp("setup --data FOLDER, which sets HOLDMAIL_DATA")); found {
			all = append(all, r)
		}
		if container.IsUnnamedVolume(mounts.Of(mounts.Table(), engine.DataFile(c)).Source) {
			text := c.DataFolder + " is in a volume without a name, so a new container lacks the mail, as after docker compose down"
			all = append(all, durable.Risk{Path: c.DataFolder, Text: text, Remedy: nameVolume})
		}
	}
	// Settings and keys may belong in the image of a container, so only memory is a risk for them.
	addIfInMemory := func(path, what, move string) {
		if r, _ := durable.RiskAt(path, what, move); r.Memory {
			all = append(all, r)
		}
	}
	if hasOwnSettings(c) {
		addIfInMemory(c.File, "the settings", "keep that file on a disk")
	}
	if folder := onionFolder(c); folder != "" {
		addIfInMemory(folder, "the key of the onion address", "keep that folder on a disk")
	}
	return all
}

// hasOwnSettings reports whether the relay has a settings file that is no copy. A store of secrets puts its copies into
// /run, or into a read-only mount. For a service of systemd all of /etc is read-only.
func hasOwnSettings(c config.Config) bool {
	if _, err := os.Stat(c.File); err != nil || strings.HasPrefix(c.File, "/run/") {
		return false
	}
	var disk unix.Statfs_t
	return c.StateFolder != "" || unix.Statfs(c.File, &disk) == nil && disk.Flags&unix.ST_RDONLY == 0
}

// onionFolder returns the folder that holdmail tor --write has given the relay's onion service, or "".
func onionFolder(c config.Config) string {
	if c.OnionName == "" {
		return ""
	}
	text, _ := os.ReadFile("/etc/tor/torrc") // Tor may run elsewhere
	for _, folder := range torrc.ServiceDirs(string(text)) {
		if filepath.Base(folder) == "holdmail" {
			return folder
		}
	}
	return ""
}
