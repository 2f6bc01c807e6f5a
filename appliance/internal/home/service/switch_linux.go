package service

import (
	"context"
	"errors"
	"os/user"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
)

// pullService is a service of holdmail pull, with the state in which it was found.
type pullService struct {
	unit    installed.Unit
	text    string // of the unit's own file; "" if it is missing, or if root looks at the unit of a user
	program string // that the unit runs; "" if systemd does not know the unit
	umask   string // in force, with the drop-ins; "" if systemd does not know the unit
	masked  bool
	enabled bool
	started bool // it runs, or waits for its next try

	hasScripts bool // the drop-in for scripts exists
}

func findPullService(ctx context.Context, unit installed.Unit) (pullService, error) {
	p, err := unit.Properties(ctx, "LoadState", "ActiveState", "ExecStart", "UMask")
	if err != nil {
		return pullService{}, err
	}
	state := p.Value("ActiveState")
	s := pullService{unit: unit, masked: p.Value("LoadState") == "masked", enabled: unit.IsEnabled(ctx), started: state == "active" || state == "activating"}
	s.program, _, _ = strings.Cut(strings.TrimPrefix(p.Value("ExecStart"), "{ path="), " ; ")
	if s.program != "" {
		s.umask = p.Value("UMask")
	}
	if !unit.IsOfAnotherUser() {
		s.hasScripts = paths.IsTaken(unit.DropInFile(installed.ScriptsDropIn))
		s.text, err = durable.TextFile{Path: unit.File()}.Read()
	}
	return s, err
}

func findUserPull(ctx context.Context, account *user.User) (pullService, error) {
	unit, err := installed.UserUnit(account, pullUnitName)
	if err != nil {
		return pullService{}, err
	}
	return findPullService(ctx, unit)
}

// isOn reports whether the service was found running, or set to start later.
func (s pullService) isOn() bool { return s.enabled || s.started }

// turnOn gives the unit's file a text, and returns once the service runs with it.
func (s pullService) turnOn(ctx context.Context, text string) error {
	if err := s.write(ctx, text, scriptsText); err != nil {
		return err
	}
	if text != "" {
		cli.PrintWritten(s.unit.File(), text != s.text)
	}
	s.printScripts()
	if err := s.unit.Enable(ctx); err != nil {
		return err
	}
	s.unit.ResetStartLimit(ctx)
	if err := s.unit.Restart(ctx); err != nil {
		return err
	}
	return s.awaitStatus(ctx)
}

func (s pullService) write(ctx context.Context, text, scripts string) error {
	if err := s.writeScripts(scripts); err != nil {
		return err
	}
	if err := s.unit.Write(text); err != nil {
		return err
	}
	return s.unit.ReloadFiles(ctx)
}

// awaitStatus returns an error if pull ends before its first status, as it does without hooks. It waits five seconds at
// most, because a slow relay delays that status.
func (s pullService) awaitStatus(ctx context.Context) error {
	for deadline := time.Now().Add(5 * time.Second); ; time.Sleep(100 * time.Millisecond) {
		p, err := s.unit.Properties(ctx, "ActiveState", "StatusText")
		switch {
		case err != nil:
			return err
		case p.Value("ActiveState") != "active":
			return errors.New("holdmail pull has stopped right after its start")
		case p.Value("StatusText") != "" || time.Now().After(deadline):
			return nil
		}
	}
}

// turnOff stops and disables a service that was found on.
func (s pullService) turnOff(ctx context.Context) error {
	if s.started {
		if err := s.unit.Stop(ctx); err != nil {
			return err
		}
	}
	if !s.enabled {
		return nil
	}
	return s.unit.Disable(ctx)
}

// restore puts the service back into the state in which it was found, also after Ctrl-C.
func (s pullService) restore(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	now, err := findPullService(ctx, s.unit)
	if err != nil {
		return err
	}
	if err := now.turnOff(ctx); err != nil {
		return err
	}
	if now.text != s.text || now.hasScripts != s.hasScripts {
		if err := s.write(ctx, s.text, ""); err != nil {
			return err
		}
	}
	if s.enabled {
		if err := s.unit.Enable(ctx); err != nil {
			return err
		}
	}
	if !s.started {
		return nil
	}
	return s.unit.Start(ctx)
}
