// Package durable creates and replaces small files, such as keys and lists, and folders, and puts
// larger files in place, so that they survive a crash. Once a function returns nil, its result is on the disk.
//
// It decides what works on a disk that lacks a feature, such as chmod or the sync of a folder. There a result is as
// durable as the disk can make it, and only SyncNames accepts no less than a real sync.
//
// On Windows, where a mode means nothing, each new file and folder is for its owner and the system alone. Windows documents
// no way to sync a folder, so there a result survives the end of the program, but perhaps not a power cut.
//
// [DecodeText] is the one decoder of the text files that users edit. The package does not store mail: package storage/bolt does.
//
// This package is a part of the program holdmail. To save fetched mail, begin with
// [github.com/holdmail/holdmail/appliance/client/pickup].
package durable

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// CreateFile writes data to a new file. It returns fs.ErrExist, wrapped, if path
// exists. The file is always complete: after a crash it has all of data, or it does not
// exist. If mode is for the owner alone and the disk cannot keep others out, CreateFile fails before it writes data.
func CreateFile(path string, data []byte, mode fs.FileMode) error {
	err := putFile(path, data, mode, setModeStrictly, nil, renameNew)
	if errors.Is(err, errExposed) {
		return fmt.Errorf("%s: %w", path, err)
	}
	return err
}

// CreateDocument is like CreateFile with mode 0600, for a file that has no key. On a disk without file permissions, it
// has the mode that all files have there.
func CreateDocument(path string, data []byte) error {
	return putFile(path, data, 0o600, SetMode, nil, renameNew)
}

// ReplaceFile writes data to the file at path, which may exist. The file is always
// complete: after a crash it has either the old contents or the new ones.
//
// On a disk without file permissions or without chmod, the file may get another mode. The caller must warn if other users
// can read a secret afterwards.
//
// A file that is mounted by itself is changed in place. A full disk leaves its old contents, but a power cut during the
// one write may mix both. Errors of the system then say that the file is a mount.
func ReplaceFile(path string, data []byte, mode fs.FileMode) error {
	return replaceFile(path, data, mode, setModeOrGive, nil)
}

// ReplaceFileIf is like ReplaceFile, but writes the new file beside the old one first
// and calls check with its name. If check returns an error, ReplaceFileIf removes the
// new file and returns that error. check may change the file's owner.
//
// Other programs may have to read the file, so ReplaceFileIf fails if the disk refuses chmod and the file would grant less
// than mode.
func ReplaceFileIf(path string, data []byte, mode fs.FileMode, check func(candidate string) error) error {
	return replaceFile(path, data, mode, setModeAtLeast, check)
}

// modeSetter gives a new file its mode, and decides what happens if the disk does not allow that.
type modeSetter func(*os.File, fs.FileMode) error

// putFile writes a file beside path, and calls rename once the file is on the disk.
func putFile(path string, data []byte, mode fs.FileMode, chmod modeSetter, check func(string) error, rename func(from, to string) error) error {
	folder, name := filepath.Split(path)
	// A disk without chmod still accepts the mode of a new file.
	f, err := OpenFile(filepath.Join(folder, candidatePrefix(name)+rand.Text()[:10]), os.O_RDWR|os.O_CREATE|os.O_EXCL, mode.Perm())
	if err != nil {
		if failed, ok := errors.AsType[*fs.PathError](err); ok {
			failed.Path = path // the caller does not know the name of the new file
		}
		return err
	}
	defer Remove(f.Name()) // this does nothing once the file is renamed
	if err := finish(f, data, mode, chmod, check); err != nil {
		return err
	}
	if err := rename(f.Name(), path); err != nil {
		return err
	}
	return syncFolderAt(filepath.Dir(path))
}

// candidatePrefix returns the start of the temporary name that a new file has until it is renamed.
func candidatePrefix(name string) string { return "." + name + ".new-" }

// RemoveUnfinished removes what crashes have left of new files with these names. The caller must be the only one that writes them.
func RemoveUnfinished(folder string, names ...string) error {
	files, err := os.ReadDir(folder)
	for _, f := range files {
		unfinished := func(name string) bool { return strings.HasPrefix(f.Name(), candidatePrefix(name)) }
		if slices.ContainsFunc(names, unfinished) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(folder, f.Name())))
		}
	}
	return err
}

// finish gives a new file its mode, and then writes, checks, syncs and closes it.
func finish(f *os.File, data []byte, mode fs.FileMode, chmod modeSetter, check func(name string) error) error {
	if err := chmod(f, mode); err != nil {
		_, _ = f.WriteString("\n") // rclone stores an empty file only after the close, even if it was removed since
		return errors.Join(err, f.Close())
	}
	_, err := f.Write(data)
	if err == nil && check != nil {
		err = check(f.Name())
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// MoveNew gives a complete, synced file its name in the same file system. It returns fs.ErrExist, wrapped, and replaces
// nothing if to exists. It needs no hard links, which FAT and exFAT lack.
func MoveNew(from, to string) error {
	if err := renameNew(from, to); err != nil {
		return err
	}
	return syncFolderAt(filepath.Dir(to))
}

// MakeFolder creates a folder and its missing parents, with mode 0700. It returns nil
// if the folder exists.
func MakeFolder(path string) error {
	if stat, err := os.Stat(path); err == nil && !stat.IsDir() {
		return &fs.PathError{Op: "mkdir", Path: path, Err: syscall.EEXIST}
	}
	changed := parentsOfMissing(path)
	if err := makeFolders(path); err != nil {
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

// OpenFile is os.OpenFile, for a file that is not a folder. On Windows a new file is private, whatever mode says. The file
// can be renamed or removed while it is open, and the call waits up to two seconds for a program that blocks it.
func OpenFile(path string, flag int, mode fs.FileMode) (*os.File, error) {
	return openFile(path, flag, mode)
}

// Rename is os.Rename. On Windows it waits up to two seconds for a program that has one of the files open.
func Rename(from, to string) error { return rename(from, to) }

// Remove is os.Remove, and waits as Rename does.
func Remove(path string) error { return remove(path) }

// Perm returns the permissions by which to decide whether a file is private. On Windows they are always 0600: a file has
// an access list instead, which is set when the file is created, and is not checked later.
func Perm(file fs.FileInfo) fs.FileMode { return perm(file) }

// IsExposed reports whether other users have access to a file with a secret. In a container, the groups of this process
// do not count, because Kubernetes opens all files of a volume to the pod's fsGroup at each start.
func IsExposed(file fs.FileInfo) bool {
	return perm(file)&0o007 != 0 || perm(file)&0o070 != 0 && !hasContainerGroup(file)
}

// IsFull reports whether a write has failed because the disk or the user's quota is full.
func IsFull(err error) bool { return isAny(err, fullErrors...) }

func isAny(err error, causes ...error) bool {
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}
