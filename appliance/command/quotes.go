package command

import (
	"os"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
)

// unquoteEnvironment removes the quotes that docker --env-file leaves around the variables which the commands and the
// libraries read themselves. Package config does that for the settings of the relay.
func unquoteEnvironment() {
	names := []string{relayfile.SettingsVariable, "HOLDMAIL_ALERT_URL", "SSL_CERT_FILE", "SSL_CERT_DIR"}
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		if upper := strings.ToUpper(name); value != "" && os.Getenv(upper) == value { // Windows ignores the case of a name
			name = upper
		}
		if slices.Contains(names, name) || strings.HasPrefix(name, "HOLDMAIL_PULL_") {
			_ = os.Setenv(name, config.Unquoted(name, value)) // cannot fail for a name and a value of the environment
		}
	}
}
