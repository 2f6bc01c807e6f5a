package engine

import (
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/storage/durable"
)

// makeDataFolder creates the data folder if necessary, for its owner alone.
func makeDataFolder(c config.Config) error {
	// A new folder must be on the disk before any deposit in it is.
	if err := durable.MakeFolder(c.DataFolder); err != nil {
		return fmt.Errorf("creating the data folder: %w", err)
	}
	return nil
}

// RemoveUnfinished removes what a crash has left of the relay's small files while they were replaced.
func RemoveUnfinished(c config.Config, log *slog.Logger) {
	if !HasDataFolder(c) {
		return
	}
	var names []string
	for _, f := range relayfile.All() {
		if f.ByRelay { // a command may be writing one of the others at this moment
			names = append(names, f.Name)
		}
	}
	if err := durable.RemoveUnfinished(c.DataFolder, names...); err != nil {
		log.Warn("files left by a crash cannot be removed", "folder", c.DataFolder, "cause", err)
	}
}

// WarnIfReadable logs a warning if all users can read the database, or the secrets of a relay that has none. On a disk
// without file permissions, that holds for every file in the data folder.
func WarnIfReadable(c config.Config, log *slog.Logger) {
	folder, err := os.Stat(c.DataFolder)
	if err != nil || folder.Mode()&0o001 == 0 {
		return
	}
	if file, err := privateFile(c); err == nil && file.Mode()&0o004 != 0 {
		log.Warn("the data folder is readable by other users: run chmod 700 on it, or use a disk with file permissions", "folder", c.DataFolder)
	}
}

// privateFile describes a file in the data folder that was created for its owner alone: the database, or a temporary file.
func privateFile(c config.Config) (fs.FileInfo, error) {
	if c.Engine == "bolt" {
		return os.Stat(DataFile(c))
	}
	if !HasDataFolder(c) && len(c.HTTPS.Domains) == 0 {
		return nil, fs.ErrNotExist
	}
	f, err := os.CreateTemp(c.DataFolder, ".notify.json.new-") // after a crash, RemoveUnfinished finds it by this name
	if err != nil {
		return nil, err
	}
	defer os.Remove(f.Name())
	defer f.Close() // it is empty
	return f.Stat()
}
