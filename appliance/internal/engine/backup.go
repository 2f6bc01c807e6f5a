package engine

import (
	"context"
	"os"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/backupstate"
	"github.com/holdmail/holdmail/appliance/status"
)

// Backups implements control.Backups.
type Backups struct {
	store  Copier
	none   error  // why there is no store to copy, or nil
	folder string // the data folder
}

// Backups returns the backups of a relay with these stores.
func (s Stores) Backups(c config.Config) Backups {
	return Backups{s.File, NoBackup(c), c.DataFolder}
}

// Copy implements control.Backups.
func (b Backups) Copy(ctx context.Context, progress func(copied int64)) (*os.File, error) {
	if b.none != nil {
		return nil, b.none
	}
	return b.store.Copy(ctx, progress)
}

// Check implements control.Backups.
func (b Backups) Check(ctx context.Context, progress func(read int64)) (status.Check, error) {
	if b.store == nil {
		return status.Check{}, errNoFile
	}
	found, err := b.store.CheckAll(ctx, progress)
	return checkStatus(found), err
}

// Saved implements control.Backups.
func (b Backups) Saved(bytes int64) error {
	return backupstate.Record(b.folder, status.Backup{Time: time.Now(), Bytes: bytes}, "")
}
