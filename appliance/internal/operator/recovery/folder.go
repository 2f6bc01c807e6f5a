package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/storage/durable"
)

// replacedMark and a number are added to the name of a file that a restore replaces.
const replacedMark = ".replaced-"

// Folder is a folder into which a restore writes. No link leads out of it.
type Folder struct {
	root  *os.Root
	owner *Owner // the owner of new files; nil for this user
}

// Put writes a file below a folder, gives it to the folder's owner, and creates missing folders. A crash leaves either the
// old file or the new one. If a different file was there, Put returns the path under which it is kept.
func Put(folder, name string, text []byte, mode fs.FileMode) (kept string, err error) {
	if err := durable.MakeFolder(folder); err != nil {
		return "", err
	}
	f, err := openFolder(folder)
	if err != nil {
		return "", err
	}
	defer f.root.Close()
	if kept, err = f.put(name, text, mode); err != nil {
		return kept, fmt.Errorf("writing %s: %w", filepath.Join(folder, name), err)
	}
	return kept, nil
}

// openFolder opens a folder. If root opens another user's folder, new files are given to that user.
func openFolder(path string) (Folder, error) {
	root, err := os.OpenRoot(path)
	if err != nil {
		return Folder{}, err
	}
	top, err := root.Stat(".")
	if err != nil {
		return Folder{}, errors.Join(err, root.Close())
	}
	owner := ownerOf(top)
	if os.Geteuid() == 0 && owner.User != 0 {
		return Folder{root, &owner}, nil
	}
	return Folder{root: root}, nil
}

func (f Folder) put(name string, text []byte, mode fs.FileMode) (kept string, err error) {
	if err := f.makeFolder(filepath.Dir(name)); err != nil {
		return "", err
	}
	if kept, err = f.keep(name, text); err != nil {
		return "", err
	}
	return kept, f.replace(name, text, mode)
}

// keep saves an existing file under another name, unless it has the given text. It copies a regular file, so that the name
// never disappears, and renames anything else, such as a link.
func (f Folder) keep(name string, text []byte) (path string, err error) {
	old, err := f.root.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	kept := freeName(f.root, name)
	path = filepath.Join(f.root.Name(), kept)
	oldText, err := readOpened(f.root.OpenFile(name, openFlags, 0))
	switch {
	case err != nil || !old.Mode().IsRegular():
		return path, f.root.Rename(name, kept)
	case bytes.Equal(oldText, text):
		return "", nil
	}
	return path, f.replace(kept, oldText, 0o600)
}

// freeName returns the first name for a replaced file that is not in use.
func freeName(root *os.Root, name string) string {
	for n := 1; ; n++ {
		free := fmt.Sprint(name, replacedMark, n)
		if _, err := root.Lstat(free); err != nil {
			return free
		}
	}
}

// replace writes a file atomically. O_EXCL keeps it from writing through a link that the relay has put in place.
func (f Folder) replace(name string, text []byte, mode fs.FileMode) error {
	incomplete := filepath.Join(filepath.Dir(name), "."+filepath.Base(name)+".incomplete")
	if err := f.root.RemoveAll(incomplete); err != nil {
		return err
	}
	file, err := f.root.OpenFile(incomplete, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer f.root.Remove(incomplete) // this fails once the file is renamed
	err = f.fill(file, text, mode)
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	if err := f.root.Rename(incomplete, name); err != nil {
		return err
	}
	return f.sync(filepath.Dir(name))
}

// fill writes a new file and syncs it. The file gets its final mode only once it has its final owner.
func (f Folder) fill(file *os.File, text []byte, mode fs.FileMode) error {
	if _, err := file.Write(text); err != nil {
		return err
	}
	if f.owner != nil {
		if err := file.Chown(f.owner.User, f.owner.Group); err != nil {
			return err
		}
	}
	if err := durable.SetMode(file, mode); err != nil {
		return err
	}
	return file.Sync()
}

func (f Folder) makeFolder(name string) error {
	if _, err := f.root.Stat(name); !errors.Is(err, fs.ErrNotExist) || name == "." {
		return err
	}
	if err := f.makeFolder(filepath.Dir(name)); err != nil {
		return err
	}
	if err := f.root.Mkdir(name, 0o700); err != nil {
		return err
	}
	if f.owner != nil {
		if err := f.root.Lchown(name, f.owner.User, f.owner.Group); err != nil {
			return err
		}
	}
	return f.sync(filepath.Dir(name))
}

func (f Folder) sync(name string) error {
	folder, err := f.root.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(durable.SyncFolder(folder), folder.Close())
}

// sameContent reports whether a file has the given text.
func sameContent(path string, text []byte) bool {
	present, err := readAnywhere(path)
	return err == nil && bytes.Equal(present, text)
}

// openFlags open a file for reading. O_NONBLOCK keeps a named pipe in its place from blocking the command.
const openFlags = os.O_RDONLY | syscall.O_NONBLOCK

// readIn reads a file of a folder, and follows no link out of that folder.
func readIn(folder, name string) ([]byte, error) {
	root, err := os.OpenRoot(folder)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	return readOpened(root.OpenFile(name, openFlags, 0))
}

// readAnywhere reads a file in a folder that the relay cannot change.
func readAnywhere(path string) ([]byte, error) { return readOpened(os.OpenFile(path, openFlags, 0)) }

// readOpened reads and closes a small, regular file.
func readOpened(f *os.File, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer f.Close()
	file, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if !file.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", f.Name())
	}
	text, err := io.ReadAll(io.LimitReader(f, wholebackup.MaxBytes/2+1))
	if len(text) > wholebackup.MaxBytes/2 {
		return nil, fmt.Errorf("%s is larger than %d MiB", f.Name(), wholebackup.MaxBytes>>21)
	}
	return text, err
}

// readTree is like readIn for a file or all files below a folder. It skips hidden ones, which are still being written.
// With an error it returns the files that it could read.
func readTree(folder, top string) (wholebackup.Files, error) {
	root, err := os.OpenRoot(folder)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	files, left := wholebackup.Files{}, wholebackup.MaxBytes/2
	var errs []error
	err = fs.WalkDir(root.FS(), top, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.HasPrefix(e.Name(), ".") || strings.Contains(e.Name(), replacedMark) {
			return err
		}
		text, err := readOpened(root.OpenFile(name, openFlags, 0))
		left -= len(text)
		if left < 0 || !wholebackup.ValidName(name) {
			return fmt.Errorf("%q in %s does not fit into a backup", name, folder)
		}
		errs = append(errs, err)
		if err == nil {
			files[name] = text
		}
		return nil
	})
	return files, errors.Join(append(errs, err)...)
}

// Owner is a user id and a group id.
type Owner struct{ User, Group int }

func ownerOf(file fs.FileInfo) Owner {
	st := file.Sys().(*syscall.Stat_t)
	return Owner{int(st.Uid), int(st.Gid)}
}

// GiveFiles gives each file in the relay's own folders to the owner of its folder, and returns the paths that changed. It
// does nothing unless this process runs as root.
func (r Relay) GiveFiles() (changed []string, err error) {
	paths := []string{filepath.Join(r.Config.DataFolder, config.DatabaseName)}
	for _, f := range dataFiles() {
		paths = append(paths, filepath.Join(r.Config.DataFolder, f.Name))
	}
	for _, f := range namedFiles() {
		paths = append(paths, r.path(f))
	}
	for _, path := range paths {
		folder, name, ok := r.ownFolder(path)
		if !ok {
			continue
		}
		given, errGive := giveIn(folder, name)
		if given {
			changed = append(changed, path)
		}
		if !errors.Is(errGive, fs.ErrNotExist) {
			err = errors.Join(err, errGive)
		}
	}
	return changed, err
}

func giveIn(folder, name string) (changed bool, err error) {
	f, err := openFolder(folder)
	if err != nil {
		return false, err
	}
	defer f.root.Close()
	if f.owner == nil {
		return false, nil
	}
	for parent := filepath.Dir(name); parent != "."; parent = filepath.Dir(parent) {
		if _, err := giveOne(f.root, parent, *f.owner); err != nil {
			return false, err
		}
	}
	return give(f.root, name, *f.owner)
}

// give changes the owner of a file, or of a folder and its content. The folder changes last, so that the next run repeats
// the work after a crash.
func give(root *os.Root, top string, to Owner) (changed bool, err error) {
	if file, err := root.Lstat(top); err != nil || file.Mode()&fs.ModeSymlink != 0 {
		return false, err
	}
	var names []string
	err = fs.WalkDir(root.FS(), top, func(name string, e fs.DirEntry, err error) error {
		if err == nil && (e.IsDir() || e.Type().IsRegular()) {
			names = append(names, name)
		}
		return err
	})
	for _, name := range slices.Backward(names) {
		given, errGive := giveOne(root, name, to)
		changed, err = changed || given, errors.Join(err, errGive)
	}
	return changed, err
}

// giveOne changes the owner of one file. It skips a file with several hard links, because the relay could have linked a
// system file into its folder.
func giveOne(root *os.Root, name string, to Owner) (changed bool, err error) {
	f, err := root.OpenFile(name, openFlags, 0)
	if err != nil {
		return false, err
	}
	defer f.Close()
	file, err := f.Stat()
	if err != nil || ownerOf(file).User == to.User || !file.IsDir() && file.Sys().(*syscall.Stat_t).Nlink > 1 {
		return false, err
	}
	return true, f.Chown(to.User, to.Group)
}
