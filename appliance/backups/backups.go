// Package backups keeps backups in files. A backup is complete or has no name yet, it never replaces
// another file, and only its owner can read it.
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
	"regexp"
	"slices"
	"strconv"
	"syscall"

	"github.com/holdmail/holdmail/appliance/durable"
)

// File is a backup that is being written.
type File struct {
	*os.File
	path     string   // of the complete backup
	folder   *os.File // locked, so that one backup at a time is written there
	numbered bool
}

// Create begins a backup at path, which must not exist. If path is a folder, the backup is a file in it
// with the next number. The caller writes the backup, and calls Finish and Close.
func Create(path string) (*File, error) {
	b := &File{path: path}
	folder := filepath.Dir(path)
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		folder, b.numbered = path, true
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
	if errors.Is(syscall.Flock(int(b.folder.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK) {
		return fmt.Errorf("another backup is being written to %s", folder)
	}
	if b.numbered {
		numbers, err := numbersIn(folder)
		if err != nil {
			return err
		}
		b.path = fileName(folder, append(numbers, 0)[0]+1)
	}
	if err := b.checkNew(); err != nil {
		return err
	}
	// A killed backup may have left the file. It may also be another user's, or a link, so it is not
	// written to.
	if err := os.Remove(b.path + incomplete); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	b.File, err = os.OpenFile(b.path+incomplete, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	return err
}

// incomplete is added to the name of a backup until it is complete.
const incomplete = ".incomplete"

func (b *File) checkNew() error {
	if _, err := os.Lstat(b.path); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(err, fmt.Errorf("%s: %w, and a backup replaces nothing", b.path, fs.ErrExist))
	}
	return nil
}

// Finish gives the backup its name and returns its path. Once it returns nil, the backup is on the disk.
func (b *File) Finish() (path string, err error) {
	if err := errors.Join(b.File.Sync(), b.checkNew()); err != nil {
		return "", err
	}
	if err := durable.MoveNew(b.File.Name(), b.path); err != nil {
		return "", err
	}
	return b.path, nil
}

// Keep removes the oldest numbered backups in the folder, so that the newest n are left.
func (b *File) Keep(n int) error {
	folder := filepath.Dir(b.path)
	numbers, err := numbersIn(folder)
	if err != nil {
		return err
	}
	for _, old := range numbers[min(n, len(numbers)):] {
		if err := os.Remove(fileName(folder, old)); err != nil {
			return err
		}
	}
	return nil
}

// Close removes the backup if it is not finished.
func (b *File) Close() (err error) {
	if b.File != nil {
		err = b.File.Close()
		if errRemove := os.Remove(b.File.Name()); !errors.Is(errRemove, fs.ErrNotExist) { // after Finish
			err = errors.Join(err, errRemove)
		}
	}
	if b.folder != nil {
		err = errors.Join(err, b.folder.Close())
	}
	return err
}

func fileName(folder string, number int) string {
	return filepath.Join(folder, fmt.Sprintf("holdmail-%04d.db", number))
}

var numbered = regexp.MustCompile(`^holdmail-([0-9]{4,9})\.db$`)

// numbersIn returns the numbers of the backups in a folder, the newest first.
func numbersIn(folder string) (numbers []int, err error) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if m := numbered.FindStringSubmatch(e.Name()); m != nil {
			n, _ := strconv.Atoi(m[1]) // has at most nine digits
			numbers = append(numbers, n)
		}
	}
	slices.SortFunc(numbers, func(a, b int) int { return b - a })
	return numbers, nil
}
