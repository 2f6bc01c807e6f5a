package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/holdmail/holdmail/appliance/control"
	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/installed"
)

// unfinishedDropIn keeps the service from starting while it has only a part of a backup, also after a power cut.
const unfinishedDropIn = doctor.UnfinishedRestore

// apply carries out the plan. The relay does not run between the first change and the last.
func (s *restoration) apply(ctx context.Context) error {
	unlock, err := s.lock()
	if err != nil {
		return cli.AsRoot(err)
	}
	defer unlock()
	undo, err := s.stop(ctx)
	if err != nil {
		return errors.Join(cli.Interrupted(ctx, err), undo())
	}
	mail, err := s.prepareMail(ctx)
	if err != nil {
		return errors.Join(fmt.Errorf("%w; nothing was changed", cli.Interrupted(ctx, err)), undo())
	}
	if err := errors.Join(s.write(ctx, mail), mail.close()); err != nil {
		return fmt.Errorf("the restore is not finished, and the relay stays stopped until you run it again: %w", cli.Interrupted(ctx, err))
	}
	// Neither is a reason to keep the mail waiting.
	failed := errors.Join(s.connectTor(ctx), s.resumeBackups(ctx))
	if ctx.Err() != nil {
		return fmt.Errorf("the restore is not finished, and the relay stays stopped until you run it again: %w", context.Cause(ctx))
	}
	return errors.Join(s.start(ctx), failed)
}

// lock keeps other commands from changing the settings.
func (s *restoration) lock() (unlock func() error, err error) {
	folder := filepath.Dir(s.relay.SettingsFile)
	if s.relay.System {
		err = os.MkdirAll(folder, 0o755)
	}
	if err := errors.Join(err, durable.MakeFolder(folder)); err != nil {
		return nil, err
	}
	open, err := os.Open(folder)
	if err != nil {
		return nil, err
	}
	if errors.Is(syscall.Flock(int(open.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK) {
		return nil, errors.Join(errors.New("another command is changing this relay"), open.Close())
	}
	return open.Close, nil
}

// stop stops the relay until start is called, or undo.
func (s *restoration) stop(ctx context.Context) (undo func() error, err error) {
	undo = func() error { return nil }
	if !s.relay.managed {
		if _, err := control.Status(ctx, s.relay.Config.ControlSocket); err == nil {
			return undo, errors.New("the relay is running: stop it first")
		}
		return undo, nil
	}
	service := s.relay.service
	guard := service.DropIn(unfinishedDropIn)
	if _, stopped := service.Systemctl(ctx, "is-active", "holdmail"); !cli.Exists(guard) {
		undo = func() error {
			if err := s.allowStart(context.WithoutCancel(ctx)); err != nil || stopped != nil {
				return err
			}
			return service.Start(context.WithoutCancel(ctx))
		}
	}
	fmt.Println("stopping the relay ...")
	if err := writeDropIn(guard, "# holdmail restore removes this file when it has finished. Run it again.\n[Unit]\nAssertPathExists=!/\n"); err != nil {
		return undo, err
	}
	if _, err := service.Systemctl(ctx, "daemon-reload"); err != nil {
		return undo, err
	}
	_, err = service.Systemctl(ctx, "stop", "holdmail")
	return undo, err
}

// writeDropIn writes a drop-in that systemctl cat can show to every user.
func writeDropIn(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return durable.TextFile{Path: path}.Replace(text)
}

func (s *restoration) allowStart(ctx context.Context) error {
	if err := s.putDropIn(unfinishedDropIn, ""); err != nil {
		return err
	}
	_, err := s.relay.service.Systemctl(ctx, "daemon-reload")
	return err
}

// putDropIn writes a drop-in of the service. For "" it removes the drop-in, and keeps one that is still of use.
func (s *restoration) putDropIn(name, text string) error {
	path := s.relay.service.DropIn(name)
	if text != "" {
		return s.put(filepath.Dir(path), name, []byte(text), 0o644)
	}
	old, err := durable.TextFile{Path: path}.Read()
	if err != nil || !cli.Exists(path) {
		return err
	}
	if name != unfinishedDropIn {
		if err := s.put(filepath.Dir(path), name+".replaced", []byte(old), 0o644); err != nil {
			return err
		}
	}
	return errors.Join(os.Remove(path), durable.SyncNames(filepath.Dir(path)))
}

// start starts the restored relay, and tests it.
func (s *restoration) start(ctx context.Context) error {
	if !s.relay.managed {
		fmt.Printf("restored. Start the relay with its settings, without which it is open to everybody:\n\n    holdmail serve --env-file %s\n\n", terminal.ShellWord(s.relay.SettingsFile))
		return nil
	}
	if err := s.allowStart(ctx); err != nil {
		return err
	}
	fmt.Println("starting the relay ...")
	if _, err := s.relay.service.Systemctl(ctx, "enable", "--quiet", "holdmail"); err != nil {
		return err
	}
	if err := s.relay.service.Start(ctx); err != nil {
		return fmt.Errorf("all files are restored, but the relay does not start; its settings are in %s: %w", s.relay.SettingsFile, err)
	}
	relay, err := installed.Client(s.Config)
	if err == nil {
		err = runSelftest(ctx, s.Config.LocalURL(), relay)
	}
	if err != nil {
		return fmt.Errorf("the restored relay runs, but its selftest fails; see holdmail doctor: %w", err)
	}
	fmt.Println("restored and running.", access(s.Config))
	return nil
}
