package bolt

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/durable"
)

var (
	errLinked  = errors.New("the file has a second name (a hard link), which would keep the old file")
	errMounted = errors.New("the file is mounted by itself, so no other can take its place: mount its folder instead")
)

// openReplaceable opens the store's file. It returns an error if no other file can take its place.
func (s *Store) openReplaceable() (f *os.File, path string, err error) {
	if path, err = filepath.EvalSymlinks(s.path); err != nil {
		return nil, "", err
	}
	var st unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_NLINK, &st); err != nil {
		return nil, "", fmt.Errorf("reading its number of hard links: %w", err)
	}
	switch {
	case st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0:
		return nil, "", errMounted
	case st.Nlink > 1:
		return nil, "", errLinked
	}
	f, err = os.Open(path)
	return f, path, err
}

var errReplaced = fmt.Errorf("%w, which has replaced the file: try again", ErrInUse)

// isFileAt returns errReplaced unless f is the file at path.
func isFileAt(f *os.File, path string) error {
	opened, err := f.Stat()
	if err != nil {
		return err
	}
	current, err := os.Stat(path)
	if err == nil && !os.SameFile(opened, current) {
		err = errReplaced
	}
	return err
}

// likeFile gives f the permissions and the owner of another file.
func likeFile(f, other *os.File) error {
	st, err := other.Stat()
	if err != nil {
		return err
	}
	if err := durable.SetMode(f, st.Mode().Perm()); err != nil {
		return err
	}
	return durable.GiveAway(f, st)
}
