package homecmd

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
)

// pullSettings is part of each command of the home computer. It finds the files of a user, and makes the command use the
// settings in pull.env, as the service does.
type pullSettings struct {
	home string        // of the user for whom root runs the command; "" means that the environment names the folders
	file *settingsFile // nil until the command line is parsed
}

// ownPrefix starts the variables that stand for flags of these commands.
const ownPrefix = "HOLDMAIL_PULL_"

// isOwn reports whether a variable stands for a flag of these commands. The one for alerts has the same name as at the relay.
func isOwn(name string) bool { return strings.HasPrefix(name, ownPrefix) || name == alertVariable }

// BeforeResolve reads the file. A flag wins over the environment, and that over the file. It returns an error if the
// command could miss its proxy.
func (s *pullSettings) BeforeResolve(command *kong.Context) error {
	warned := s.file != nil
	if err := s.load(command); err != nil {
		return err
	}
	var stops []error
	for _, p := range s.file.problems {
		if p.stops || slices.ContainsFunc(command.Flags(), func(f *kong.Flag) bool { return slices.Contains(f.Envs, p.variable) }) {
			stops = append(stops, p)
		} else if !warned {
			cli.Warn("%v", p)
		}
	}
	return errors.Join(stops...)
}

// load reads the file once, and gives its values to the environment and to the flags of each command line.
func (s *pullSettings) load(command *kong.Context) error {
	if s.file == nil {
		path, _ := s.settingsFile() // without a home folder there is no file, for the service too
		s.file = readSettings(path, command)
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
func (s pullSettings) export() error {
	for name, value := range s.file.values {
		if ownVariable().MatchString(name) || s.home != "" && !slices.Contains(connectionVariables(), name) {
			continue
		}
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("%s in %s: %w", name, s.file.Name, err)
		}
	}
	return useProxyForAll()
}

// errUnset says that settings are missing, and where to set them.
func (s pullSettings) errUnset(variables ...string) error {
	path, err := s.settingsFile()
	if err != nil {
		path = "the environment"
	}
	return fmt.Errorf("%s must be set in %s", strings.Join(variables, " and "), path)
}

// wrongSetting says where the wrong value of a flag comes from: the settings file, or the flag or its
// variable.
func (s pullSettings) wrongSetting(flag, variable, value string, err error) error {
	if s.file != nil && s.file.gives(variable, value) {
		e, _ := s.file.Lookup(variable)
		return s.file.errorAt(e, err)
	}
	return fmt.Errorf("%s: %w", flag, err)
}
