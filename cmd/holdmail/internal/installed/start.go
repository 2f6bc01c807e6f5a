package installed

import "context"

// Start starts the service anew, and returns once the relay takes mail. The error has the relay's own reason, if it gave one.
func (r Relay) Start(ctx context.Context) error { return r.restart(ctx) }
