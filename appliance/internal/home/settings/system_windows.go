package settings

import (
	"os"
	"path/filepath"
	"strings"
)

// ShownState is how the help names the folder of UsualState.
const ShownState = `%LocalAppData%\holdmail`

// ExampleScript is the path of a script in the current folder, for hints.
const ExampleScript = `.\deploy.bat`

// UsualState returns the state folder for which no setting is needed.
func (Settings) UsualState() (string, error) {
	local, err := os.UserCacheDir()
	return filepath.Join(local, "holdmail"), err
}

// systemName returns a name in capitals, as package config does, because Windows ignores its case.
func systemName(typed string) string { return strings.ToUpper(typed) }
