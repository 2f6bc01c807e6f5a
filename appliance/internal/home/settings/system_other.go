//go:build !linux

package settings

import (
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

// readsCertificateVariables is false, because Go leaves it to the system to check a certificate.
const readsCertificateVariables = false

// namedState ignores the variables of Linux, so that a terminal and the service use the same ledger.
func (Settings) namedState() string { return "" }

// DropEnvironment removes the settings from the environment, and warns of each that pull.env does not have too.
func DropEnvironment() error {
	path, err := Settings{}.SettingsFile()
	if err != nil {
		return err
	}
	file, _ := envfile.Read(path) // pull reports the error
	for _, e := range environment() {
		if !isOwn(e.Name) && !isProxy(e.Name) && !strings.EqualFold(e.Name, "NO_PROXY") {
			continue
		}
		if saved, _ := file.Lookup(e.Name); saved.Value != e.Value {
			cli.Warn("the service does not get %s from the environment of this terminal: put it into %s", e.Name, path)
		}
		if err := os.Unsetenv(e.Name); err != nil {
			return err
		}
	}
	return nil
}
