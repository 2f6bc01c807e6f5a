//go:build unix

package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// This file decides which errors mean that a disk lacks a feature, and what can be done without it. Any other error,
// such as EIO or ENOSPC, is a failure on every disk.

// lacksCall reports whether the file system does not implement a call.
func lacksCall(err error) bool { return isAny(err, errors.ErrUnsupported, unix.EINVAL) }

// refuses reports whether the file system does not allow a call on a file that this process has just created.
func refuses(err error) bool {
	return lacksCall(err) || isAny(err, fs.ErrPermission, unix.ESPIPE, unix.EBUSY, unix.ETXTBSY, unix.EBADF, unix.ENODEV)
}

// SyncFolder makes the entries of an open folder as durable as its disk can. Unlike SyncNames, it accepts a disk that
// cannot sync a folder, as some network shares cannot, and on Linux syncs the whole file system instead.
func SyncFolder(folder *os.File) error {
	err := folder.Sync()
	if !lacksCall(err) {
		return err
	}
	if err := syncFileSystem(folder); err != nil && !lacksCall(err) {
		return &fs.PathError{Op: "sync", Path: folder.Name(), Err: err}
	}
	return nil
}

// syncFolderAt is like SyncFolder for a path.
func syncFolderAt(path string) error {
	folder, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(SyncFolder(folder), folder.Close())
}

// SetMode gives a new file its mode, whatever the umask. If the disk refuses chmod, the file keeps the mode that it has, as
// on a disk that ignores chmod. The caller must warn if other users can read a secret afterwards.
func SetMode(f *os.File, mode fs.FileMode) error {
	if err := f.Chmod(mode); !refuses(err) {
		return err
	}
	return nil
}

// setModeOrGive is like SetMode. If the file is meant for all users and stays private, it gives the file to the owner of its
// folder, so that a relay can read what root has recorded for it.
func setModeOrGive(f *os.File, mode fs.FileMode) error {
	if err := SetMode(f, mode); err != nil || mode&0o004 == 0 {
		return err
	}
	file, err := f.Stat()
	if err != nil || file.Mode()&0o004 != 0 {
		return err
	}
	folder, err := os.Stat(filepath.Dir(f.Name()))
	if err != nil {
		return err
	}
	if err := GiveAway(f, folder); !refuses(err) {
		return err
	}
	return nil
}

// setModeAtLeast is like SetMode, but fails if the disk refuses chmod and the file grants less than the wanted mode.
func setModeAtLeast(f *os.File, mode fs.FileMode) error {
	refusal := f.Chmod(mode)
	if !refuses(refusal) {
		return refusal
	}
	file, err := f.Stat()
	if err != nil {
		return err
	}
	if has := file.Mode().Perm(); has&mode != mode {
		return fmt.Errorf("the disk cannot change file permissions from %04o to %04o: %w", has, mode, refusal)
	}
	return nil
}

// errExposed means that a disk gives other users access to a file, whatever mode is asked for.
var errExposed = errors.New("the disk lacks file permissions, so other users could read the file: choose another disk" + orMountPrivately)

// setModeStrictly is like setModeOrGive, but returns errExposed if a private file is not private.
func setModeStrictly(f *os.File, mode fs.FileMode) error {
	if err := setModeOrGive(f, mode); err != nil {
		return err
	}
	file, err := f.Stat()
	if err == nil && isPrivate(mode) && !isPrivate(file.Mode()) {
		return errExposed
	}
	return err
}

func isPrivate(mode fs.FileMode) bool { return mode&0o077 == 0 }
