package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// MoveNew gives a complete, synced file its name in the same file system. It returns fs.ErrExist, wrapped, and replaces
// nothing if to exists. It needs no hard links, which FAT and exFAT lack.
func MoveNew(from, to string) error {
	if err := renameNew(from, to); err != nil {
		return err
	}
	return syncFolderAt(filepath.Dir(to))
}

// renameNew renames a file unless the new name exists.
func renameNew(from, to string) error {
	err := unix.Renameat2(unix.AT_FDCWD, from, unix.AT_FDCWD, to, unix.RENAME_NOREPLACE)
	if lacksCall(err) { // the file system lacks RENAME_NOREPLACE
		return renameByLink(from, to)
	}
	if err != nil {
		return &fs.PathError{Op: "open", Path: to, Err: err}
	}
	return nil
}

// renameByLink is renameNew with a hard link. If there are none, it looks for the new name first, and would replace a
// file that gets this name in between.
func renameByLink(from, to string) error {
	if os.Link(from, to) == nil {
		os.Remove(from) // the file is in place, whatever becomes of its old name
		return nil
	}
	if _, err := os.Lstat(to); !errors.Is(err, fs.ErrNotExist) {
		return &fs.PathError{Op: "open", Path: to, Err: unix.EEXIST}
	}
	return os.Rename(from, to)
}
