package engine

import (
	"log/slog"
	"os"

	"github.com/holdmail/holdmail/appliance/config"
)

// WarnIfReadable logs a warning if all users can read the database. On a disk without file permissions, that holds for
// the keys beside it too.
func WarnIfReadable(c config.Config, log *slog.Logger) {
	if c.Engine != "bolt" {
		return
	}
	folder, errFolder := os.Stat(c.DataFolder)
	file, errFile := os.Stat(DataFile(c))
	if errFolder == nil && errFile == nil && folder.Mode()&0o001 != 0 && file.Mode()&0o004 != 0 {
		log.Warn("the data folder is readable by other users: run chmod 700 on it, or use a disk with file permissions", "folder", c.DataFolder)
	}
}
