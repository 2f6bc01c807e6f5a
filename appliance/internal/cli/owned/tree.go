package owned

import (
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
)

// Tree is an open folder in which many files are created. No name leads out of it. It syncs nothing, and is safe for
// concurrent use.
type Tree struct {
	*os.Root
	foreign *folder // nil unless root is at work in another user's folder
}

// OpenTree opens an existing folder. The caller must close it.
func OpenTree(path string) (Tree, error) {
	f, err := foreignFolder(path)
	if err != nil {
		return Tree{}, err
	}
	if f != nil {
		return Tree{f.Root, f}, nil
	}
	root, err := os.OpenRoot(path)
	return Tree{Root: root}, err
}

// CreateNew creates a file for writing. It returns fs.ErrExist, wrapped, if the name is in use.
func (t Tree) CreateNew(name string, mode fs.FileMode) (*os.File, error) {
	if t.foreign != nil {
		return t.foreign.open(name, os.O_WRONLY|os.O_EXCL, mode)
	}
	return t.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
}

// MkdirNew is like CreateNew for a folder with mode 0700.
func (t Tree) MkdirNew(name string) error {
	create := func() error { return t.Mkdir(name, 0o700) }
	if t.foreign != nil {
		return t.foreign.adopt(name, create)
	}
	return create()
}

// MoveNew is like durable.MoveNew for a file or a folder. to must be in the folder that has from, or below it.
func MoveNew(from, to string) error {
	return change(from, func() error { return durable.MoveNew(from, to) }, func(f *folder, name string) error {
		target, err := filepath.Rel(filepath.Dir(from), to)
		if err != nil {
			return err
		}
		if err := f.renameNew(name, target); err != nil {
			return err
		}
		f.Remove(name) // a file is in place, whatever becomes of its old name
		return paths.SyncFolder(filepath.Dir(to))
	})
}
