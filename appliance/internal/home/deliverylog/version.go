package deliverylog

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

// OtherVersion is the error for a running pull that is not the version of this program.
type OtherVersion struct {
	Pull string // "" if pull does not tell its version
	Own  string
}

// Text says what is wrong.
func (v OtherVersion) Text() string {
	if v.Pull == "" {
		return "the running holdmail pull is another version than this command, which is " + v.Own
	}
	return "the running holdmail pull is version " + terminal.Line(v.Pull) + ", and this command is " + v.Own
}

// Remedy says what to do. A restart does not help if pull has a program of its own, as in a container.
func (OtherVersion) Remedy() string {
	return "upgrade both if they are installed separately, as with a container; then stop pull and run " + cli.ProgramName() +
		" pull, or restart its service: " + service.RestartCommand()
}

func (v OtherVersion) Error() string { return v.Text() + "; " + v.Remedy() }

// CompareVersions returns an OtherVersion, or another error if pull is stuck. The error is localserver.ErrNotRunning if this
// user finds no pull at the socket in a state folder.
func CompareVersions(ctx context.Context, s settings.Settings, state string) error {
	socket := filepath.Join(state, settings.SocketName)
	if !localserver.Listens(socket) {
		return localserver.ErrNotRunning
	}
	ctx, cancel := context.WithTimeout(ctx, AnswerTimeout)
	defer cancel()
	running, err := history.Client{Socket: socket}.Version(ctx)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return errStuck(AnswerTimeout)
	case errors.Is(err, context.Canceled):
		return err
	case err != nil && !localserver.Listens(socket): // it has just stopped
		return localserver.ErrNotRunning
	}
	if own := s.ExactVersion(); err != nil || running != own {
		return OtherVersion{Pull: running, Own: own}
	}
	return nil
}

// CheckPull returns nil if no pull runs, or one of this version. It waits for a pull that starts, and does not open the journal.
func (f Flags) CheckPull(ctx context.Context) error {
	state, err := f.StateFolder(f.State)
	if err != nil {
		return nil // no pull can run without the folder
	}
	file := filepath.Join(state, settings.JournalName)
	starting, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		if err := CompareVersions(ctx, f.Settings, state); !errors.Is(err, localserver.ErrNotRunning) {
			return err
		}
		if !isLocked(file) {
			return nil
		}
		if times.Sleep(starting, 50*time.Millisecond) != nil {
			return fmt.Errorf("a holdmail pull has %s open, and has no socket at which this command can ask for its version: stop it, repeat this command, and restart it", file)
		}
	}
}

func isLocked(path string) bool {
	f, err := durable.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	return errors.Is(filelock.Try(f, filelock.Shared), filelock.ErrBusy)
}
