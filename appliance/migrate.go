package appliance

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/engine"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/migration"
)

// Migration says what Migrate copies. One of File and Redis is set at each side.
type Migration struct {
	From, To     Mail
	RemoveSource bool // once everything is copied and compared; only from Redis
	Progress     func(doing string, done storage.Totals)
	Counted      func(storage.Tally) // as in migration.Migration
	Skipped      func(error)         // as in migration.Migration
}

// Mail is where a relay keeps its mail.
type Mail struct {
	File  string // path of a database, which no relay uses
	Redis string // URL of a Redis server
}

// MigrationResult is what Migrate has done.
type MigrationResult struct {
	migration.Result
	Held storage.Totals // all mail at the target, including what was there before
	Left int64          // messages and webhook deliveries that RemoveSource has left at the source
}

// Migrate copies everything that a relay keeps to another place. It can be interrupted and called again, and then
// copies what is new.
func Migrate(ctx context.Context, c config.Config, m Migration) (r MigrationResult, err error) {
	source := c
	source.Eviction = "accept" // it is a reason to move away
	from, err := engine.OpenSide(source, m.From.File, m.From.Redis)
	if err != nil {
		return r, fmt.Errorf("opening the source: %w", err)
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	to, err := engine.OpenSide(c, m.To.File, m.To.Redis)
	if err != nil {
		return r, fmt.Errorf("opening the target: %w", err)
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	run := migration.Migration{
		From: from.Store, To: to.Store, Recipients: engine.PossibleMailboxes, NeedsNames: m.To.Redis != "",
		Progress: m.Progress, Counted: m.Counted, Skipped: m.Skipped,
	}
	if r.Result, err = run.Run(ctx); err != nil {
		return r, err
	}
	if m.RemoveSource {
		if r.Left, err = run.RemoveSource(ctx, from.Remover); err != nil {
			return r, err
		}
	}
	r.Held, err = to.Figures.Totals(ctx)
	return r, err
}

// RedisInUse returns the URL, with its password, of the database in which a relay with these settings keeps its mail.
// Older versions ignored the parameter db, and the result is database 0 until their mail is moved. RedisInUse changes nothing.
func RedisInUse(ctx context.Context, c config.Config) (string, error) {
	return engine.RedisInUse(ctx, c)
}
