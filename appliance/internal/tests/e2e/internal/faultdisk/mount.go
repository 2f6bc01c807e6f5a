//go:build slow

// Package faultdisk makes disks for tests: a folder whose operations fail, disks that lack a feature, a model of an SD
// card, and a disk that records its writes and shows what a power cut would have left.
//
// It needs root, FUSE and loop devices, and knows nothing of holdmail. Its files have the build tag slow, because
// go-fuse does not build for 32-bit boards.
package faultdisk

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/poll"
)

// Mount runs mount with args and a new folder, and unmounts it when the test ends.
func Mount(t testing.TB, args ...string) string {
	t.Helper()
	dir := t.TempDir()
	command(t, "mount", append(args, dir)...)
	t.Cleanup(func() { unmount(t, dir) })
	return dir
}

// MakeReadOnly remounts the disk at dir read-only.
func MakeReadOnly(t testing.TB, dir string) {
	t.Helper()
	onceFree(t, "remounting "+dir, func() error { return unix.Mount("", dir, "", unix.MS_REMOUNT|unix.MS_RDONLY, "") })
}

// unmount ends a mount everywhere. Each mount namespace that a parallel test has made since has a copy, which keeps the
// disk below it busy. Linux ends those copies when the folder is removed.
func unmount(t testing.TB, dir string) {
	t.Helper()
	onceFree(t, "unmounting "+dir, func() error { return unix.Unmount(dir, 0) })
	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
}

// onceFree repeats a call that needs a disk without open files. The kernel closes the files of a process, and releases
// a loop device, a little later. A child of a parallel test also holds a copy of each file between fork and exec.
func onceFree(t testing.TB, what string, call func() error) {
	t.Helper()
	poll.Until(t, time.Minute, func() (bool, string) {
		err := call()
		return err == nil, fmt.Sprintf("%s: %v", what, err)
	})
}

func command(t testing.TB, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
}
