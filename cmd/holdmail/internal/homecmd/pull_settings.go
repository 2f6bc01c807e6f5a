package homecmd

import (
	"fmt"
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
)

// pullSettings is part of each command of the home computer. It makes the command use the settings
// in pull.env, as the service does.
type pullSettings struct{}

// BeforeReset puts the settings into the environment, from where kong takes the values of the
// flags. Variables that are already there win.
func (pullSettings) BeforeReset() error {
	path, settings, err := readPullSettings()
	if err != nil {
		return err
	}
	for name, value := range settings {
		if _, set := os.LookupEnv(name); set {
			continue
		}
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

// readPullSettings returns the variables in the settings file of holdmail pull, and its path. The
// file may be missing.
func readPullSettings() (path string, settings map[string]string, err error) {
	path, err = pullSettingsFile()
	if err != nil {
		return "", nil, nil // the service needs a home folder, too
	}
	text, err := durable.TextFile{Path: path}.Read()
	if err != nil {
		return path, nil, err
	}
	settings = map[string]string{}
	for _, variable := range config.Variables(text) {
		if name, value, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "HOLDMAIL_PULL_") {
			settings[name] = value
		}
	}
	return path, settings, nil
}

// pullSettingsFile returns the path of the settings file of holdmail pull.
func pullSettingsFile() (string, error) { return cli.DefaultFile("", "pull.env") }

// errUnset says that settings are missing, and where to set them.
func errUnset(variables ...string) error {
	path, err := pullSettingsFile()
	if err != nil {
		path = "the environment"
	}
	return fmt.Errorf("%s must be set in %s", strings.Join(variables, " and "), path)
}

// wrongSetting says where the wrong value of a flag comes from: the settings file, or the flag or its
// variable.
func wrongSetting(flag, variable, value string, err error) error {
	path, inFile, errFile := readPullSettings()
	if errFile == nil && inFile[variable] == value && value != "" {
		return fmt.Errorf("%s in %s: %w", variable, path, err)
	}
	return fmt.Errorf("%s: %w", flag, err)
}
