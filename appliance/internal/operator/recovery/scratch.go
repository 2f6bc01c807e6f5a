package recovery

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/filelock"
)

const scratchPrefix = ".holdmail-scratch-"

// Scratch is a database in a temporary folder. It is written, then checked, and then read.
type Scratch struct {
	parent *os.Root
	name   string
	folder *os.File // the folder is locked while it is in use
	file   *os.File
	floor  int64
}

// NewScratch creates an empty database on the disk of a folder, which may be missing. Writes leave floor bytes of that
// disk free. It removes the scratch folders that killed commands have left. The caller closes it.
func NewScratch(near string, floor int64) (_ *Scratch, err error) {
	existing, _ := paths.SplitExisting(near)
	s := &Scratch{name: scratchPrefix + rand.Text(), floor: floor}
	if s.parent, err = os.OpenRoot(existing); err != nil {
		return nil, err
	}
	s.removeAbandoned()
	if err = s.parent.Mkdir(s.name, 0o700); err == nil {
		err = s.createFile()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("making a temporary folder in %s: %w", existing, judgeDisk(existing, err)), s.Close())
	}
	return s, nil
}

func (s *Scratch) createFile() (err error) {
	if s.folder, err = s.lock(s.name); err != nil {
		return err
	}
	if s.file, err = os.OpenFile(s.Path(), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
		return err
	}
	// The relay may have swapped the folder for its own. The new file belongs to this user, so the owners must match.
	folder, errFolder := s.folder.Stat()
	file, errFile := s.file.Stat()
	if err := errors.Join(errFolder, errFile); err != nil {
		return err
	}
	if ownerOf(folder).User != ownerOf(file).User {
		return errors.New("another user has replaced it")
	}
	return nil
}

func (s *Scratch) lock(name string) (*os.File, error) {
	folder, err := s.parent.OpenFile(name, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	// Other errors are ignored, because some network file systems cannot lock a folder.
	if err := filelock.Try(folder, filelock.Exclusive); errors.Is(err, filelock.ErrBusy) {
		return nil, errors.Join(err, folder.Close())
	}
	return folder, nil
}

// removeAbandoned removes the scratch folders that no process has locked.
func (s *Scratch) removeAbandoned() {
	entries, _ := fs.ReadDir(s.parent.FS(), ".") // create reports what is wrong with the folder
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), scratchPrefix) {
			continue
		}
		if folder, err := s.lock(e.Name()); err == nil {
			_ = errors.Join(s.parent.RemoveAll(e.Name()), folder.Close()) // it only takes space
		}
	}
}

// inFolder returns a path through the folder's descriptor, which stays valid even if the relay renames or replaces the
// folder.
func (s *Scratch) inFolder() string { return fmt.Sprint("/proc/self/fd/", s.folder.Fd()) }

// Path returns a path of the database for this process.
func (s *Scratch) Path() string { return s.inFolder() + "/" + config.DatabaseName }

// Write implements io.Writer.
func (s *Scratch) Write(p []byte) (int, error) {
	if free, limited, _ := boltfile.FreeAt(s.inFolder()); limited && free-s.floor < int64(len(p)) {
		return 0, judgeDisk(s.Path(), &fs.PathError{Op: "copying the mail to", Path: s.parent.Name(), Err: syscall.ENOSPC})
	}
	n, err := s.file.Write(p)
	return n, judgeDisk(s.Path(), err)
}

// judgeDisk returns the verdict on a disk that has refused a write, or err.
func judgeDisk(path string, err error) error {
	return boltfile.Judge(context.Background(), path, boltfile.Store, err)
}

// Check reads everything in the database, as a relay with the settings c would. Damage is an error.
func (s *Scratch) Check(ctx context.Context, c config.Config) (control.Findings, error) {
	c.Engine = "bolt"
	c.DataFolder = s.inFolder()
	c.DiskFloor = 0
	found, err := engine.Check(ctx, c)
	if err == nil && len(found.Damaged) > 0 {
		err = fmt.Errorf("%w, such as %s", storage.ErrPartlyDamaged, found.Damaged[0])
	}
	return found, err
}

// CheckDatabase is like Scratch.Check for a copy of the database of a relay that is stopped.
func CheckDatabase(ctx context.Context, c config.Config) (err error) {
	path := filepath.Join(c.DataFolder, config.DatabaseName)
	defer func() { err = boltfile.Judge(ctx, path, boltfile.Store, err) }()
	database, err := os.OpenFile(path, openFlags|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer database.Close()
	s, err := NewScratch(c.DataFolder, 0)
	if err != nil {
		return err
	}
	if _, err = io.Copy(s, database); err == nil {
		_, err = s.Check(ctx, c)
	}
	return errors.Join(err, s.Close())
}

// Open opens the database for reading.
func (s *Scratch) Open() (*os.File, error) {
	return os.OpenFile(s.Path(), openFlags|syscall.O_NOFOLLOW, 0)
}

// Close removes the database.
func (s *Scratch) Close() error {
	for _, f := range []*os.File{s.file, s.folder} {
		if f != nil {
			f.Close() // nothing in them is kept
		}
	}
	return errors.Join(s.parent.RemoveAll(s.name), s.parent.Close())
}
