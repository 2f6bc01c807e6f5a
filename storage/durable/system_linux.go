package durable

import (
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

const orMountPrivately = ", or mount this one with umask=077"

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

func syncFileSystem(folder *os.File) error { return unix.Syncfs(int(folder.Fd())) }
