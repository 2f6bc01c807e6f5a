package takeover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/storage/durable"
)

// unfinishedText is a drop-in that keeps the service from starting with a part of the user's relay, even after a power
// cut. Its assertion, that / does not exist, always fails.
const unfinishedText = "# The takeover of a user's relay is not finished. Run sudo sh install.sh again.\n[Unit]\nAssertPathExists=!/\n"

// move is a takeover.
type move struct {
	recovery.Plan
	from  *source
	state string // of the user's service before, as systemd names it; "" if the user's systemd is not running

	undo     []func() error // in the order of the changes
	replaced []string       // the machine's data folders without mail, which are set aside
}

// planMove changes nothing.
func planMove(ctx context.Context, from *source) (*move, error) {
	p, _ := from.service().Properties(ctx, "ActiveState") // fails without a session
	m := &move{from: from, state: p.Value("ActiveState")}
	err := from.user.do(func() (err error) {
		m.Plan, err = from.plan(ctx, m.wasStarted())
		return err
	})
	if err == nil && !holdsPort(ctx, from.service()) && !holdsPort(ctx, service()) {
		err = checkPort(m.Config)
	}
	if err != nil {
		return nil, fmt.Errorf("the relay of %s cannot be taken over: %w", from.user.name, err)
	}
	return m, nil
}

func (m *move) wasStarted() bool { return m.state == "active" || m.state == "activating" }

// run takes the relay over. The start of the machine's service is final, because it accepts mail from then on.
func (m *move) run(ctx context.Context) error {
	fmt.Printf("taking over the relay of %s; it is stopped meanwhile\n", m.from.user.name)
	if err := m.apply(ctx); err != nil {
		return err
	}
	m.finish(context.WithoutCancel(ctx))
	return nil
}

func (m *move) apply(ctx context.Context) error {
	unlock, err := installed.Lock(installed.SystemFile())
	if err != nil {
		return errors.Join(err, errUndone)
	}
	defer unlock()
	for _, step := range []func(context.Context) error{m.stopBoth, m.copyData, m.writeSettings, m.switchOver} {
		if err := step(ctx); err != nil {
			return m.revert(cli.Interrupted(ctx, err))
		}
	}
	return nil
}

// revert undoes the changes, the last one first. It stops at an error, so that two relays never have the same mail.
func (m *move) revert(cause error) error {
	for _, step := range slices.Backward(m.undo) {
		if err := step(); err != nil {
			return errors.Join(cause, fmt.Errorf("undoing the takeover: %w", err))
		}
	}
	return errors.Join(cause, errUndone)
}

// block stops the machine's service, and keeps it from starting.
func block(ctx context.Context) error {
	if err := service().WriteDropIn(installed.TakeoverDropIn, unfinishedText); err != nil {
		return err
	}
	if err := service().ReloadFiles(ctx); err != nil {
		return err
	}
	return service().Stop(ctx)
}

func (m *move) stopBoth(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	// Mail may have arrived since the decision. The drop-in would declare it dispensable, so it comes afterwards.
	if err := service().Stop(ctx); err != nil {
		return err
	}
	vacant, err := machineIsVacant(ctx)
	if err != nil {
		return err
	}
	if !vacant {
		return errors.New("the machine's relay has just received mail")
	}
	if err := block(ctx); err != nil || !m.wasStarted() {
		return err
	}
	m.undo = append(m.undo, func() error {
		if err := m.from.service().Start(ctx); m.state == "active" {
			return err
		}
		return nil // it did not get up before either
	})
	return m.from.service().Stop(ctx)
}

// writeSettings writes the settings and the drop-ins. After a failure, install.sh puts the old ones back.
func (m *move) writeSettings(context.Context) error {
	for name, text := range m.ForReading {
		folder := recovery.Relay{SettingsFile: installed.SystemFile()}.ReadingFolder()
		if _, err := recovery.Put(folder, name, text, 0o600); err != nil {
			return err
		}
	}
	dropIns := installed.SystemRelay(relaycli.Stores).DropInsFor(m.Config)
	if m.DropIn != "" {
		dropIns[installed.RestoredDropIn] = m.DropIn
	}
	for name, text := range dropIns {
		if err := service().WriteDropIn(name, text); err != nil {
			return err
		}
	}
	if m.Settings == "" {
		return nil // the file of install.sh explains itself
	}
	mode := os.FileMode(0o644)
	if m.Private {
		mode = 0o600
	}
	return durable.TextFile{Path: installed.SystemFile(), Check: func(candidate string) error { return os.Chmod(candidate, mode) }}.Replace(m.Settings)
}

// switchOver turns the user's service off and the machine's on. At no moment would both start at boot.
func (m *move) switchOver(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx)
	if err := service().Enable(ctx); err != nil {
		return err
	}
	if err := m.retire(m.from.service().WantedLink(), m.retiredLink()); err != nil {
		return err
	}
	m.undo = append(m.undo, func() error {
		defer service().ResetStartLimit(ctx)
		return block(ctx)
	})
	if err := service().WriteDropIn(installed.TakeoverDropIn, ""); err != nil {
		return err
	}
	if err := m.retireFiles(); err != nil {
		return err
	}
	if err := service().ReloadFiles(ctx); err != nil {
		return err
	}
	if err := installed.SystemRelay(relaycli.Stores).Restart(ctx); err != nil {
		m.undo = append(m.undo, func() error { return service().Stop(ctx) })
		return fmt.Errorf("the machine's service does not start: %w", err)
	}
	return nil
}
