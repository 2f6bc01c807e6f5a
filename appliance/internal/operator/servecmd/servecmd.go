// Package servecmd is the command serve: it reads the settings, and runs the relay of package server.
package servecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/systemd"
)

// Serve runs the relay. Its flags are the settings of the relay.
type Serve struct {
	EnvFile   string `env:"HOLDMAIL_ENV_FILE" placeholder:"FILE" help:"Settings file, which flags and the environment override; the default is the file that holdmail config shows, unless a service uses it."`
	AfterStop bool   `hidden:"" help:"Only report a start that has failed before the relay could run; for ExecStopPost."`
	config.Flags
}

// Help is shown below the summary of the command.
func (Serve) Help() string { return flagtype.Spellings }

// Run serves until ctx ends. After an error, systemctl status shows the reason.
func (s Serve) Run(ctx context.Context, version cli.Version) error {
	if s.AfterStop {
		return s.afterStop(ctx)
	}
	var relay *server.Appliance
	var c config.Config
	start := func() (err error) {
		relay, c, err = s.start(ctx, version)
		return withStatus(err)
	}
	err := start()
	if err != nil {
		err = server.AlertFailedStart(ctx, c, newLog(c), err, start)
	}
	if relay == nil {
		return err
	}
	debug.FreeOSMemory() // returns the garbage from startup to the system
	err = relay.Serve(ctx)
	return withStatus(errors.Join(err, relay.Close()))
}

func withStatus(err error) error {
	if err != nil {
		_ = systemd.Status(err.Error()) // the log has the reason, too
	}
	return err
}

func newLog(c config.Config) *slog.Logger {
	return cli.NewLog(c, os.Stderr, os.Getenv("JOURNAL_STREAM"))
}

// start opens the relay, and returns the settings as far as it has read them. If ctx ends, it returns no relay and no error.
func (s Serve) start(ctx context.Context, version cli.Version) (*server.Appliance, config.Config, error) {
	loaded, err := s.load()
	c := loaded.Config
	c.Installation = s.installation()
	warnings := slices.Concat(loaded.Problems, loaded.Warnings, s.missedSettings(c))
	if err != nil {
		return nil, c, err
	}
	c.Version = string(version)
	log := newLog(c)
	// net/http logs broken answers of other servers to the default log. Log them at debug
	// level only.
	slog.SetLogLoggerLevel(slog.LevelDebug)
	slog.SetDefault(log)
	for _, w := range warnings {
		log.Warn(w)
	}
	relay, err := server.New(ctx, c, log)
	if ctx.Err() != nil && relay == nil {
		log.Info("holdmail was stopped while it started")
		return nil, c, nil
	}
	if err != nil {
		return nil, c, err
	}
	if err := loaded.Remember(); err != nil {
		log.Warn("the name of the store cannot be saved", "cause", err)
	}
	return relay, c, nil
}

func (s Serve) installation() status.Installation {
	isUnit := os.Getenv("SYSTEMD_EXEC_PID") == strconv.Itoa(os.Getpid()) // also without Type=notify
	return installed.HowServed(s.EnvFile, isUnit || systemd.Managed() || s.AfterStop)
}

// missedSettings returns a warning for each set of settings that the owner may expect this relay to have.
func (s Serve) missedSettings(c config.Config) (warnings []string) {
	for _, file := range installed.UnreadFiles(c.File) {
		warnings = append(warnings, fmt.Sprintf("the settings in %s are not in force, because the relay reads %s; %s chooses the file",
			file, cmp.Or(c.File, "no file"), relayfile.SettingsVariable))
	}
	how := installed.How()
	if c.Installation == status.ByHand && s.EnvFile == "" && (how == status.SystemService || how == status.UserService) {
		warnings = append(warnings, "this relay is not the installed service: it lacks the service's settings, and its mail unless both use one store; "+
			"to run the service, stop this relay and run "+how.Service("start"))
	}
	return warnings
}

// afterStop posts an alert if systemd has not got as far as running the relay. A relay that has run speaks for itself.
func (s Serve) afterStop(ctx context.Context) error {
	if os.Getenv("SERVICE_RESULT") != "exit-code" || os.Getenv("EXIT_CODE") != "" {
		return nil
	}
	loaded, _ := s.load() // the valid settings are enough
	c := loaded.Config
	c.Installation = s.installation()
	return server.AlertFailedStart(ctx, c, newLog(c), fmt.Errorf("the disk with %s is not mounted, or cannot be written", c.DataFolder), nil)
}

// load reads the settings. A named file must exist, unless systemd runs the relay.
func (s Serve) load() (config.Loaded, error) {
	sources := config.Sources{Flags: s.Flags, Environ: os.Environ(), IsEmpty: engine.IsEmpty}
	managed := systemd.Managed() || s.AfterStop
	var readErr error
	if s.EnvFile == "" && !managed {
		s.EnvFile = installed.FileForServe()
	}
	if s.EnvFile != "" {
		path, err := filepath.Abs(s.EnvFile)
		if err != nil {
			return config.Loaded{}, err
		}
		if _, err := os.Stat(path); err != nil && !managed {
			return config.Loaded{}, fmt.Errorf("%w: %w", config.ErrInvalid, err)
		}
		// systemd before version 247 has no credentials, but passes on what it reads in the file.
		sources.File, readErr = envfile.ReadService(path, os.Getenv("CREDENTIALS_DIRECTORY"))
		hasVariables := errors.Is(readErr, fs.ErrPermission) && managed
		if readErr != nil && !hasVariables {
			return config.Loaded{}, readErr
		}
	}
	loaded, err := sources.Load()
	if readErr != nil {
		loaded.Problems = append(loaded.Problems, fmt.Sprintf("only the variables that systemd has passed are used: %v", readErr))
	}
	dropRuntimeVariables(&loaded, sources.File)
	errExport := loaded.Export() // an alert about wrong settings needs the proxy and the authorities too
	if err != nil {
		return loaded, installed.WithProblems(err, loaded)
	}
	return loaded, errExport
}

// dropRuntimeVariables turns the file's variables for Go's runtime into problems, because the runtime has started without
// them. systemd passes such a variable in time, unless its line contains export or a comment.
func dropRuntimeVariables(loaded *config.Loaded, file envfile.File) {
	loaded.Environ = slices.DeleteFunc(loaded.Environ, func(variable string) bool {
		name, value, _ := strings.Cut(variable, "=")
		if !cli.IsReadAtStart(name) || os.Getenv(name) == value {
			return false
		}
		e, _ := file.Lookup(name)
		loaded.Problems = append(loaded.Problems, fmt.Sprintf(
			"%s: %s has no effect, because Go reads it before this file: set it in the environment, or for the service in a line without export or a comment", file.Place(e.Line), name))
		return true
	})
}
