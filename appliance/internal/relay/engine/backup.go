package engine

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/monitor/backupstate"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/bolt"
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
func (b Backups) Check(ctx context.Context, progress func(read int64)) (control.Findings, error) {
	if b.store == nil {
		return control.Findings{}, errNoFile
	}
	found, err := b.store.CheckAll(ctx, progress)
	return checkStatus(found), err
}

// Saved implements control.Backups.
func (b Backups) Saved(bytes int64) error {
	return backupstate.Record(b.folder, status.Backup{Time: time.Now(), Bytes: bytes}, "")
}

var errNoFile = errors.New("this relay keeps its mail in no file that could be checked")

// Check opens the database that c names, reads everything in it, and returns what is damaged. No relay may use
// the database at the same time. It returns an error for an engine without a file.
func Check(ctx context.Context, c config.Config) (found control.Findings, err error) {
	if DataFile(c) == "" {
		return found, errNoFile
	}
	opened, err := Open(ctx, c, slog.New(slog.DiscardHandler))
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, opened.Close()) }()
	checked, err := opened.File.Verify(ctx, func(int64) {})
	return checkStatus(checked), err
}

// CheckFile is like Check for any database that no relay uses. It changes nothing, and works on a full disk.
func CheckFile(ctx context.Context, c config.Config, path string) (control.Findings, error) {
	checked, err := bolt.CheckFile(ctx, path, Options(c, slog.New(slog.DiscardHandler)))
	return checkStatus(checked), err
}

// checkStatus returns the result of a check in the form that the operator gets.
func checkStatus(c bolt.Checked) control.Findings {
	s := control.Findings{Messages: c.Held.Messages, Bytes: c.Held.Bytes, Damaged: c.Damaged}
	for _, kind := range c.Counts[min(1, len(c.Counts)):] { // the first are the messages
		s.Others = append(s.Others, control.Count(kind))
	}
	return s
}
