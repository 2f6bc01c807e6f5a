// Package backupstate keeps what a relay knows about its backups, in files that the relay, the commands and the unit for
// backups write. It neither makes backups nor calls systemd.
package backupstate

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	lastFile  = "backup.json"  // in the data folder
	onionFile = "backup.onion" // in the data folder: the last onion name whose key was saved
)

// Record records a backup in a data folder, and the onion name whose key it has, if any. The relay can read the files
// even if root has written them.
func Record(folder string, b status.Backup, onionName string) error {
	text, err := json.Marshal(b)
	if err != nil {
		return err
	}
	if err := durable.MakeFolder(folder); err != nil {
		return err
	}
	if onionName != "" {
		if err := durable.ReplaceFile(filepath.Join(folder, onionFile), []byte(onionName+"\n"), 0o644); err != nil {
			return err
		}
	}
	return durable.ReplaceFile(filepath.Join(folder, lastFile), text, 0o644)
}

// Last returns the last backup of any kind that a data folder has a record of, or nil.
func Last(folder string) *status.Backup {
	var last status.Backup
	text, err := os.ReadFile(filepath.Join(folder, lastFile))
	if err != nil || json.Unmarshal(text, &last) != nil {
		return nil
	}
	return &last
}

// UnsavedOnion returns an onion name unless a data folder has the record of a backup with its key.
func UnsavedOnion(folder, name string) string {
	saved, _ := os.ReadFile(filepath.Join(folder, onionFile)) // missing before the first such backup
	if strings.TrimSpace(string(saved)) == name {
		return ""
	}
	return name
}
