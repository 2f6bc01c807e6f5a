package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// MakeFolder creates a folder and its missing parents, with mode 0700. It returns nil
// if the folder exists.
func MakeFolder(path string) error {
	if stat, err := os.Stat(path); err == nil && !stat.IsDir() {
		return &fs.PathError{Op: "mkdir", Path: path, Err: syscall.EEXIST}
	}
	changed := parentsOfMissing(path)
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	for _, folder := range changed {
		if err := syncFolderAt(folder); err != nil {
			return err
		}
	}
	return nil
}

// parentsOfMissing returns the folders that get a new entry when path is created, the
// innermost first.
func parentsOfMissing(path string) (parents []string) {
	for {
		parent := filepath.Dir(path)
		if _, err := os.Lstat(path); err == nil || parent == path {
			return parents
		}
		parents = append(parents, parent)
		path = parent
	}
}

// SyncNames syncs the entries of a folder: the files that were created, renamed or
// removed in it. It fails on a disk that cannot do that, as a live database must.
func SyncNames(folder string) error {
	d, err := os.Open(folder)
	if err != nil {
		return err
	}
	err = d.Sync()
	if lacksCall(err) {
		err = fmt.Errorf("the disk cannot sync a folder, so a power cut could lose a file: %w", err)
	}
	return errors.Join(err, d.Close())
}
