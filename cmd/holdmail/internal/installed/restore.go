package installed

import (
	"context"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/config"
)

// Start starts the service anew, and returns once the relay takes mail. The error has the relay's own reason, if it gave one.
func (r Relay) Start(ctx context.Context) error { return r.restart(ctx) }

// PortsDropIn returns the name and the text of the drop-in that Apply writes for the ports of a relay. The text is "" if
// the service needs none.
func PortsDropIn(c config.Config) (name, text string) { return "ports.conf", portsUnit(c) }

// Lock waits until no other command changes the relay with a settings file. Apply waits until unlock is called.
func Lock(file string) (unlock func() error, err error) { return lock(filepath.Dir(file)) }
