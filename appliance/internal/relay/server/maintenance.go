package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/migration"
)

// HasMail reports whether a relay with the settings c has run here, and has kept its mail in a file.
func HasMail(c config.Config) bool {
	_, err := os.Stat(engine.DataFile(c))
	return err == nil
}

// StoppedBackup returns a copy of the mail of a relay that is not running. The caller closes it, and calls
// backupstate.Record once it is saved. The relay cannot start until StoppedBackup returns.
func StoppedBackup(ctx context.Context, c config.Config, copied func(bytes int64)) (*os.File, error) {
	if err := engine.NoBackup(c); err != nil {
		return nil, err
	}
	return bolt.CopyFile(ctx, engine.DataFile(c), copied)
}

// PrepareRestore checks a backup that is to replace the mail of a relay. The relay must be stopped.
func PrepareRestore(ctx context.Context, c config.Config, backup string) (*bolt.Restoration, error) {
	if err := engine.NoBackup(c); err != nil {
		return nil, err
	}
	if err := durable.MakeFolder(c.DataFolder); err != nil {
		return nil, err
	}
	return bolt.PrepareRestore(ctx, backup, engine.DataFile(c), engine.Options(c, slog.New(slog.DiscardHandler)))
}

// Salvage copies what can be read of the damaged database from into the new file to. It calls lost with a line for
// each thing that it cannot copy.
func Salvage(ctx context.Context, c config.Config, from, to string, lost func(string)) (bolt.Salvaged, error) {
	return bolt.Salvage(ctx, from, to, engine.Options(c, slog.New(slog.DiscardHandler)), lost)
}

// Migration says what Migrate copies. One of File and Redis is set at each side.
type Migration struct {
	From, To     Mail
	RemoveSource bool // empties a Redis source once everything is copied and compared
	Progress     func(doing string, done storage.Totals)
	Counted      func(storage.Tally) // is passed on to migration.Migration
	Skipped      func(error)         // is passed on to migration.Migration
	AtRisk       func(durable.Risk)  // if not nil, is called before copying for each way in which a Redis target can lose mail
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
	source.Eviction = "accept" // a server that evicts keys is a reason to migrate, and must not prevent it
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
	if m.AtRisk != nil {
		for _, risk := range to.Risks {
			m.AtRisk(risk)
		}
	}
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
