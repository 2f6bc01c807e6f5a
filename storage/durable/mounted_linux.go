package durable

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

func replaceFile(path string, data []byte, mode fs.FileMode, chmod modeSetter, check func(string) error) error {
	if isMount(path) {
		return replaceMount(path, data, mode, check)
	}
	modeInPlace := mode
	return putFile(path, data, mode, chmod, notingMode(&modeInPlace, check), func(candidate, path string) error {
		err := os.Rename(candidate, path)
		if !errors.Is(err, syscall.EBUSY) { // an older Linux reports a mount with EBUSY
			return err
		}
		return changeInPlace(path, data, modeInPlace)
	})
}

// isMount reports whether a file is mounted by itself, as in a container. Linux tells that from version 5.8.
func isMount(path string) bool {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_TYPE, &stat)
	return err == nil && stat.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}

// mountError says that a file is a mount, and what to do.
func mountError(path string, err error) error {
	return fmt.Errorf("%s is a mount, and cannot be changed in place: %w; change it where it is mounted from, or mount its folder instead", path, err)
}

// replaceMount is ReplaceFileIf for a file that is a mount, over which no file can be renamed.
func replaceMount(path string, data []byte, mode fs.FileMode, check func(string) error) error {
	if check != nil {
		var err error
		mode, err = checkElsewhere(path, data, mode, check)
		if _, ofSystem := errors.AsType[syscall.Errno](err); ofSystem {
			return mountError(path, err)
		} else if err != nil {
			return err
		}
	}
	return changeInPlace(path, data, mode)
}

// checkElsewhere calls check with a file that has the new contents, and returns mode, or the one that check has set.
// The folder of a mount is often read-only, so the folder for temporary files is the second choice.
func checkElsewhere(path string, data []byte, mode fs.FileMode, check func(string) error) (fs.FileMode, error) {
	folder, err := os.MkdirTemp(filepath.Dir(path), candidatePrefix(filepath.Base(path)))
	if err != nil {
		var errTemp error
		if folder, errTemp = os.MkdirTemp("", "holdmail-"); errTemp != nil {
			return 0, err
		}
	}
	defer os.RemoveAll(folder)
	f, err := os.Create(filepath.Join(folder, filepath.Base(path)))
	if err != nil {
		return 0, err
	}
	checked := mode
	err = finish(f, data, mode, SetMode, notingMode(&checked, check))
	return checked, err
}

// notingMode returns a check that also sets *mode if check changes the mode of the candidate. A mode that the candidate's
// disk has imposed does not count, because a mounted file is on another disk.
func notingMode(mode *fs.FileMode, check func(string) error) func(string) error {
	if check == nil {
		return nil
	}
	return func(candidate string) error {
		before, err := os.Stat(candidate)
		if err != nil {
			return err
		}
		if err := check(candidate); err != nil {
			return err
		}
		after, err := os.Stat(candidate)
		if err == nil && after.Mode() != before.Mode() {
			*mode = after.Mode().Perm()
		}
		return err
	}
}

// changeInPlace gives a mounted file new contents and a mode. After an error it has the old ones, and it keeps its owner.
func changeInPlace(path string, data []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(path, os.O_RDWR|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err == nil {
		err = errors.Join(changeOpen(f, data, mode), f.Close())
	}
	if err != nil {
		return mountError(path, err)
	}
	return nil
}

func changeOpen(f *os.File, data []byte, mode fs.FileMode) error {
	stat, err := f.Stat()
	switch {
	case err != nil:
		return err
	case !stat.Mode().IsRegular():
		return errors.New("it is not a regular file")
	case stat.Sys().(*syscall.Stat_t).Nlink == 0:
		return errors.New("its source was removed or replaced, so a change would be lost at the next start of the container")
	}
	old, err := io.ReadAll(f)
	if err != nil {
		return err
	}
	oldMode := stat.Mode().Perm()
	if mode == oldMode {
		return overwrite(f, old, data)
	}
	// Neither text may be readable by more users than its own mode allows.
	if err := f.Chmod(mode & oldMode); err != nil {
		return err
	}
	if err := overwrite(f, old, data); err != nil {
		return errors.Join(err, f.Chmod(oldMode))
	}
	return errors.Join(f.Chmod(mode), f.Sync())
}

// overwrite replaces the text of a file with one write. It first gets the space for the new text, so a full disk leaves
// the old one. Before and after that write, the file has one of the texts, followed by empty lines at most.
func overwrite(f *os.File, old, text []byte) error {
	size := max(len(old), len(text))
	padded := func(b []byte) []byte { return append(bytes.Clone(b), bytes.Repeat([]byte("\n"), size-len(b))...) }
	if err := writeSynced(f, padded(old)[len(old):], len(old)); err != nil {
		return errors.Join(err, truncateSynced(f, len(old)))
	}
	if err := writeSynced(f, padded(text), 0); err != nil { // a file system that copies on write may be full even so
		return errors.Join(err, writeSynced(f, old, 0), truncateSynced(f, len(old)))
	}
	return truncateSynced(f, len(text))
}

func writeSynced(f *os.File, b []byte, offset int) error {
	if _, err := f.WriteAt(b, int64(offset)); err != nil {
		return err
	}
	return f.Sync()
}

func truncateSynced(f *os.File, size int) error {
	if err := f.Truncate(int64(size)); err != nil {
		return err
	}
	return f.Sync()
}
