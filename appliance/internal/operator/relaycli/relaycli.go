// Package relaycli has what the commands of a relay's operator share: the flags that choose the relay of this machine, and
// the calls into package server. The client commands use package cli alone, and so import no part of the relay.
package relaycli

import (
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/appliance/status"
)

// Stores lets package installed look into the stores of the relay.
var Stores = installed.Stores{IsEmpty: engine.IsEmpty, HasMail: server.HasMail}

// ForSenders returns the address that a relay's owner gives to others. The settings c decide if they name one, because
// they may be newer than the relay. running is the relay's status, or empty.
func ForSenders(c config.Config, running status.Snapshot) status.Address {
	if c.Endpoint() == "" && len(running.Addresses) > 0 {
		return status.ForSenders(running.Addresses)
	}
	return status.ForSenders(server.Addresses(c))
}
