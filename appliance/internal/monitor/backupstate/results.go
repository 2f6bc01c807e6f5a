package backupstate

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	resultsFile     = "backup-results.json" // in the data folder
	maxResultsBytes = 16 << 10
	maxCauseBytes   = 240
	// maxDailyGap is the longest time between two daily backups, with a random delay and a change to winter time.
	maxDailyGap = 27 * time.Hour
)

// Results are the last results of each kind of backup of a relay. The relay writes them while it runs, and the backup
// command otherwise.
type Results struct {
	Folder string // the data folder, which Results never creates

	mu      sync.Mutex            // guards the file and unsaved
	unsaved []status.BackupResult // all results while the file cannot be written; nil otherwise
}

// Add records how one backup has ended: run has a Kind, and one of Succeeded, Failed and Interrupted. The only error is
// an unknown kind. If the file cannot be written, as on a full disk, the result stays in memory until All can write it.
func (r *Results) Add(run status.BackupResult) error {
	if !isKind(run.Kind) {
		return fmt.Errorf("unknown kind of backup %.40q", run.Kind)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.load()
	i := slices.IndexFunc(all, func(last status.BackupResult) bool { return last.Kind == run.Kind })
	if i < 0 {
		i, all = len(all), append(all, status.BackupResult{Kind: run.Kind})
	}
	all[i] = after(all[i], run)
	r.save(all)
	return nil
}

// All returns the result of each kind that has been tried.
func (r *Results) All() []status.BackupResult {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.unsaved != nil {
		r.save(r.unsaved)
	}
	return r.load()
}

func isKind(k status.BackupKind) bool {
	return slices.Contains([]status.BackupKind{
		status.NightlyBackup, status.RotatingWholeBackup, status.RotatingDatabaseBackup, status.WholeBackup, status.DatabaseBackup,
	}, k)
}

// after returns the result of a kind after another run.
func after(last, run status.BackupResult) status.BackupResult {
	last.Interrupted = run.Interrupted
	switch {
	case !run.Failed.IsZero():
		last.Failed, last.Cause = run.Failed, shownCause(run.Cause)
	case !run.Succeeded.IsZero():
		if gap := run.Succeeded.Sub(last.Succeeded); gap < 0 || gap > maxDailyGap {
			last.DailySince = run.Succeeded
		}
		last.Succeeded, last.Failed, last.Cause = run.Succeeded, time.Time{}, ""
	}
	return last
}

// private matches what may be a secret or name an owner: a recovery key, a URL, a DID, a quoted value, a long token.
var private = lazy.Regexp(`(?i:AGE-SECRET-KEY-)[\w-]*|\w+:/+\S+|did:\S+|"(?:[^"\\]|\\.)*"|[\w-]{32,}`)

// shownCause returns the start of an error's text, as far as an alert may contain it.
func shownCause(text string) string {
	text, _, _ = strings.Cut(text, "\n")
	text = private().ReplaceAllString(text, "...")
	if len(text) > maxCauseBytes {
		text = text[:maxCauseBytes] + "..."
	}
	return strings.ToValidUTF8(text, "")
}

// load returns no results if the file is missing or damaged. Root calls it too, so it follows no link of the relay.
func (r *Results) load() (all []status.BackupResult) {
	if r.unsaved != nil {
		return slices.Clone(r.unsaved)
	}
	file, err := os.OpenFile(filepath.Join(r.Folder, resultsFile), os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil
	}
	defer file.Close()
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	if json.NewDecoder(io.LimitReader(file, maxResultsBytes)).Decode(&all) != nil {
		return nil
	}
	return slices.DeleteFunc(all, func(last status.BackupResult) bool { return !isKind(last.Kind) })
}

// save writes a file that the relay can read even if root has written it.
func (r *Results) save(all []status.BackupResult) {
	r.unsaved = all
	text, err := json.Marshal(all)
	if err == nil && r.Folder != "" && durable.ReplaceFile(filepath.Join(r.Folder, resultsFile), text, 0o644) == nil {
		r.unsaved = nil
	}
}
