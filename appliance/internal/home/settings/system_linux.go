package settings

import (
	"os"
	"path/filepath"
)

const readsCertificateVariables = true

// namedState returns the folder for the ledger that the environment names, or "".
func (s Settings) namedState() string {
	if folder := os.Getenv("STATE_DIRECTORY"); folder != "" {
		return folder
	}
	if state := os.Getenv("XDG_STATE_HOME"); s.home == "" && filepath.IsAbs(state) {
		return filepath.Join(state, "holdmail")
	}
	return ""
}
