package deliverylog

import (
	"context"
	"errors"
	"fmt"
	"io"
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

// ShowVersion tells the commands the version of the pull that has the journal in a state folder open, until release is
// called. The file counts only while it is locked, because it outlasts its pull.
func ShowVersion(state, version string) (release func(), err error) {
	path := filepath.Join(state, settings.VersionName)
	if last, err := os.ReadFile(path); err != nil || string(last) != version { // each write wears an SD card
		if err := durable.ReplaceFile(path, []byte(version), 0o600); err != nil {
			return nil, err
		}
	}
	f, err := durable.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	if err := filelock.Wait(f, filelock.Exclusive); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return func() { f.Close() }, nil
}

// shownVersion returns the version that a running pull shows in a state folder.
func shownVersion(state string) (version string, shown bool) {
	f, err := durable.OpenFile(filepath.Join(state, settings.VersionName), os.O_RDONLY, 0)
	if err != nil {
		return "", false
	}
	defer f.Close()
	if !errors.Is(filelock.Try(f, filelock.Shared), filelock.ErrBusy) {
		return "", false
	}
	text, err := io.ReadAll(f)
	return string(text), err == nil
}

// askTimeout is how long pull may take to tell its version.
const askTimeout = 10 * time.Second

// askVersion returns the version of a pull that could not write its file, as on a full disk.
func askVersion(ctx context.Context, socket string) (version string, shown bool) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	version, err := history.Client{Socket: socket}.Version(ctx)
	return version, err == nil
}

// CompareVersions returns an OtherVersion if the pull in a state folder has another version or shows none. The error is
// localserver.ErrNotRunning if this user finds neither a version nor a socket there.
func CompareVersions(ctx context.Context, s settings.Settings, state string) error {
	socket := filepath.Join(state, settings.SocketName)
	listened := localserver.Listens(socket)
	running, shown := shownVersion(state)
	if !shown && listened {
		running, shown = askVersion(ctx, socket)
	}
	// A pull shows its version for longer than it listens. One that starts or stops meanwhile fails one of the two tests.
	listens := listened && localserver.Listens(socket)
	if !shown && !listens {
		return localserver.ErrNotRunning
	}
	if own := s.ExactVersion(); !shown || running != own {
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
			return fmt.Errorf("another process has %s open, and shows no version: unless that is a command such as hook log, or a pull that could not write to that folder at its start, %w", file, OtherVersion{Own: f.ExactVersion()})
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
