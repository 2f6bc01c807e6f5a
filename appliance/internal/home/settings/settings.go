// Package settings reads pull.env and the environment for the commands of a home computer, and finds their files.
//
// It learns the names of most variables from the flags of the commands.
package settings

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
)

// ownPrefix starts the variables that stand for flags of these commands.
const ownPrefix = "HOLDMAIL_PULL_"

// The variables that some commands read or check without a flag for them.
const (
	RelayVariable      = ownPrefix + "RELAY"
	KeyVariable        = ownPrefix + "KEY"
	SocksVariable      = ownPrefix + "SOCKS"
	LogDaysVariable    = ownPrefix + "LOG_DAYS"
	AlertVariable      = "HOLDMAIL_ALERT_URL"
	AlertSocksVariable = ownPrefix + "ALERT_SOCKS"
	HeartbeatVariable  = ownPrefix + "HEARTBEAT_URL"
)

// Settings is part of each command of the home computer. It finds the files of a user, and makes the command use the
// settings in pull.env, as the service does.
type Settings struct {
	home    string       // of the user for whom root runs the command; "" means that the environment names the folders
	file    settingsFile // empty until the command line is parsed
	loaded  bool         // file is read
	lenient bool         // see KeepProblems
	version cli.Version  // see SetVersion
}

// isOwn reports whether a variable stands for a flag of these commands. The one for alerts has the same name as at the relay.
func isOwn(name string) bool { return strings.HasPrefix(name, ownPrefix) || name == AlertVariable }

// BeforeResolve reads the file. A flag wins over the environment, and that over the file. It returns an error if the
// command could miss its proxy.
func (s *Settings) BeforeResolve(command *kong.Context) error {
	warned := s.loaded
	if err := s.load(command); err != nil || s.lenient {
		return err
	}
	var stops []error
	for _, p := range s.file.problems {
		if p.Stops || slices.ContainsFunc(command.Flags(), func(f *kong.Flag) bool { return slices.Contains(f.Envs, p.Variable) }) {
			stops = append(stops, p)
		} else if !warned {
			cli.Warn("%v", p)
		}
	}
	return errors.Join(stops...)
}

// load reads the file once, and gives its values to the environment and to the flags of each command line.
func (s *Settings) load(command *kong.Context) error {
	if !s.loaded {
		path, _ := s.SettingsFile() // without a home folder there is no file, for the service too
		s.file, s.loaded = *readSettings(path, command), true
	}
	command.AddResolver(kong.ResolverFunc(func(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
		for _, name := range flag.Envs {
			value := s.file.values[name]
			if value != "" && isOwn(name) {
				return value, nil
			}
		}
		return nil, nil
	}))
	return s.export()
}

// export puts the other variables of the file into the environment: Go reads HTTPS_PROXY and SSL_CERT_FILE from it at
// the first connection. From the file of another user, root takes only such variables.
func (s Settings) export() error {
	for name, value := range s.file.values {
		if ownVariable().MatchString(name) || s.home != "" && !slices.Contains(connectionVariables(), name) {
			continue
		}
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("%s in %s: %w", name, s.file.Name, err)
		}
	}
	if s.home == "" && s.file.searchPath != nil {
		if err := os.Setenv("PATH", s.SearchPath(os.Getenv("PATH"))); err != nil {
			return fmt.Errorf("PATH in %s: %w", s.file.Name, err)
		}
	}
	return useProxyForAll()
}

// ErrUnset says that a setting is missing, and where to set it.
func (s Settings) ErrUnset(variable string) error {
	path, err := s.SettingsFile()
	if err != nil {
		path = "the environment"
	}
	return fmt.Errorf("%s must be set in %s", variable, path)
}

// ErrNoRelay says that the URL of the relay is missing, and which command saves it.
func (s Settings) ErrNoRelay() error {
	return fmt.Errorf("%w: run %s pair --relay URL, with the URL of your relay", s.ErrUnset(RelayVariable), cli.ProgramName())
}

// WrongSetting says where the wrong value of a flag comes from: the settings file, or the flag or its
// variable.
func (s Settings) WrongSetting(flag, variable, value string, err error) error {
	if s.file.gives(variable, value) {
		e, _ := s.file.Lookup(variable)
		return s.file.errorAt(e, err)
	}
	return fmt.Errorf("%s: %w", flag, err)
}

// KeepProblems makes BeforeResolve neither warn nor fail. The command must then act on Problems itself.
func (s *Settings) KeepProblems() { s.lenient = true }

// Problems returns the mistakes in the file and in the environment.
func (s Settings) Problems() []Problem { return s.file.problems }

// FileName returns the name of the file that was read.
func (s Settings) FileName() string { return s.file.Name }

// Typed reports whether the flag for a variable is on the command line.
func (s Settings) Typed(variable string) bool { return s.file.typed[variable] }

// Gives reports whether the file gives a variable this value.
func (s Settings) Gives(variable, value string) bool { return s.file.gives(variable, value) }

// Saved returns the value of a variable as it is written in the file.
func (s Settings) Saved(variable string) string {
	entry, _ := s.file.Lookup(variable)
	return entry.Value
}

// Setting returns the value of a variable for which a command may have no flag.
func (s Settings) Setting(variable string) string {
	return cmp.Or(s.file.values[variable], os.Getenv(variable), s.Saved(variable))
}

// BecomePullUser makes root use the files of the user for whom this machine runs holdmail pull.
func (s *Settings) BecomePullUser() (err error) {
	s.home, err = service.UserHome()
	return err
}

// IsForAnotherUser reports whether BecomePullUser has found such a user.
func (s Settings) IsForAnotherUser() bool { return s.home != "" }

// The names of the files in the state folder.
const (
	JournalName = "pull-ledger.db"
	StatusName  = "pull-status.json"
	SocketName  = "pull.sock"    // gives access to the log while pull runs
	VersionName = "pull-version" // has the version of the pull that has locked it
)

// KeyFile returns path, or the default key file for an empty path.
func (s Settings) KeyFile(path string) (string, error) { return s.configFile(path, "relay.json") }

// HooksFile returns path, or the default hooks file for an empty path.
func (s Settings) HooksFile(path string) (string, error) { return s.configFile(path, "hooks") }

// SettingsFile returns the path of pull.env.
func (s Settings) SettingsFile() (string, error) { return s.configFile("", "pull.env") }

func (s Settings) configFile(path, name string) (string, error) {
	if path == "" && s.home != "" {
		return filepath.Join(s.home, ".config", "holdmail", name), nil
	}
	return cli.DefaultFile(path, name)
}

// StateFolder returns path, or the default state folder for an empty path.
func (s Settings) StateFolder(path string) (string, error) {
	if folder := cmp.Or(path, s.namedState()); folder != "" {
		return folder, nil
	}
	folder, err := s.UsualState()
	if err != nil {
		return "", fmt.Errorf("there is no default folder for the ledger: %w; set --state", err)
	}
	return folder, nil
}
