package datacmd

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
)

// maxNamedFile is the size limit of a file that a setting names, in bytes.
const maxNamedFile = 64 << 20

// bringLiveFiles copies the current content of the files that the moved settings name into the new folder. That folder may
// contain older versions, such as a list of owners from before an earlier move, which are kept under another name.
func (m move) bringLiveFiles() (notes []string, err error) {
	moved, now := m.movedSettings(), m.namedPaths()
	for _, name := range slices.Sorted(maps.Keys(moved)) {
		rest, _ := paths.Below(m.to, moved[name])
		text, err := m.readLive(now[name])
		if errors.Is(err, fs.ErrNotExist) && name == ownersSetting {
			notes = append(notes, "The list of owners was gone, and its copy may be outdated: check it with holdmail mailbox list")
		}
		if err != nil {
			continue // a socket, or a link to a file that stays where it is
		}
		kept, err := recovery.Put(m.to, rest, text, 0o600)
		if err != nil {
			return nil, err
		}
		if kept != "" {
			notes = append(notes, fmt.Sprintf("The file that %s names keeps its current content. The new folder had a different version, which is now %s", name, kept))
		}
	}
	return notes, nil
}

// readLive reads a file in the old folder or in systemd's state folder. It follows no link out of them, because the relay
// may have created the link.
func (m move) readLive(path string) ([]byte, error) {
	folder := m.from
	rest, ok := paths.Below(folder, path)
	if !ok {
		folder = installed.RealStateFolder()
		if rest, ok = paths.Below(folder, path); !ok {
			return nil, fs.ErrInvalid
		}
	}
	root, err := os.OpenRoot(folder)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	stat, err := root.Stat(filepath.Clean(rest))
	if err != nil {
		return nil, err
	}
	if !stat.Mode().IsRegular() || stat.Size() > maxNamedFile {
		return nil, fs.ErrInvalid
	}
	return root.ReadFile(rest)
}
