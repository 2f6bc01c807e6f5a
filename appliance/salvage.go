package appliance

import (
	"context"
	"log/slog"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/engine"
	"github.com/holdmail/holdmail/storage/bolt"
)

// Salvage copies what can be read of the damaged database from into the new file to. It calls lost with a line for
// each thing that it cannot copy.
func Salvage(ctx context.Context, c config.Config, from, to string, lost func(string)) (bolt.Salvaged, error) {
	return bolt.Salvage(ctx, from, to, engine.Options(c, slog.New(slog.DiscardHandler)), lost)
}
