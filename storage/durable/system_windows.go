package durable

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/windows"
)

var fullErrors = []error{syscall.ENOSPC, syscall.EDQUOT, windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL, windows.ERROR_DISK_QUOTA_EXCEEDED}

const (
	// patience is how long another program may block a file. Virus scanners and the search index open each new one.
	patience = 2 * time.Second
	shareAll = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
)

// patiently repeats a call while it fails as it does for a file that another program has open, or is removing.
func patiently(call func() error) error {
	deadline := time.Now().Add(patience)
	for pause := time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		err := call()
		if !isAny(err, windows.ERROR_SHARING_VIOLATION, windows.ERROR_ACCESS_DENIED) || time.Now().After(deadline) {
			return err
		}
		time.Sleep(pause)
	}
}

func openFile(path string, flag int, _ fs.FileMode) (*os.File, error) {
	var file windows.Handle
	err := patiently(func() (err error) {
		file, err = createFile(path, accessFor(flag), dispositionFor(flag), windows.FILE_ATTRIBUTE_NORMAL)
		return err
	})
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(file), path), nil
}

func createFile(path string, access, disposition, flags uint32) (windows.Handle, error) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return 0, err
	}
	private, err := privateAttributes(false)
	if err != nil {
		return 0, err
	}
	return windows.CreateFile(name, access, shareAll, private, disposition, flags, 0)
}

func accessFor(flag int) (access uint32) {
	if flag&os.O_WRONLY == 0 {
		access = windows.GENERIC_READ
	}
	switch {
	case flag&(os.O_WRONLY|os.O_RDWR) == 0:
		return access
	case flag&os.O_APPEND != 0: // without the right to overwrite, each write goes to the end
		return access | windows.FILE_READ_ATTRIBUTES | windows.FILE_GENERIC_WRITE&^windows.FILE_WRITE_DATA
	}
	return access | windows.GENERIC_WRITE
}

func dispositionFor(flag int) uint32 {
	switch create, truncate := flag&os.O_CREATE != 0, flag&os.O_TRUNC != 0; {
	case create && flag&os.O_EXCL != 0:
		return windows.CREATE_NEW
	case create && truncate:
		return windows.CREATE_ALWAYS
	case create:
		return windows.OPEN_ALWAYS
	case truncate:
		return windows.TRUNCATE_EXISTING
	}
	return windows.OPEN_EXISTING
}

func rename(from, to string) error {
	if err := moveFile(from, to, windows.MOVEFILE_REPLACE_EXISTING); err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	return nil
}

// renameNew renames a file unless the new name exists.
func renameNew(from, to string) error {
	if err := moveFile(from, to, 0); err != nil {
		return &fs.PathError{Op: "open", Path: to, Err: err}
	}
	return nil
}

func moveFile(from, to string, flags uint32) error {
	old, errOld := windows.UTF16PtrFromString(from)
	name, errName := windows.UTF16PtrFromString(to)
	if err := cmp.Or(errOld, errName); err != nil {
		return err
	}
	return patiently(func() error { return windows.MoveFileEx(old, name, flags|windows.MOVEFILE_WRITE_THROUGH) })
}

func remove(path string) error { return patiently(func() error { return os.Remove(path) }) }

// SyncNames syncs the entries of a folder, if its disk allows that: see the comment of the package.
func SyncNames(folder string) error { return syncFolderAt(folder) }

// SyncFolder is SyncNames for an open folder.
func SyncFolder(folder *os.File) error { return syncFolderAt(folder.Name()) }

// syncFolderAt needs a handle for writing, which package os does not give for a folder. A disk may refuse both the handle
// and the sync.
func syncFolderAt(path string) error {
	folder, err := createFile(path, windows.GENERIC_WRITE, windows.OPEN_EXISTING, windows.FILE_FLAG_BACKUP_SEMANTICS)
	if err == nil {
		err = windows.FlushFileBuffers(folder)
		_ = windows.CloseHandle(folder) // nothing was written
	}
	if err == nil || isAny(err, fs.ErrPermission, errors.ErrUnsupported, windows.ERROR_SHARING_VIOLATION,
		windows.ERROR_INVALID_FUNCTION, windows.ERROR_INVALID_HANDLE, windows.ERROR_INVALID_PARAMETER) {
		return nil
	}
	return &fs.PathError{Op: "sync", Path: path, Err: err}
}
