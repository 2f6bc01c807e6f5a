//go:build slow

package e2e

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

// fill appends to the file at path until its disk has no free byte.
func fill(t testing.TB, path string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	zeros := make([]byte, 1<<20)
	for wrote := true; wrote; {
		wrote = false
		for size := len(zeros); size > 0; size /= 16 {
			n, err := 1, error(nil)
			for err == nil {
				n, err = f.Write(zeros[:size])
				wrote = wrote || n > 0
			}
			if !errors.Is(err, syscall.ENOSPC) {
				t.Fatal(err)
			}
		}
		if err := f.Sync(); err != nil { // may free blocks that were only reserved
			t.Fatal(err)
		}
	}
}

// mountExt4 mounts an ext4 of 96 MiB without blocks reserved for root, and returns
// its folder.
func mountExt4(t testing.TB) string {
	t.Helper()
	image := filepath.Join(t.TempDir(), "disk")
	if err := os.WriteFile(image, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(image, 96<<20); err != nil {
		t.Fatal(err)
	}
	command(t, "mkfs.ext4", "-q", "-m", "0", image)
	return faultdisk.Mount(t, "-o", "loop", image)
}

// mountTmpfs mounts a tmpfs of 64 MiB and returns its folder.
func mountTmpfs(t testing.TB) string {
	t.Helper()
	return faultdisk.Mount(t, "-t", "tmpfs", "-o", "size=64m", "tmpfs")
}

func command(t testing.TB, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
}
