// Package recovery knows which files make up a relay: it gathers them for a whole backup, and plans where they go on
// another machine.
//
// It trusts neither the relay's folders, where the relay may have put links, nor a backup, which anybody with the public
// key can make. It starts and stops no service.
package recovery

import (
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
)

// Relay is the relay on this machine.
type Relay struct {
	System       bool   // it is the system service
	SettingsFile string // the file may be missing
	Settings     string // text of that file, with the settings that the relay gets in other ways
	Config       config.Config
	DropIns      []string // paths of the drop-ins of its service
	OnionFolders []string // the folders in which Tor may have the key of its onion name
	Unknown      []string // settings of the running relay that Settings lacks

	onionNamed bool // the owner has named the first of OnionFolders
}

// The entries of a backup, and their folders.
const (
	settingsEntry   = "holdmail.env"
	nightlyEntry    = "backup.json"
	credentialEntry = "files/relay-setup"
	dataEntries     = "data/"
	onionEntries    = "onion/"
	dropInEntries   = "drop-ins/"
)

const ownersVariable = "HOLDMAIL_MAILBOXES"

// setupVariable gets the setup codes that a relay had as a credential.
const setupVariable = "CONCH_RELAY_SETUP"

// dataFiles returns the files that the relay writes and a backup contains, apart from the database.
func dataFiles() []relayfile.File {
	return slices.DeleteFunc(relayfile.All(), func(f relayfile.File) bool { return f.Entry != dataEntries+f.Name })
}

// namedFiles returns the files that settings name.
func namedFiles() []relayfile.File {
	return slices.DeleteFunc(relayfile.All(), func(f relayfile.File) bool { return f.Setting == "" })
}

// path returns the file that a setting names, or "".
func (r Relay) path(f relayfile.File) string {
	return f.Path(r.Config, installed.FileVariables(r.Settings))
}

// ownFolder returns the folder that contains a file and in which the relay may write, and the file's name in it.
func (r Relay) ownFolder(path string) (folder, name string, ok bool) {
	resolved, _ := filepath.EvalSymlinks(r.Config.DataFolder) // "" if it is missing
	for _, folder := range []string{r.Config.DataFolder, resolved, installed.StateFolder(), installed.RealStateFolder(), installed.RuntimeFolder()} {
		if name, ok := paths.CutFolder(folder, path); ok {
			return folder, name, true
		}
	}
	return "", "", false
}
