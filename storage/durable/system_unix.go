//go:build unix

package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

var fullErrors = []error{unix.ENOSPC, unix.EDQUOT}

func openFile(path string, flag int, mode fs.FileMode) (*os.File, error) {
	return os.OpenFile(path, flag, mode)
}

func makeFolders(path string) error { return os.MkdirAll(path, 0o700) }

func rename(from, to string) error { return os.Rename(from, to) }

func remove(path string) error { return os.Remove(path) }

func perm(file fs.FileInfo) fs.FileMode { return file.Mode().Perm() }

func hasContainerGroup(file fs.FileInfo) bool {
	_, gid := ownerOf(file)
	return hasGroup(gid)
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

// CopyOwner gives the file at path the user and the group of another file. Only root can give a file to another user.
func CopyOwner(path string, like fs.FileInfo) error {
	uid, gid := ownerOf(like)
	return os.Chown(path, uid, gid)
}

// GiveAway is like CopyOwner for an open file that this process has made. It does nothing if the other file belongs to
// the same user, so it also works on disks that have no owners.
func GiveAway(f *os.File, like fs.FileInfo) error {
	own, err := f.Stat()
	if err != nil {
		return err
	}
	uid, gid := ownerOf(like)
	if present, _ := ownerOf(own); present == uid {
		return nil
	}
	return f.Chown(uid, gid)
}

func ownerOf(info fs.FileInfo) (uid, gid int) {
	st := info.Sys().(*syscall.Stat_t)
	return int(st.Uid), int(st.Gid)
}
