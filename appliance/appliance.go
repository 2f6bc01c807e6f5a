// Package appliance runs a relay inside your program. The relay needs Linux.
//
// Get its settings from [config.Load], and pass them to [New]. [Appliance.Serve] answers requests until its context ends,
// and [Appliance.Close] comes after it.
//
// The room appliance may import: relay, config.
package appliance

import (
	"context"
	"log/slog"
	"net"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
)

// Appliance is a relay with an open store and open listeners.
type Appliance struct{ relay *server.Appliance }

// New opens the store and then the listeners. Clients can connect when New returns, and wait until Serve. The caller must
// call Close. After a crash New verifies the database, which may take minutes; it ends with an error if ctx ends.
func New(ctx context.Context, c config.Config, log *slog.Logger) (*Appliance, error) {
	relay, err := server.New(ctx, c, log)
	if err != nil {
		return nil, err
	}
	return &Appliance{relay}, nil
}

// Addr returns the address of the TCP listener.
func (a *Appliance) Addr() net.Addr { return a.relay.Addr() }

// Serve answers requests until ctx ends. Then it accepts no more, gives running requests up to eight seconds to finish,
// ends the rest, and returns nil. It does the same and returns an error if the store has stopped writing and a service
// manager will start the relay again.
func (a *Appliance) Serve(ctx context.Context) error { return a.relay.Serve(ctx) }

// Close closes the listeners and the store. Call it once, after Serve.
func (a *Appliance) Close() error { return a.relay.Close() }
