package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/internal/disk"
)

// Replacement is a copy of a backup that can take the place of a closed store.
type Replacement struct {
	path     string   // the store's path
	prepared string   // path of the copy that takes its place
	present  *os.File // locked; nil if there is no store
}

// PrepareReplacement copies a backup beside the store at path, and changes neither. Until Close, Open returns ErrInUse for
// the store. PrepareReplacement returns ErrInUse if another process has the store or the backup open.
func PrepareReplacement(ctx context.Context, backup, path string) (*Replacement, error) {
	r := &Replacement{path: path}
	if err := r.prepare(ctx, backup); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

func (r *Replacement) prepare(ctx context.Context, backup string) (err error) {
	r.present, err = openClosed(r.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Judge(ctx, r.path, boltfile.Store, err)
	}
	if err := checkDisk(r.path); err != nil {
		return err
	}
	if err := r.copy(backup); err != nil {
		return fmt.Errorf("copying the backup: %w", Judge(ctx, backup, boltfile.Copy, err))
	}
	return nil
}

// Path returns the temporary path of the copy, which the caller may open and change before Replace.
func (r *Replacement) Path() string { return r.prepared }

// Replaces reports whether there is a store that the copy would replace.
func (r *Replacement) Replaces() bool { return r.present != nil }

// copy copies the backup into the folder of the store, for the owner of that folder.
func (r *Replacement) copy(backup string) error {
	if err := guard.CheckSize(backup); err != nil { // the copy would take minutes, and be of no use
		return err
	}
	from, err := OpenToCopy(backup)
	if err != nil {
		return err
	}
	defer from.Close()
	r.prepared, err = copyBeside(r.path, from)
	return err
}

// copyBeside copies a file to a temporary name beside path. The caller renames or removes the copy, also after an error.
func copyBeside(path string, from *os.File) (name string, err error) {
	folder := filepath.Dir(path)
	to, err := createBeside(path)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	if _, err := io.Copy(disk.Unshared(to), from); err != nil {
		return to.Name(), err
	}
	if err := giveToOwner(to, folder); err != nil {
		return to.Name(), err
	}
	return to.Name(), to.Sync()
}

// giveToOwner makes the owner of a folder the owner of a file in it. Only root can do that for others.
func giveToOwner(f *os.File, folder string) error {
	st, err := os.Stat(folder)
	if err != nil {
		return err
	}
	return durable.GiveAway(f, st)
}

// Replace puts the backup in the place of the store. The store is not lost: Replace returns its new
// path, or "" if there was none. A crash leaves one or the other at the store's path.
func (r *Replacement) Replace() (kept string, err error) {
	if r.present == nil {
		return "", r.putNew()
	}
	if kept, err = r.keepPresent(); err != nil {
		return "", err
	}
	if err := os.Rename(r.prepared, r.path); errors.Is(err, syscall.EBUSY) {
		return kept, fmt.Errorf("%s is a mount, which cannot be replaced: mount its folder instead", r.path)
	} else if err != nil {
		return kept, err
	}
	return kept, durable.SyncNames(filepath.Dir(r.path))
}

// putNew puts the backup where there was no store. It never replaces one that a relay has created
// meanwhile.
func (r *Replacement) putNew() error {
	err := durable.MoveNew(r.prepared, r.path)
	if errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) { // the relay removes temporary files
		return fmt.Errorf("%s: %w", r.path, ErrInUse)
	}
	return err
}

// keepPresent gives the present store a second name that is not in use. On a disk without hard links, a copy gets it.
func (r *Replacement) keepPresent() (name string, err error) {
	if name, err = r.nameReplaced(os.Link, r.path); err == nil {
		return name, nil
	}
	copied, err := copyBeside(r.path, r.present)
	defer os.Remove(copied) // fails once the file is renamed
	if err != nil {
		return "", fmt.Errorf("keeping the current store: %w", err)
	}
	return r.nameReplaced(durable.MoveNew, copied)
}

// nameReplaced gives a file the first name for a replaced store that is not in use.
func (r *Replacement) nameReplaced(give func(from, to string) error, file string) (name string, err error) {
	for n := 1; ; n++ {
		name = fmt.Sprintf("%s.replaced-%d", r.path, n)
		if err = give(file, name); !errors.Is(err, fs.ErrExist) {
			return name, err
		}
	}
}

// Close removes what PrepareReplacement has made, and allows the store to be opened again. Later calls do
// nothing.
func (r *Replacement) Close() (err error) {
	if r.prepared != "" {
		if err = os.Remove(r.prepared); errors.Is(err, fs.ErrNotExist) { // Replace has renamed it
			err = nil
		}
	}
	if r.present != nil {
		err = errors.Join(err, r.present.Close())
	}
	r.prepared = ""
	r.present = nil
	return err
}
