package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"unsafe"

	"golang.org/x/sys/windows"
)

// ownUser returns the id of the user who runs the program, as access lists have it.
var ownUser = sync.OnceValues(func() (string, error) {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return "", err
	}
	return user.User.Sid.String(), nil
})

// privateAttributes returns the attributes for a new file or folder that only this user and the system can open. Its list
// takes nothing over from the folder above, and a folder passes it on to all that is created in it.
func privateAttributes(folder bool) (*windows.SecurityAttributes, error) {
	user, err := ownUser()
	if err != nil {
		return nil, err
	}
	inherit := ""
	if folder {
		inherit = "OICI"
	}
	descriptor, err := windows.SecurityDescriptorFromString(fmt.Sprintf("D:P(A;%[1]s;FA;;;%[2]s)(A;%[1]s;FA;;;SY)", inherit, user))
	return &windows.SecurityAttributes{Length: uint32(unsafe.Sizeof(windows.SecurityAttributes{})), SecurityDescriptor: descriptor}, err
}

// makeFolders is os.MkdirAll for private folders.
func makeFolders(path string) error {
	path = filepath.Clean(path)
	if isFolder(path) {
		return nil
	}
	if parent := filepath.Dir(path); parent != path {
		if err := makeFolders(parent); err != nil {
			return err
		}
	}
	name, errName := windows.UTF16PtrFromString(path)
	private, err := privateAttributes(true)
	if err = errors.Join(errName, err); err == nil {
		err = windows.CreateDirectory(name, private)
	}
	if err != nil && !isFolder(path) { // another command may have been faster
		return &fs.PathError{Op: "mkdir", Path: path, Err: err}
	}
	return nil
}

func isFolder(path string) bool {
	stat, err := os.Stat(path)
	return err == nil && stat.IsDir()
}

func perm(fs.FileInfo) fs.FileMode { return 0o600 }

func hasContainerGroup(fs.FileInfo) bool { return false }

// SetMode does nothing on Windows.
func SetMode(*os.File, fs.FileMode) error { return nil }

// CopyOwner does nothing on Windows.
func CopyOwner(string, fs.FileInfo) error { return nil }

// GiveAway does nothing on Windows.
func GiveAway(*os.File, fs.FileInfo) error { return nil }

func setModeOrGive(*os.File, fs.FileMode) error { return nil }

func setModeAtLeast(*os.File, fs.FileMode) error { return nil }

// errExposed means that a disk has no access lists, as with FAT and exFAT.
var errExposed = errors.New("the disk lacks file permissions, so other users could read the file: choose a disk with NTFS")

// setModeStrictly returns errExposed if a file for its owner alone has not got its access list.
func setModeStrictly(f *os.File, mode fs.FileMode) error {
	var features uint32
	err := windows.GetVolumeInformationByHandle(windows.Handle(f.Fd()), nil, 0, nil, nil, &features, nil, 0)
	if err == nil && mode&0o077 == 0 && features&windows.FILE_PERSISTENT_ACLS == 0 { // some network shares do not tell
		return errExposed
	}
	return nil
}
