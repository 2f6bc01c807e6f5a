package owned

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
)

var errLink = errors.New("root follows a user's link only to a folder of that user: name the folder itself, or run the command as that user")

// folder is a folder that root has opened. No name in it leads out of it.
type folder struct {
	*os.Root
	owner fs.FileInfo // has the user and the group for new files
}

// foreignFolder opens a folder if this process is root and another user can change where the path leads. Otherwise it returns nil.
func foreignFolder(path string) (*folder, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	if top, _ := firstOfUser(path); top == "" {
		if stat, err := os.Stat(path); err != nil || userOf(stat) == 0 {
			return nil, nil
		}
	}
	return openFolder(path)
}

func openFolder(path string) (*folder, error) {
	root, err := os.OpenRoot(path)
	if err != nil {
		return nil, err
	}
	stat, err := root.Stat(".")
	if err == nil && !mayLeadTo(path, stat) {
		err = &fs.PathError{Op: "open", Path: path, Err: errLink}
	}
	if err != nil {
		root.Close()
		return nil, err
	}
	return &folder{root, stat}, nil
}

// firstOfUser splits a path after its first folder or link that is not root's. top is "" if there is none.
func firstOfUser(path string) (top, rest string) {
	path, _ = filepath.Abs(path) // "" if the working directory is gone
	for below := "."; path != filepath.Dir(path); path, below = filepath.Dir(path), filepath.Join(filepath.Base(path), below) {
		if stat, err := os.Lstat(path); err == nil && userOf(stat) != 0 {
			top, rest = path, below
		}
	}
	return top, rest
}

// mayLeadTo reports whether the folder that a path has led to belongs to the first user on that path, or is inside that user's folder.
func mayLeadTo(path string, reached fs.FileInfo) bool {
	top, rest := firstOfUser(path)
	stat, err := os.Lstat(top)
	if top == "" || err == nil && userOf(stat) == userOf(reached) {
		return true
	}
	if err != nil || !stat.IsDir() {
		return false
	}
	inside, err := os.OpenInRoot(top, rest)
	if err != nil {
		return false
	}
	defer inside.Close()
	stat, err = inside.Stat()
	return err == nil && os.SameFile(stat, reached)
}

// takeOwnerOf makes the owner of a file, if it exists, the owner of new files.
func (f *folder) takeOwnerOf(name string) {
	if stat, err := f.Lstat(name); err == nil {
		f.owner = stat
	}
}

// open opens or creates a file. A file that exists keeps its owner.
func (f *folder) open(name string, flag int) (*os.File, error) {
	for {
		file, err := f.OpenFile(name, flag|os.O_CREATE|os.O_EXCL, 0o600)
		if err == nil {
			return file, f.give(file, name)
		}
		if flag&os.O_EXCL != 0 || !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
		file, err = f.OpenFile(name, flag, 0)
		if _, notLink := f.Readlink(name); notLink == nil || !errors.Is(err, fs.ErrNotExist) {
			return file, err
		}
		// Another command has removed the file in between.
	}
}

// give gives a new file to the owner. If that fails, it closes and removes the file.
func (f *folder) give(file *os.File, name string) error {
	if userOf(f.owner) == 0 {
		return nil
	}
	err := giveAway(file, f.owner)
	if err != nil {
		file.Close()
		f.Remove(name)
	}
	return err
}

// adopt is like give for a new file or folder that is not open.
func (f *folder) adopt(name string) error {
	file, err := f.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	opened, _ := file.Stat()
	if named, _ := f.Lstat(name); !os.SameFile(opened, named) {
		return fmt.Errorf("%s was replaced meanwhile", file.Name())
	}
	return f.give(file, name)
}

// put writes a file under a name that durable.RemoveUnfinished knows, and renames it once it is on the disk. check may be nil.
func (f *folder) put(name string, content []byte, check func(string) error, rename func(from, to string) error) error {
	candidate := "." + name + ".new-" + rand.Text()[:10]
	file, err := f.open(candidate, os.O_WRONLY|os.O_EXCL)
	if err != nil {
		return err
	}
	defer f.Remove(candidate)
	_, err = file.Write(content)
	if err == nil && check != nil {
		err = check(file.Name())
	}
	if err := cmp.Or(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := rename(candidate, name); err != nil {
		return err
	}
	return paths.SyncFolder(f.Name())
}

// renameNew gives a file another name, unless that name exists. The old name may stay.
func (f *folder) renameNew(from, to string) error {
	if err := f.Link(from, to); err == nil || errors.Is(err, fs.ErrExist) {
		return err
	}
	if _, err := f.Lstat(to); err == nil { // the disk has no hard links
		return fs.ErrExist
	}
	return f.Rename(from, to)
}
