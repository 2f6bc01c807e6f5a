package homecmd

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/appliance/webhook/pairing"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
)

// Check is the part of holdmail doctor that is about a home computer.
type Check struct {
	homeFlags
	targetFlags
}

// BeforeReset makes root check the service that the machine runs for another user.
func (d *Check) BeforeReset() error { return d.becomePullUser() }

// BeforeResolve reads the settings, and leaves their problems to Findings.
func (d *Check) BeforeResolve(command *kong.Context) error { return d.load(command) }

// HasSettings reports whether this computer is meant to fetch webhooks.
func (d Check) HasSettings() bool {
	return d.Relay != "" || d.isPaired() || len(d.file.problems) > 0 && paths.Exists(d.file.Name)
}

// Findings checks this home computer, and leaves out what is dismissed. It makes no connection if it could miss its proxy.
func (d Check) Findings(ctx context.Context, besideRelay bool) ([]doctor.Finding, error) {
	var found []doctor.Finding
	stops := false
	for _, p := range d.file.problems {
		found = append(found, doctor.Finding{Text: p.Error(), Do: "correct or remove that setting, and run " + restartPull()})
		stops = stops || p.stops || p.variable != ""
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
		return nil, fmt.Errorf("this computer does not fetch webhooks: %w", d.errUnset("HOLDMAIL_PULL_RELAY"))
	}
	computer, err := d.open()
	if err != nil {
		return nil, err
	}
	target, err := d.targetToCheck(d.pullSettings)
	if err != nil {
		return nil, err
	}
	h := d.toCheck(computer, target)
	h.Files.Settings, h.Files.Overridden = d.file.Name, d.overridden()
	_, h.Pairing = pairing.Check(computer.keyFile, d.computer())
	return readDismissed(computer.state).Apply(doctor.Home(ctx, h)), nil
}

// toCheck returns a computer as package doctor wants it, except for its settings file and its pairing.
func (f homeFlags) toCheck(computer homeComputer, target string) doctor.HomeComputer {
	files := doctor.HomeFiles{Key: computer.keyFile, Hooks: computer.hooks, Status: filepath.Join(computer.state, statusName)}
	return doctor.HomeComputer{
		Key:     computer.key,
		Relay:   computer.relay,
		Hooks:   func() ([]pull.Hook, error) { return readHooks(computer.hooks) },
		Pull:    func() (*doctor.PullStatus, error) { return readStatus(files.Status) },
		Target:  target,
		Files:   files,
		Restart: restartPull(),
		MaxAge:  time.Duration(f.MaxAge),
		Secrets: func(h pull.Hook) error { return checkSecrets(computer.hooks, h) },
		Failed:  computer.failed,
	}
}

// overridden returns the variables that have another value than in the settings file.
func (d Check) overridden() (names []string) {
	for _, v := range []struct{ name, value string }{
		{"HOLDMAIL_PULL_RELAY", d.Relay}, {"HOLDMAIL_PULL_KEY", d.Key}, {"HOLDMAIL_PULL_HOOKS", d.Hooks},
		{"HOLDMAIL_PULL_STATE", d.State}, {"HOLDMAIL_PULL_SOCKS", d.Socks}, {"HOLDMAIL_PULL_TO", d.To}, {"HOLDMAIL_PULL_EXEC", d.Exec},
	} {
		e, _ := d.file.Lookup(v.name)
		if v.value != e.Value && !d.file.gives(v.name, v.value) {
			names = append(names, v.name)
		}
	}
	return names
}
