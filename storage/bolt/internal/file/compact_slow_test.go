//go:build slow

package file

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestCompactRefusesAFileThatCannotBeReplaced(t *testing.T) {
	for _, tt := range []struct {
		name string
		make func(t *testing.T, path string)
		want error
	}{
		{"a hard link", func(t *testing.T, path string) {
			if err := os.Link(path, path+"-link"); err != nil {
				t.Fatal(err)
			}
		}, errLinked},
		{"a bind mount", func(t *testing.T, path string) {
			other := filepath.Join(t.TempDir(), "other.db")
			if err := errors.Join(create(other), unix.Mount(other, path, "", unix.MS_BIND, "")); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { unix.Unmount(path, unix.MNT_DETACH) })
		}, errMounted},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path := newPath(t)
			if err := create(path); err != nil {
				t.Fatal(err)
			}
			tt.make(t, path)
			s := mustOpen(t, path, testOptions())
			if _, err := s.Compact(t.Context()); !errors.Is(err, tt.want) {
				t.Errorf("Compact = %v, want %v", err, tt.want)
			}
			s.mustPut(t, []byte("mail"), "ann")
		})
	}
}

func TestCompactKeepsASymbolicLinkAndThePermissions(t *testing.T) {
	real, path := filepath.Join(t.TempDir(), "mail.db"), newPath(t)
	if err := errors.Join(create(real), os.Chmod(real, 0o640), os.Chown(real, 1234, 5678), os.Symlink(real, path)); err != nil {
		t.Fatal(err)
	}
	s := mustOpen(t, path, testOptions())
	s.mustPut(t, []byte("mail"), "ann")
	mustCompact(t, s)
	if to, err := os.Readlink(path); to != real || err != nil {
		t.Errorf("the link leads to %q, %v", to, err)
	}
	var st unix.Stat_t
	if err := unix.Stat(real, &st); err != nil || st.Mode&0o777 != 0o640 || st.Uid != 1234 || st.Gid != 5678 {
		t.Errorf("the new file has the mode %o and the owner %d:%d, %v", st.Mode, st.Uid, st.Gid, err)
	}
	wantValues(t, s, "ann", []byte("mail"))
}
