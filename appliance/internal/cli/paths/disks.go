package paths

import (
	"cmp"
	"os"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/storage/durable"
)

// SyncFolder is durable.SyncFolder for a path. Only the folder of a database needs the stricter durable.SyncNames.
func SyncFolder(path string) error {
	folder, err := os.Open(path)
	if err != nil {
		return err
	}
	return cmp.Or(durable.SyncFolder(folder), folder.Close())
}

var windowsDevice = lazy.Regexp(`(?i)^(con|conin\$|conout\$|prn|aux|nul|(com|lpt)[0-9¹²³]) *(\.|$)`)

// IsWindowsDevice reports whether Windows takes the name of a file for a device. Before Windows 11 it does so with any
// extension.
func IsWindowsDevice(name string) bool { return windowsDevice().MatchString(name) }
