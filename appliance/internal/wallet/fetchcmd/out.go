package fetchcmd

import (
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
)

// outFolder is the folder of --out.
type outFolder interface {
	pickup.Store
	History() (*pickup.History, error)
	Close() error
}

func (f Fetch) openOut() (outFolder, error) {
	file, _ := wallet.IdentityFile(f.Identity) // it has been opened
	if os.Geteuid() != 0 || isOwnMail(file) {
		return pickup.OpenFolder(f.Out, &savedPaths{})
	}
	if err := owned.MakeFolder(f.Out); err != nil {
		return nil, err
	}
	folder, err := pickup.OpenFolder(f.Out, &savedPaths{})
	return givenFolder{folder, f.Out}, err
}

// givenFolder is a folder in which root saves another user's mail. Its files belong to the owner of the folder.
type givenFolder struct {
	*pickup.Folder
	path string
}

// Save implements pickup.Store.
func (g givenFolder) Save(m client.Message) error {
	// Folder.Save refuses an id that is not the name of a file.
	return owned.Create(filepath.Join(g.path, filepath.Base(m.ID)), "", func(string) error { return g.Folder.Save(m) })
}

// History is like Folder.History, and creates the file, which would otherwise be root's.
func (g givenFolder) History() (history *pickup.History, err error) {
	file, err := owned.OpenFile(filepath.Join(g.path, ".fetched"), os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	file.Close()
	err = owned.Create(file.Name(), "", func(string) (err error) { // a long history is replaced
		history, err = g.Folder.History()
		return err
	})
	return history, err
}
