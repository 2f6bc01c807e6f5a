package pullcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/hooks/keyfile"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/internal/monitor/homedoctor"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/storage/durable"
)

// Check is the part of holdmail doctor that is about a home computer.
type Check struct {
	home.Flags
	targetFlags
	// Log, if it is not nil, takes the place of the usual way to the log, which writes to the journal of a stopped pull.
	Log func(ctx context.Context, use func(homedoctor.Deliveries) error) error `kong:"-"`
}

// BeforeReset makes root check the service that the machine runs for another user. It leaves the problems of the
// settings to Findings.
func (d *Check) BeforeReset() error {
	d.KeepProblems()
	return d.BecomePullUser()
}

// HasSettings reports whether this computer is meant to fetch webhooks.
func (d Check) HasSettings() bool {
	return d.Relay != "" || d.isPaired() || len(d.Problems()) > 0 && paths.Exists(d.FileName())
}

// Findings checks this home computer, and leaves out what is dismissed. It makes no connection if it could miss its proxy.
func (d Check) Findings(ctx context.Context, besideRelay bool) ([]doctor.Finding, error) {
	var found []doctor.Finding
	stops := false
	for _, p := range d.Problems() {
		found = append(found, doctor.Finding{Text: p.Error(), Do: "correct or remove that setting, and run " + service.RestartCommand()})
		stops = stops || p.Stops || p.Variable != ""
	}
	if stops {
		return found, nil
	}
	if d.Relay == "" && d.isPaired() {
		return append(found, d.relayIsUnset(besideRelay)), nil
	}
	others, err := d.check(ctx)
	if err != nil && len(found) > 0 {
		return append(found, doctor.Finding{Text: err.Error(), Do: "run holdmail doctor home again after the steps above"}), nil
	}
	return append(found, others...), err
}

func (d Check) check(ctx context.Context) ([]doctor.Finding, error) {
	if d.Relay == "" {
		return nil, fmt.Errorf("this computer does not fetch webhooks: %w", d.ErrUnset("HOLDMAIL_PULL_RELAY"))
	}
	computer, err := d.Open()
	if err != nil {
		return nil, err
	}
	target, err := d.targetToCheck(d.Settings)
	if err != nil {
		return nil, err
	}
	h := toCheck(d.Flags, computer, target)
	h.Log = d.Log
	if h.Log == nil {
		h.Log = func(ctx context.Context, use func(homedoctor.Deliveries) error) error {
			return useLog(ctx, computer, use)
		}
	}
	h.Failed = func(ctx context.Context, each func(journal.Entry)) error {
		return h.Log(ctx, func(log homedoctor.Deliveries) error { return eachFailed(ctx, log, each) })
	}
	h.Pull = withSearchPath(d.Settings, func() (*homedoctor.PullStatus, error) { return home.ReadStatus(h.Files.Status) })
	h.Files.Settings, h.Files.Overridden = d.FileName(), d.overridden()
	_, h.Pairing = keyfile.Check(computer.KeyFile, d.Computer())
	return slices.Concat(d.checkVersion(ctx, computer), readDismissed(computer.State).Apply(homedoctor.Check(ctx, h)), accessHints(computer, target), bootHints()), nil
}

// checkVersion reports a running pull of another version. The other checks report one that is stopped or stuck.
func (d Check) checkVersion(ctx context.Context, computer home.Computer) []doctor.Finding {
	other, differs := errors.AsType[deliverylog.OtherVersion](deliverylog.CompareVersions(ctx, d.Settings, computer.State))
	if !differs {
		return nil
	}
	return []doctor.Finding{{Text: other.Text(), Do: other.Remedy()}}
}

// withSearchPath adds the folders of the settings to the PATH in a status, which is the one that pull has inherited.
func withSearchPath(file settings.Settings, read func() (*homedoctor.PullStatus, error)) func() (*homedoctor.PullStatus, error) {
	return func() (*homedoctor.PullStatus, error) {
		s, err := read()
		if s != nil {
			s.SearchPath = file.SearchPath(cmp.Or(s.SearchPath, file.InheritedPath()))
		}
		return s, err
	}
}

// toCheck returns a computer as package homedoctor wants it, except for its settings file, its pairing, its status and its log.
func toCheck(f home.Flags, computer home.Computer, target string) homedoctor.Computer {
	files := homedoctor.Files{Key: computer.KeyFile, Hooks: computer.Hooks, Status: filepath.Join(computer.State, settings.StatusName)}
	return homedoctor.Computer{
		Key:          computer.Key,
		Relay:        computer.Relay,
		Hooks:        func() ([]pull.Hook, error) { return hookfile.Read(computer.Hooks) },
		Target:       target,
		Files:        files,
		Installation: installed.HowAt(f.Relay),
		Restart:      service.RestartCommand(),
		MaxAge:       time.Duration(f.MaxAge),
		Secrets:      func(h pull.Hook) error { return hookfile.CheckSecrets(computer.Hooks, h) },
	}
}

// overridden returns the variables that have another value than in the settings file.
func (d Check) overridden() (names []string) {
	for _, v := range []struct{ name, value string }{
		{"HOLDMAIL_PULL_RELAY", d.Relay}, {"HOLDMAIL_PULL_KEY", d.Key}, {"HOLDMAIL_PULL_HOOKS", d.Hooks},
		{"HOLDMAIL_PULL_STATE", d.State}, {"HOLDMAIL_PULL_SOCKS", d.Socks}, {"HOLDMAIL_PULL_TO", d.To}, {"HOLDMAIL_PULL_EXEC", d.Exec},
	} {
		if v.value != d.Saved(v.name) && !d.Gives(v.name, v.value) {
			names = append(names, v.name)
		}
	}
	return names
}

// isPaired reports whether this computer has a key from holdmail pair.
func (d Check) isPaired() bool {
	path, err := d.KeyFile(d.Key)
	return err == nil && paths.Exists(path)
}

// relayIsUnset names the step after holdmail pair. Beside a relay it is only a hint, because the key may be left from a
// trial.
func (d Check) relayIsUnset(besideRelay bool) doctor.Finding {
	text := "this computer is paired, but fetches no webhooks: " + d.ErrUnset(settings.RelayVariable).Error()
	next := "run " + cli.ProgramName() + " pair --relay URL, with the URL of your relay; the key stays"
	if besideRelay {
		return doctor.Finding{Text: text, Hint: next}
	}
	return doctor.Finding{Text: text, Do: next}
}

// useLog calls use with the log, unless pull has never run.
func useLog(ctx context.Context, h home.Computer, use func(homedoctor.Deliveries) error) error {
	if !paths.Exists(filepath.Join(h.State, settings.JournalName)) {
		return nil
	}
	return deliverylog.Flags{Key: h.KeyFile, State: h.State}.Use(ctx, func(log deliverylog.Log) error {
		if file, ok := log.(*history.Log); ok { // the flags of doctor may name other hooks than the settings
			file.Hooks = func() ([]pull.Hook, error) { return hookfile.Read(h.Hooks) }
		}
		return use(log)
	})
}

// eachFailed calls each for the deliveries in the log that were refused or set aside, or are failing now.
func eachFailed(ctx context.Context, log homedoctor.Deliveries, each func(journal.Entry)) error {
	return deliverylog.Each(log.List(ctx, history.Selection{Failed: true, Owed: true}), func(e journal.Entry) error { each(e); return nil })
}

const (
	dismissedName = "pull-dismissed.json"
	maxDismissed  = 1000 // besides those of the latest call
)

// Dismiss makes Findings leave out the past events among found until there are more, and keeps what was dismissed before.
func (d Check) Dismiss(_ context.Context, found []doctor.Finding) error {
	latest := doctor.Dismiss(found)
	if len(latest) == 0 {
		return nil
	}
	state, err := d.StateFolder(d.State)
	if err != nil {
		return err
	}
	if d.IsForAnotherUser() && !paths.Exists(state) { // root would make a folder that the service cannot use
		return fmt.Errorf("%s is missing: start holdmail pull first", state)
	}
	b, err := json.Marshal(WithDismissed(readDismissed(state), latest))
	if err != nil {
		return err
	}
	if err := durable.MakeFolder(state); err != nil {
		return err
	}
	// The file has only hashes and times. The user of the service must be able to read it if root has written it.
	return durable.ReplaceFile(filepath.Join(state, dismissedName), b, 0o644)
}

// WithDismissed adds the latest dismissals to earlier ones, of which it keeps a bounded number.
func WithDismissed(earlier, latest doctor.Dismissed) doctor.Dismissed {
	all := newest(earlier)
	maps.Copy(all, latest)
	return all
}

// newest returns up to maxDismissed entries.
func newest(all doctor.Dismissed) doctor.Dismissed {
	keys := slices.SortedFunc(maps.Keys(all), func(a, b string) int { return all[b].Compare(all[a]) })
	kept := doctor.Dismissed{}
	for _, key := range keys[:min(len(keys), maxDismissed)] {
		kept[key] = all[key]
	}
	return kept
}

// readDismissed returns nothing for a file that is missing or damaged. The problems then show again.
func readDismissed(state string) (all doctor.Dismissed) {
	b, err := os.ReadFile(filepath.Join(state, dismissedName))
	if err != nil || json.Unmarshal(b, &all) != nil {
		return nil
	}
	return all
}
