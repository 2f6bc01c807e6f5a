package owned

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
)

var errLink = errors.New("root follows a user's link only to a folder in which that user can write: name the folder itself, or run the command as that user")

// warned is set once the user knows of a file that has stayed root's.
var warned atomic.Bool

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
	if firstOfUser(path) == nil {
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
	owner, err := root.Stat(".")
	if err == nil {
		owner, err = ownerAt(path, owner)
	}
	if err != nil {
		root.Close()
		return nil, err
	}
	return &folder{root, owner}, nil
}

// upFrom returns a path and the folders above it.
func upFrom(path string) (all []string) {
	path, _ = filepath.Abs(path) // "" if the working directory is gone
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		all = append(all, path)
	}
	return all
}

// firstOfUser returns the first folder or link on a path that is not root's, or nil.
func firstOfUser(path string) fs.FileInfo {
	for _, part := range slices.Backward(upFrom(path)) {
		if stat, err := os.Lstat(part); err == nil && userOf(stat) != 0 {
			return stat
		}
	}
	return nil
}

// ownerAt returns the owner of new files in the folder that a path has reached. That folder must be one in which the
// first user on the path can write, or be inside such a folder.
func ownerAt(path string, reached fs.FileInfo) (fs.FileInfo, error) {
	first := firstOfUser(path)
	if first == nil {
		return reached, nil
	}
	if userOf(reached) == 0 && canWrite(first, path, reached) {
		return first, nil
	}
	rest := "."
	for _, top := range upFrom(path) {
		if root, err := os.OpenRoot(top); err == nil {
			outer, err := root.Stat(".")
			inner, innerErr := root.Stat(rest)
			root.Close()
			if cmp.Or(err, innerErr) == nil && os.SameFile(inner, reached) && canWrite(first, top, outer) {
				return reached, nil
			}
		}
		rest = filepath.Join(filepath.Base(top), rest)
	}
	return nil, &fs.PathError{Op: "open", Path: path, Err: errLink}
}

// canWrite reports whether owner has the folder at path, or can reach it and remove any of its files, as on a shared disk.
func canWrite(owner fs.FileInfo, path string, folder fs.FileInfo) bool {
	if userOf(folder) == userOf(owner) {
		return true
	}
	path, err := filepath.EvalSymlinks(path)
	return err == nil && folder.Mode()&fs.ModeSticky == 0 && grants(folder, owner, 0o7) && !slices.ContainsFunc(upFrom(path), func(above string) bool {
		stat, err := os.Lstat(above)
		return err != nil || !grants(stat, owner, 0o1)
	})
}

// grants reports whether owner has a file, or has these rights to it as a member of its group or as anybody.
func grants(file, owner fs.FileInfo, rights fs.FileMode) bool {
	if userOf(file) == userOf(owner) || file.Mode()&rights == rights {
		return true
	}
	account, err := user.LookupId(fmt.Sprint(userOf(owner)))
	if err != nil {
		return false
	}
	groups, _ := account.GroupIds() // after an error, no group counts
	return file.Mode()>>3&rights == rights && slices.Contains(groups, fmt.Sprint(groupOf(file)))
}

// takeOwnerOf makes the owner of a file, if it exists, the owner of new files.
func (f *folder) takeOwnerOf(name string) {
	if stat, err := f.Lstat(name); err == nil {
		f.owner = stat
	}
}

// open opens or creates a file. A file that exists keeps its owner.
func (f *folder) open(name string, flag int, mode fs.FileMode) (*os.File, error) {
	for {
		var file *os.File
		err := createAs(f.owner, func() (err error) {
			file, err = f.OpenFile(name, flag|os.O_CREATE|os.O_EXCL, mode)
			return err
		})
		if err == nil {
			f.give(file)
			return file, nil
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

// give gives a new file to the owner. A refusal stops no mail, and gets a warning unless the owner can use the file anyway.
func (f *folder) give(file *os.File) {
	if userOf(f.owner) == 0 {
		return
	}
	refusal := durable.GiveAway(file, f.owner)
	if refusal == nil {
		return
	}
	if stat, err := file.Stat(); (err != nil || !grants(stat, f.owner, 0o6)) && !warned.Swap(true) {
		// Package cli depends on this one.
		fmt.Fprintf(os.Stderr, "holdmail: warning: user %d cannot use the files of this command until you run chown -R on the wallet: %s\n", userOf(f.owner), displayname.Line(refusal.Error()))
	}
}

// adopt calls create, and gives the file or folder with that name to the owner if create has made or replaced it.
func (f *folder) adopt(name string, create func() error) error {
	before, _ := f.Stat(name) // nil if it is missing
	if err := createAs(f.owner, create); err != nil {
		return err
	}
	file, err := f.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	after, err := file.Stat()
	if err == nil && !os.SameFile(before, after) {
		f.give(file)
	}
	return err
}

// put writes a file under a name that durable.RemoveUnfinished knows, and renames it once it is on the disk. check may be nil.
func (f *folder) put(name string, content []byte, check func(string) error, rename func(from, to string) error) error {
	candidate := "." + name + ".new-" + rand.Text()[:10]
	file, err := f.open(candidate, os.O_WRONLY|os.O_EXCL, 0o600)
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
