//go:build !linux

package cli

import (
	"errors"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
)

const (
	defaultIsHere      = ""
	orElseHere         = ""
	startTor           = "start Tor Browser and connect it, or name the SOCKS port of another Tor with --socks"
	withoutPermissions = "choose another disk"
)

// relayHere returns an error unless the environment names a relay, such as one in a container.
func relayHere() (config.Config, error) {
	if _, named := installed.OutboundSettings(); !named {
		return config.Config{}, errors.New("give the URL of a relay: there is no default, because the relay runs only on Linux")
	}
	return installed.Listening()
}
