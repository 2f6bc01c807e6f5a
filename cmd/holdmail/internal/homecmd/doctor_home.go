package homecmd

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/appliance/webhook/pairing"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// Check is the part of holdmail doctor that is about a home computer.
type Check struct {
	homeFlags
	targetFlags
}

// BeforeReset makes root check the service that the machine runs for another user.
func (d *Check) BeforeReset() error { return d.becomePullUser() }

// Findings checks this home computer.
func (d Check) Findings(ctx context.Context) ([]doctor.Finding, error) {
	if d.Relay == "" {
		return nil, fmt.Errorf("this computer does not fetch webhooks: %w", d.errUnset("HOLDMAIL_PULL_RELAY"))
	}
	computer, err := d.open()
	if err != nil {
		return nil, err
	}
	settings, err := d.settings()
	if err != nil {
		return nil, err
	}
	target, err := d.target(d.pullSettings)
	if err != nil {
		return nil, err
	}
	settings.Key, settings.Hooks, settings.Status = computer.keyFile, computer.hooks, filepath.Join(computer.state, statusName)
	_, errPairing := pairing.Check(computer.keyFile, d.computer())
	return doctor.Home(ctx, doctor.HomeComputer{
		Key:     computer.key,
		Relay:   computer.relay,
		Hooks:   func() ([]pull.Hook, error) { return readHooks(computer.hooks) },
		Pull:    func() (*doctor.PullStatus, error) { return readStatus(settings.Status) },
		Target:  target,
		Files:   settings,
		Restart: restartPull(),
		Pairing: errPairing,
		Secrets: func(h pull.Hook) error { return checkSecrets(computer.hooks, h) },
		Failed:  computer.failed,
	}), nil
}

// settings returns the path of the settings file, and which variables have another value than there.
func (d Check) settings() (f doctor.HomeFiles, err error) {
	path, inFile, err := d.readFile()
	if err != nil {
		return f, err
	}
	f.Settings = path
	for _, v := range []struct{ name, value string }{
		{"HOLDMAIL_PULL_RELAY", d.Relay}, {"HOLDMAIL_PULL_KEY", d.Key}, {"HOLDMAIL_PULL_HOOKS", d.Hooks},
		{"HOLDMAIL_PULL_STATE", d.State}, {"HOLDMAIL_PULL_SOCKS", d.Socks}, {"HOLDMAIL_PULL_TO", d.To}, {"HOLDMAIL_PULL_EXEC", d.Exec},
	} {
		if v.value != inFile[v.name] {
			f.Overridden = append(f.Overridden, v.name)
		}
	}
	return f, nil
}
