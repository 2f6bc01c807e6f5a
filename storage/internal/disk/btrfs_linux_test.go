//go:build slow

package disk_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/storage/disktest"
	"github.com/holdmail/holdmail/storage/internal/disk"
)

func TestOnlyAFileThatIsWrittenInPlaceChangesOnAFullBtrfs(t *testing.T) {
	folder := disktest.Btrfs(t)
	write := func(name string, prepare func(*os.File), from io.Reader) string {
		t.Helper()
		f, err := os.Create(filepath.Join(folder, name))
		if err != nil {
			t.Fatal(err)
		}
		prepare(f)
		_, err = io.Copy(disk.Unshared(f), from)
		if err := errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
		return f.Name()
	}
	content := bytes.Repeat([]byte("mail"), 1<<18)
	usual := write("usual", func(*os.File) {}, bytes.NewReader(content))
	if err := disktest.OverwriteWhenFull(t, usual); !errors.Is(err, syscall.ENOSPC) || !disk.CopiesOnWrite(usual) {
		t.Errorf("a usual file: %v, and CopiesOnWrite = %v; want ENOSPC and true", err, disk.CopiesOnWrite(usual))
	}
	first, err := os.Open(write("first", disk.WriteInPlace, bytes.NewReader(content)))
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	copied := write("copy", disk.WriteInPlace, first)
	disktest.Run(t, "chattr", "+c", folder)
	for _, path := range []string{copied, write("in a compressed folder", disk.WriteInPlace, bytes.NewReader(content))} {
		if err := disktest.OverwriteWhenFull(t, path); err != nil || disk.CopiesOnWrite(path) {
			t.Errorf("%s: %v, and CopiesOnWrite = %v; want nil and false", path, err, disk.CopiesOnWrite(path))
		}
	}
}
