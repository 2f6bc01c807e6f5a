// Package disktest gives tests a small disk, and fills it. It needs root, loop devices and mkfs.
//
// This package is a part of the program's tests. To run a relay, begin with [github.com/holdmail/holdmail/appliance].
package disktest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

// Btrfs mounts an empty btrfs until the test ends, and returns its folder.
func Btrfs(t testing.TB) string { return mount(t, "mkfs.btrfs") }

// Ext4 is like Btrfs for ext4, with the block size of a large disk.
func Ext4(t testing.TB) string { return mount(t, "mkfs.ext4", "-b", "4096") }

func mount(t testing.TB, mkfs string, flags ...string) string {
	t.Helper()
	image, folder := filepath.Join(t.TempDir(), "image"), t.TempDir()
	Run(t, "truncate", "--size=256M", image)
	Run(t, mkfs, append(flags, "-q", image)...)
	Run(t, "mount", "-o", "loop", image, folder)
	t.Cleanup(func() {
		if err := unix.Unmount(folder, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return folder
}

// Run runs a program that must succeed.
func Run(t testing.TB, program string, args ...string) {
	t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
}

// Fill takes all free space of the disk of a folder, until free is called.
func Fill(t testing.TB, folder string) (free func()) {
	t.Helper()
	others, err := os.MkdirTemp(folder, "others")
	if err != nil {
		t.Fatal(err)
	}
	// Each sync returns space that btrfs had set aside.
	for i, step := range []int64{4 << 20, 1 << 16, 4096, 4096} {
		Run(t, "sync", "--file-system", folder)
		f, err := os.Create(filepath.Join(others, fmt.Sprint(i)))
		for at := int64(0); err == nil; at += step {
			err = unix.Fallocate(int(f.Fd()), 0, at, step)
		}
		f.Close() // it has no data
		if !errors.Is(err, unix.ENOSPC) {
			t.Fatalf("filling the disk: %v", err)
		}
	}
	return func() {
		if err := os.RemoveAll(others); err != nil {
			t.Error(err)
		}
		Run(t, "sync", "--file-system", folder)
	}
}

// OverwriteWhenFull fills the disk of a file, writes the file's data over itself, and returns the error of that.
func OverwriteWhenFull(t testing.TB, path string) error {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	defer Fill(t, filepath.Dir(path))()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	at := int64(0)
	for block := range slices.Chunk(content, 4096) {
		if len(bytes.Trim(block, "\x00")) > 0 { // zeros may be a hole
			if _, err := f.WriteAt(block, at); err != nil {
				return err
			}
		}
		at += int64(len(block))
	}
	return f.Sync()
}
