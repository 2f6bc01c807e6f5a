package diskspace

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
)

func newEmpty(t *testing.T) (d *Space, path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	d, err := New(path, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Close() })
	return d, path
}

func TestARefusedAllocationIsTheVerdictUntilOneWorks(t *testing.T) {
	for cause, want := range map[error]error{
		unix.ENOSPC: storage.ErrDiskFull, unix.EDQUOT: storage.ErrDiskFull, unix.EFBIG: storage.ErrDiskFull,
		unix.EIO: Failure{unix.EIO}, unix.EROFS: Failure{unix.EROFS}, unix.ENOTCONN: Failure{unix.ENOTCONN},
	} {
		d, _ := newEmpty(t)
		for _, got := range []error{d.refuse(4096, cause), d.Ready(4096), d.Shortage(4096)} {
			if got != want {
				t.Errorf("after %v: %v; want %v", cause, got, want)
			}
		}
		d.Test(4096)
		if err := d.Ready(4096); err != nil {
			t.Errorf("after %v and a test that works: %v", cause, err)
		}
	}
}

func TestADiskThatHasVanishedIsNotFull(t *testing.T) {
	d, path := newEmpty(t)
	if err := errors.Join(d.Grow(4096), d.Close()); err != nil { // even the free space cannot be read
		t.Fatal(err)
	}
	errGrow := d.Grow(MaxGrowth)
	d.Test(4096)
	for _, err := range []error{errGrow, d.Ready(4096), d.Shortage(MaxGrowth)} {
		if !errors.Is(err, storage.ErrBroken) || errors.Is(err, storage.ErrDiskFull) {
			t.Errorf("got %v; want a failure", err)
		}
	}
	_ = d.Open(path) // it cannot close the old file again
	d.Test(4096)
	if err := d.Ready(4096); err != nil {
		t.Errorf("when the disk is back: %v", err)
	}
}
