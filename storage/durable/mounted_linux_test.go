//go:build slow

package durable_test

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/durable"
)

// mountAlone mounts a file from a small disk into a read-only folder, in a mount namespace that ends with the test.
func mountAlone(t *testing.T, text string) (source, mounted string) {
	runtime.LockOSThread() // the thread ends with the test
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(unix.Unshare(unix.CLONE_NEWNS))
	must(unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	disk, folder := t.TempDir(), t.TempDir()
	source, mounted = filepath.Join(disk, "file"), filepath.Join(folder, "file")
	for _, path := range []string{disk, folder} {
		must(unix.Mount("tmpfs", path, "tmpfs", 0, "size=64k"))
		t.Cleanup(func() { must(unix.Unmount(path, unix.MNT_DETACH)) })
		must(os.WriteFile(filepath.Join(path, "file"), []byte(text), 0o644))
	}
	must(unix.Mount(source, mounted, "", unix.MS_BIND, ""))
	must(unix.Mount("", folder, "", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
	return source, mounted
}

func TestAMountedFileIsChangedInPlace(t *testing.T) {
	source, mounted := mountAlone(t, "old\n")
	private := func(candidate string) error { return os.Chmod(candidate, 0o600) }
	for _, want := range []string{strings.Repeat("long\n", 2000), "short", ""} {
		err := durable.TextFile{Path: mounted, Check: private}.Replace(want)
		if got, _ := os.ReadFile(source); err != nil || string(got) != want {
			t.Errorf("the source has %.20q (%v), want %.20q", got, err, want)
		}
	}
	if stat, err := os.Stat(source); err != nil || stat.Mode().Perm() != 0o600 {
		t.Errorf("the source is %v (%v), want mode 0600", stat, err)
	}
}

func TestAMountedFileStaysWholeAfterAFailure(t *testing.T) {
	source, mounted := mountAlone(t, "old\n")
	refused := func(why, want string, err error) {
		t.Helper()
		if got, _ := os.ReadFile(mounted); err == nil || !strings.Contains(err.Error(), want) || string(got) != "old\n" {
			t.Errorf("%s: %v, and the text %.20q; want %q and the old text", why, err, got, want)
		}
	}
	refused("a full disk", "is a mount", durable.ReplaceFile(mounted, make([]byte, 1<<20), 0o644))
	refused("a check", "wrong", durable.ReplaceFileIf(mounted, nil, 0o644, func(string) error { return errors.New("wrong") }))
	if err := os.Remove(source); err != nil {
		t.Fatal(err)
	}
	refused("a removed source", "would be lost", durable.ReplaceFile(mounted, nil, 0o644))
}
