package homecmd

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/durable"
)

// pullSettings is part of each command of the home computer. It finds the files of a user, and makes the command use the
// settings in pull.env, as the service does.
type pullSettings struct {
	home string // of the user for whom root runs the command; "" means that the environment names the folders
}

// ownPrefix starts the variables that stand for flags of these commands.
const ownPrefix = "HOLDMAIL_PULL_"

// BeforeResolve reads the file. A flag wins over the environment, and that over the file.
func (s *pullSettings) BeforeResolve(command *kong.Context) error {
	path, inFile, err := s.readFile()
	if err != nil {
		return err
	}
	command.AddResolver(kong.ResolverFunc(func(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
		for _, name := range flag.Envs {
			if _, set := os.LookupEnv(name); set || inFile[name] == "" || !strings.HasPrefix(name, ownPrefix) {
				continue
			}
			if err := flag.Parse(kong.Scan().PushTyped(inFile[name], kong.FlagValueToken), reflect.New(flag.Target.Type()).Elem()); err != nil {
				return nil, fmt.Errorf("%s in %s: %w", name, path, err)
			}
			return inFile[name], nil
		}
		return nil, nil
	}))
	return s.export(path, inFile)
}

var (
	variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	// ownVariable matches the settings of holdmail, and the variables by which it has found the file.
	ownVariable = regexp.MustCompile(`^(HOLDMAIL|ARCHON|CONCH)_|^(HOME|XDG_CONFIG_HOME|XDG_STATE_HOME|STATE_DIRECTORY)$`)
	// connectionVariable matches those that say how to reach the relay.
	connectionVariable = regexp.MustCompile(`(?i)^(https?_proxy|no_proxy|ssl_cert_(file|dir))$`)
)

// export puts the other variables of the file into the environment, unless they are there: Go reads HTTPS_PROXY and
// SSL_CERT_FILE from it at the first connection. From the file of another user, root takes only such variables.
func (s pullSettings) export(path string, inFile map[string]string) error {
	for name, value := range inFile {
		_, set := os.LookupEnv(name)
		if set || !variableName.MatchString(name) || ownVariable.MatchString(name) || s.home != "" && !connectionVariable.MatchString(name) {
			continue
		}
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("%s in %s: %w", name, path, err)
		}
	}
	return nil
}

// readFile returns the variables in the settings file of holdmail pull, and its path. The file may be missing.
func (s pullSettings) readFile() (path string, inFile map[string]string, err error) {
	path, err = s.settingsFile()
	if err != nil {
		return "", nil, nil // the service needs a home folder, too
	}
	text, err := durable.TextFile{Path: path}.Read()
	if err != nil {
		return path, nil, err
	}
	inFile = map[string]string{}
	for _, variable := range config.Variables(text) {
		name, value, _ := strings.Cut(variable, "=")
		inFile[name] = value
	}
	return path, inFile, nil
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
	path, inFile, errFile := s.readFile()
	if errFile == nil && inFile[variable] == value && value != "" {
		return fmt.Errorf("%s in %s: %w", variable, path, err)
	}
	return fmt.Errorf("%s: %w", flag, err)
}
