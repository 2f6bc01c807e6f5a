package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/control"
	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/appliance/webhook/pairing"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// findProblems finds out what is wrong with the relay on this machine, or with this home computer.
type findProblems struct {
	What string `arg:"" optional:"" enum:"all,relay,home" default:"all" help:"What to check: relay is the relay on this machine, and home is what this computer needs to fetch webhooks; the default is what there is."`
	homeFlags
	targetFlags
	relaySocket
}

// BeforeReset makes root check the service that the machine runs for another user.
func (d findProblems) BeforeReset() error {
	return cmp.Or(becomePullUser(), d.homeFlags.BeforeReset())
}

// Run prints the findings in the order in which to act on them. It returns an error if anything is wrong.
func (d findProblems) Run(ctx context.Context) error {
	// A home computer has no relay of its own, as a rule.
	home := d.What == "home" || d.What == "all" && d.Relay != ""
	var all []doctor.Finding
	if d.What != "home" {
		found, running, err := d.relay(ctx)
		if err != nil {
			return err
		}
		if running || !home || exists(d.EnvFile) {
			all = found
		}
	}
	if home {
		found, err := d.home(ctx)
		if err != nil {
			return err
		}
		all = append(all, found...)
	}
	return printFindings(all)
}

// printFindings prints what is wrong and what to do, after the checks that found nothing wrong.
func printFindings(all []doctor.Finding) error {
	wrong := 0
	for _, f := range all {
		if !f.Wrong() {
			fmt.Println("ok   ", terminal.Text(f.Text))
		}
	}
	for _, f := range all {
		if f.Wrong() {
			wrong++
			fmt.Printf("WRONG %s\n      %d. %s\n", terminal.Text(f.Text), wrong, terminal.Text(f.Do))
		}
	}
	if wrong > 0 {
		return fmt.Errorf("problems found: %d; act on them in this order", wrong)
	}
	return nil
}

// relay checks the relay on this machine, and reports whether it is running.
func (d findProblems) relay(ctx context.Context) (found []doctor.Finding, running bool, err error) {
	used := ""
	snapshot, err := askRelay(ctx, d.sockets(), func(ctx context.Context, socket string) (status.Snapshot, error) {
		used = socket
		return control.Status(ctx, socket)
	})
	if err == nil {
		found = append(doctor.Relay(snapshot), doctor.Address(ctx, snapshot)...)
		return doctor.InFile(d.settingsFile(used), found), true, nil
	}
	if !errors.Is(err, errNoRelay) {
		return nil, false, interrupted(ctx, err)
	}
	environ, err := d.environ()
	if err != nil {
		return nil, false, asRoot(err)
	}
	c, _, invalid := config.Load(config.Flags{}, environ)
	stopped := doctor.StoppedRelay{
		File:    d.EnvFile,
		Invalid: invalid,
		Address: net.JoinHostPort(c.BindAddress, strconv.Itoa(int(c.Port))),
		Failure: serviceFailure(ctx),
	}
	if slices.ContainsFunc(environ, func(v string) bool { return strings.HasPrefix(v, dataSetting+"=") }) {
		stopped.Folder = c.DataFolder
	}
	return doctor.InFile(d.EnvFile, doctor.Stopped(stopped)), false, nil
}

// settingsFile returns the settings file of the relay at a socket: that of the service, or of the user's own relay.
func (d findProblems) settingsFile(socket string) string {
	service, _ := d.environ() // a user who may not read the file needs it only if it moves the socket
	own, err := defaultFile("", "holdmail.env")
	if err == nil && socket == config.ControlSocket(os.Environ()) && socket != config.ControlSocket(service) {
		return own
	}
	return d.EnvFile
}

// home checks this home computer.
func (d findProblems) home(ctx context.Context) ([]doctor.Finding, error) {
	if d.Relay == "" {
		return nil, fmt.Errorf("this computer does not fetch webhooks: %w", errUnset("HOLDMAIL_PULL_RELAY"))
	}
	computer, err := d.open()
	if err != nil {
		return nil, err
	}
	settings, err := d.settings()
	if err != nil {
		return nil, err
	}
	target, err := d.target()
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
func (d findProblems) settings() (f doctor.HomeFiles, err error) {
	path, inFile, err := readPullSettings()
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
