package relaycli

import (
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
)

// ServiceSettings is embedded in each command that needs the settings of the relay service.
type ServiceSettings struct {
	EnvFile string `env:"HOLDMAIL_ENV_FILE" placeholder:"FILE" help:"Settings file of the relay; the default is the file of your user's relay if you have one, or else /etc/holdmail/holdmail.env."`
}

// Candidates returns the relays that the command may mean.
func (s ServiceSettings) Candidates() installed.Candidates { return installed.Find(s.EnvFile, Stores) }

// Installation returns the relay that the settings file belongs to.
func (s ServiceSettings) Installation() installed.Relay { return s.Candidates().Installation() }

// NamedFile returns the file that the flag names. Unlike Installation, it does not look for the user's own file.
func (s ServiceSettings) NamedFile() string {
	if s.EnvFile == "" || s.EnvFile == installed.DefaultFile {
		return installed.SystemFile()
	}
	return s.EnvFile
}
