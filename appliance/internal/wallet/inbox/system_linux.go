package inbox

import (
	"io/fs"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
)

const closeSetsTime = false

// lastUsed returns when this computer last changed a file. Its usual time is that of the message.
func lastUsed(file fs.FileInfo) time.Time { return time.Unix(file.Sys().(*syscall.Stat_t).Ctim.Unix()) }

func allowedStem(stem, _ string) string { return stem }

// markDownload sets no mark, because Linux has none.
func markDownload(string) error { return nil }

func createDownload(path string, content []byte) error { return owned.CreateDocument(path, content) }
