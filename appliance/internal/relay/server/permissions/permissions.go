// Package permissions explains why the relay cannot use one of its files, and names the command that corrects it.
//
// It only reads: it changes no file and runs no command.
package permissions

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/base/mounts"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/systemd"
)

// stateFolder is the folder that systemd gives to the service of the machine.
const stateFolder = "/var/lib/holdmail"

// access finds out why the relay cannot use one of its files, and which command corrects that.
type access struct {
	config    config.Config
	variables map[string]string // of the environment, for the files that config does not name
	user      int
	// service means that the relay is the service of the machine. It then runs in a sandbox, as a user whose number
	// may change.
	service bool
	// inContainer means that the paths differ from those on the host, where the commands must run.
	inContainer bool
	mounts      func() []mounts.Mount
	permits     func(path string, mode uint32) error
}

func ownAccess(c config.Config) access {
	variables := map[string]string{}
	for _, f := range relayfile.All() {
		variables[f.Setting] = os.Getenv(f.Setting)
	}
	return access{
		config: c, variables: variables, user: os.Geteuid(), service: systemd.Managed() && c.StateFolder == stateFolder,
		inContainer: container.Inside() || c.Installation == status.Container, mounts: mounts.Table, permits: unix.Access,
	}
}

// Explain adds the cause and the remedy to an error that kept the relay from starting. It returns err itself if it
// knows no remedy.
func Explain(c config.Config, err error) error { return ownAccess(c).explain(err) }

// Warn logs the faults that let the relay start, but make it lose mail or certificates later.
func Warn(c config.Config, log *slog.Logger) { ownAccess(c).warn(log) }

// advised is an error with another text.
type advised struct {
	text  string
	cause error
}

func (a advised) Error() string { return a.text }
func (a advised) Unwrap() error { return a.cause }

func (a access) explain(err error) error {
	advice := a.advice(err)
	if advice == "" {
		return err
	}
	text := err.Error()
	if refusal, ok := errors.AsType[*bolt.Refusal](err); ok {
		text = strings.TrimSuffix(text, refusal.Advice())
	}
	return advised{text + ": " + advice, err}
}

func (a access) advice(err error) string {
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok {
		return ""
	}
	folder, denied := a.config.DataFolder, errors.Is(err, fs.ErrPermission)
	inFolder := isBelow(failed.Path, folder) || isBelow(folder, failed.Path)
	switch {
	case inFolder && (denied || errors.Is(err, unix.EROFS)) && a.sandboxLocks(folder):
		return "the sandbox of the service hides this folder or makes it read-only; mount its disk if necessary, then run: " + a.setupCommand()
	case inFolder && denied:
		return a.folderAdvice()
	case denied, errors.Is(err, fs.ErrNotExist) && a.sandboxHides(failed.Path):
		return a.filesAdvice(failed.Path)
	}
	return ""
}

func (a access) setupCommand() string {
	folder, _ := filepath.Abs(a.config.DataFolder) // a service has a working folder
	return "sudo holdmail setup --data " + terminal.ShellWord(folder)
}

func (a access) warn(log *slog.Logger) {
	folder := a.config.DataFolder
	if engine.HasDataFolder(a.config) && a.sandboxDiscards(folder) {
		log.Error("the sandbox of the service hides the real data folder, and removes this one at each stop; run: "+a.setupCommand(), "folder", folder)
	}
	for _, f := range a.unreadableFiles() {
		if !f.Required { // otherwise the relay would not have started
			log.Error("the relay cannot read "+f.Label+": "+a.filesAdvice(f.path), "file", f.path)
		}
	}
	if len(a.config.HTTPS.Domains) == 0 {
		return
	}
	err := filepath.WalkDir(filepath.Join(folder, "acme"), func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return a.permits(path, unix.R_OK|unix.W_OK|unix.X_OK)
		}
		return a.permits(path, unix.R_OK)
	})
	if errors.Is(err, fs.ErrPermission) {
		log.Error("the certificates in the data folder cannot be used: " + a.folderAdvice())
	}
}

// isBelow reports whether a path is a folder, or in it. It follows no link.
func isBelow(path, folder string) bool {
	rest, err := filepath.Rel(folder, path)
	return err == nil && filepath.IsLocal(rest)
}
