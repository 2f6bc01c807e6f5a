// Package evicted remembers for a week which hooks have lost failed deliveries because the log of pull was full,
// and that its redo log was damaged.
//
// The journal writes the record, and doctor reads it. It is a file of its own beside the journal, which older releases
// ignore. It has only hashes of hooks and times. The package does not know which failures count.
package evicted

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/holdmail/holdmail/storage/durable"
)

// FileName is the name of the file in the state folder.
const FileName = "pull-evicted.json"

const keep = 7 * 24 * time.Hour

// Loss describes the failed deliveries of one hook that have left the log.
type Loss struct {
	Oldest  time.Time `json:"oldest"`  // the earliest time of receipt among them
	Newest  time.Time `json:"newest"`  // the latest time of receipt
	Evicted time.Time `json:"evicted"` // when the log last removed one
}

// Losses maps the hashes of hooks to their losses.
type Losses map[string]Loss

// RedoLog stands in the place of a hash for what a damaged redo log has lost. Its hooks and times of receipt are unknown.
const RedoLog = "redo"

// Read returns the losses within a week of now from the folder of a journal. A missing or damaged file counts as empty.
func Read(folder string, now time.Time) Losses {
	var all Losses
	text, err := os.ReadFile(filepath.Join(folder, FileName))
	if err != nil || json.Unmarshal(text, &all) != nil || all == nil {
		return Losses{}
	}
	maps.DeleteFunc(all, func(_ string, l Loss) bool { return now.Sub(l.Evicted).Abs() >= keep })
	return all
}

// Add includes a delivery that leaves the log now. Adding it twice does no harm.
func (all Losses) Add(hookHash string, received, now time.Time) {
	l, exists := all[hookHash]
	if !exists || received.Before(l.Oldest) {
		l.Oldest = received
	}
	if received.After(l.Newest) {
		l.Newest = received
	}
	l.Evicted = now
	all[hookHash] = l
}

// Write replaces the file in a folder.
func (all Losses) Write(folder string) error {
	text, err := json.Marshal(all)
	if err != nil {
		return err
	}
	return durable.ReplaceFile(filepath.Join(folder, FileName), text, 0o600)
}
