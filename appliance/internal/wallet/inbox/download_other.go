//go:build !linux

package inbox

import (
	"crypto/rand"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/storage/durable"
)

// createDownload is like durable.CreateDocument. Before the file gets its name, it gets the mark that a browser sets, with
// which the system and other programs warn before they run it.
func createDownload(path string, content []byte) error {
	unmarked := filepath.Join(filepath.Dir(path), unfinishedMark+rand.Text()[:10])
	if err := owned.CreateDocument(unmarked, content); err != nil {
		return err
	}
	defer durable.Remove(unmarked) // does nothing once the file is renamed
	_ = markDownload(unmarked)     // FAT and some shares keep no mark, and the attachment is still wanted there
	return durable.MoveNew(unmarked, path)
}
