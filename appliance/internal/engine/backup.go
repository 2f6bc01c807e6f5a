package engine

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/appliance/status"
)

// Backups implements control.Backups.
type Backups struct {
	store  Copier
	none   error  // why there is no store to copy, or nil
	record string // path of a file that says when the last backup was
}

// Backups returns the backups of a relay with these stores.
func (s Stores) Backups(c config.Config) Backups {
	return Backups{s.File, NoBackup(c), backupRecord(c)}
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

// Saved implements control.Backups. The relay must be able to read the file even if root has written it.
func (b Backups) Saved(bytes int64) error {
	text, err := json.Marshal(status.Backup{Time: time.Now(), Bytes: bytes})
	if err != nil {
		return err
	}
	return durable.ReplaceFile(b.record, text, 0o644)
}

// RecordBackup records that a backup of a relay that is not running is complete.
func RecordBackup(c config.Config, bytes int64) error {
	return Backups{record: backupRecord(c)}.Saved(bytes)
}

func backupRecord(c config.Config) string { return filepath.Join(c.DataFolder, "backup.json") }

// LastBackup returns nil if there has been no backup.
func LastBackup(c config.Config) *status.Backup {
	text, err := os.ReadFile(backupRecord(c))
	if err != nil {
		return nil
	}
	var last status.Backup
	if json.Unmarshal(text, &last) != nil {
		return nil
	}
	return &last
}
