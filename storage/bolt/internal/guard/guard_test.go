package guard

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
)

func TestAPanicIsDamage(t *testing.T) {
	if err := Do(func() error { panic("invalid page type") }); !errors.Is(err, storage.ErrDamaged) || errors.Is(err, storage.ErrUnavailable) {
		t.Errorf("Do = %v, want only %v", err, storage.ErrDamaged)
	}
}

func TestAPageThatCannotBeReadMayComeBack(t *testing.T) {
	empty, err := os.Create(filepath.Join(t.TempDir(), "empty"))
	if err != nil {
		t.Fatal(err)
	}
	defer empty.Close()
	page, err := unix.Mmap(int(empty.Fd()), 0, 1, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(page)
	err = Do(func() error { return unix.Errno(page[0]) })
	if !errors.Is(err, storage.ErrUnavailable) || !errors.Is(err, storage.ErrDamaged) {
		t.Errorf("Do = %v, want %v and %v", err, storage.ErrUnavailable, storage.ErrDamaged)
	}
}

func TestAFailedCommitIsAbortedUnlessTheFileCanBeScanned(t *testing.T) {
	whole, damaged := filepath.Join(t.TempDir(), "whole"), filepath.Join(t.TempDir(), "damaged")
	db, _, err := Open(whole, bbolt.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(db.Close(), os.WriteFile(damaged, make([]byte, 16<<10), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		path        string
		cause, want error
	}{
		{whole, unix.EIO, unix.EIO},
		{whole, unix.ENOSPC, nil},
		{whole, unix.EDQUOT, nil},
		{damaged, unix.ENOSPC, unix.ENOSPC},
		{damaged, io.EOF, nil},
	} {
		aborter := NewCommitAborter(tt.path)
		aborter.Enable()
		err := Do(func() error {
			aborter.Errorf("writing: %v", tt.cause)
			return nil
		})
		if !errors.Is(err, tt.want) {
			t.Errorf("%v in a %s file ends the commit with %v, want %v", tt.cause, filepath.Base(tt.path), err, tt.want)
		}
	}
}
