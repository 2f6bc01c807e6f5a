// Package backups keeps backups in files. A backup is complete or has no name yet, it never replaces
// another file, and only its owner can read it if its disk has file permissions.
//
// The backups in a folder have numbers, because the clock of a small board may be wrong: the newest one
// always has the highest. The package does not know what is in a backup.
package backups

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

// File is a backup that is being written.
type File struct {
	*os.File
	path     string   // of the complete backup
	folder   *os.File // locked, so that one backup at a time is written there
	numbered bool
	series   string
	written  bool // it is synced, and closed for writing
	finished bool // it has its name
}

// Create begins a backup at path, which must not exist. If path is a folder, the backup is a file in it
// with the next number. The caller writes the backup, and calls Finish and Close.
func Create(path string) (*File, error) { return CreateInSeries(path, Databases) }

// CreateInSeries is like Create. In a folder, the name of the backup ends in series: Databases, or a hyphen, eight
// hexadecimal digits, and .tar or .tar.age.
func CreateInSeries(path, series string) (*File, error) {
	b := &File{path: path, series: series}
	folder := filepath.Dir(path)
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		folder = path
		b.numbered = true
	}
	if err := b.open(folder); err != nil {
		return nil, errors.Join(err, b.Close())
	}
	return b, nil
}

func (b *File) open(folder string) (err error) {
	if b.folder, err = os.Open(folder); err != nil {
		return err
	}
	// Some network file systems cannot lock a folder.
	if errors.Is(filelock.Try(b.folder, filelock.Exclusive), filelock.ErrBusy) {
		return fmt.Errorf("another backup is being written to %s", folder)
	}
	if b.numbered {
		if b.path, err = nextPath(folder, b.series); err != nil {
			return err
		}
	}
	if err := b.checkNew(); err != nil {
		return err
	}
	// A killed backup may have left the file. It may also be another user's, or a link, so it is not
	// written to.
	if err := os.Remove(b.path + incomplete); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	b.File, err = os.OpenFile(b.path+incomplete, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	return err
}

// incomplete is added to the name of a backup until it is complete.
const incomplete = ".incomplete"

func (b *File) checkNew() error {
	if _, err := os.Lstat(b.path); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(err, fmt.Errorf("%s: %w, and a backup never overwrites a file: choose another name", b.path, fs.ErrExist))
	}
	return nil
}

// Finish gives the backup its name and returns its path. Once it returns nil, the backup is on the disk, and can only be
// read.
func (b *File) Finish() (path string, err error) {
	if err := errors.Join(b.endWriting(), b.checkNew()); err != nil {
		return "", err
	}
	if err := durable.MoveNew(b.File.Name(), b.path); err != nil {
		return "", err
	}
	b.finished = true
	if f, err := openToRead(b.path); err == nil { // a disk may be for writing only
		b.File = f
	}
	return b.path, nil
}

// endWriting syncs and closes the file. A network disk may send it only then, and may refuse to read or rename it before.
func (b *File) endWriting() error {
	if b.written {
		return nil
	}
	if err := errors.Join(b.File.Sync(), b.File.Close()); err != nil {
		return err
	}
	b.written = true
	return nil
}

// Keep removes the oldest numbered backups of this one's series, so that the newest n are left. It does not
// look at what they contain.
func (b *File) Keep(n int) error {
	all, err := List(filepath.Dir(b.path))
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(other Numbered) bool { return other.Series != b.series })
	for _, old := range all[min(n, len(all)):] {
		if err := os.Remove(old.Path); err != nil {
			return err
		}
	}
	return nil
}

// Close removes the backup if it is not finished.
func (b *File) Close() (err error) {
	switch {
	case b.finished:
		b.File.Close() // it is open for reading at most
	case b.File != nil:
		err = b.discard()
	}
	if b.folder != nil {
		err = errors.Join(err, b.folder.Close())
	}
	return err
}

// discard closes and removes an unfinished backup.
func (b *File) discard() error {
	// rclone stores an empty file only after the close, even if it was removed since.
	if file, err := b.File.Stat(); err == nil && file.Size() == 0 {
		_, _ = b.File.WriteString("\n")
	}
	b.File.Close() // nothing in it is kept
	if err := os.Remove(b.File.Name()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
