package appliance

import (
	"context"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/engine"
	"github.com/holdmail/holdmail/appliance/status"
)

// Check opens the database that c names, reads everything in it, and returns what is damaged. No relay may use
// the database at the same time. It returns an error for an engine without a file.
func Check(ctx context.Context, c config.Config) (found status.Check, err error) {
	return engine.Check(ctx, c)
}
