//go:build !linux

package installed

import (
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/status"
)

// Listening returns the settings of the environment that say where a relay listens, such as one in a container.
func Listening() (config.Config, error) { return CallerVariables().address().partialConfig(), nil }

// OutboundSettings returns the settings of the environment that say how to reach others. found is false unless the
// environment names a relay.
func OutboundSettings() (c config.Config, found bool) {
	caller := CallerVariables()
	return caller.outbound().partialConfig(), len(caller.address()) > 0
}

// SettingsFile returns "", because there is none.
func SettingsFile() string { return "" }

// InVolume returns the usual path of a user's file, because the image is for Linux.
func InVolume(usual, _ string) string { return usual }

// InContainer returns false, because the image is for Linux.
func InContainer() bool { return false }

// How returns "", because the relay runs only on Linux.
func How() status.Installation { return "" }

// HowAt returns "", because the relay runs only on Linux.
func HowAt(string) status.Installation { return "" }
