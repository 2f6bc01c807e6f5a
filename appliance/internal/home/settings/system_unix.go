//go:build unix

package settings

import (
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
)

// ShownState is how the help names the folder of UsualState.
const ShownState = "~/.local/state/holdmail"

// ExampleScript is the path of a script in the current folder, for hints.
const ExampleScript = "./deploy"

// UsualState returns the state folder for which no setting is needed.
func (s Settings) UsualState() (_ string, err error) {
	home := s.home
	if home == "" {
		home, err = os.UserHomeDir()
	}
	return installed.InVolume(filepath.Join(home, ".local", "state", "holdmail"), "pull"), err
}

func systemName(typed string) string { return typed }
