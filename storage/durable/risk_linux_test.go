//go:build slow

package durable_test

import (
	"errors"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/durable"
)

func TestRisksOfFileSystems(t *testing.T) {
	const (
		disk    = "truncate -s 16M image && mkfs.ext4 -q image && mount -o loop image "
		overlay = " && mkdir layer/up layer/work && mount -t overlay -o lowerdir=card,upperdir=layer/up,workdir=layer/work overlay root"
	)
	for _, tt := range []struct {
		name, mount string // a script that mounts something at root
		says        string
		memory      bool
	}{
		{"a disk", disk + "root", "", false},
		{"tmpfs", "mount -t tmpfs tmpfs root", "a reboot loses the mail", true},
		{"ramfs", "mount -t ramfs ramfs root", "a reboot loses the mail", true},
		{"an overlay in memory", "mount -t tmpfs -o size=8m,nr_inodes=500 tmpfs layer" + overlay, "overlay file system that keeps them in memory", true},
		{"the same from an initramfs", "mount -t tmpfs -o size=8m tmpfs layer" + overlay + " && umount -l layer", "overlay file system that keeps them in memory", true},
		{"a container's layer", disk + "layer" + overlay, "a new container lacks the mail", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			folder := folderOfOwnMounts(t)
			mount := exec.Command("sh", "-c", "mkdir card layer root && "+tt.mount)
			mount.Dir = folder
			if out, err := mount.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			r, found := durable.RiskAt(filepath.Join(folder, "root/not/there/yet"), "the mail", "move it")
			if found != (tt.says != "") || r.Memory != tt.memory || !strings.Contains(r.Text, tt.says) || r.Memory && !strings.HasSuffix(r.Remedy, "move it") {
				t.Errorf("RiskAt = %+v, %v; want %q, in memory: %v", r, found, tt.says, tt.memory)
			}
			if r.Memory && strings.Contains(r.Text, "overlay") && !strings.Contains(r.Remedy, "covers other disks too") {
				t.Errorf("the remedy %q may lead from one overlay into the next", r.Remedy)
			}
		})
	}
}

// folderOfOwnMounts returns an empty folder, in a mount namespace that ends with the test.
func folderOfOwnMounts(t *testing.T) string {
	runtime.LockOSThread() // the thread ends with the test
	folder := t.TempDir()
	if err := errors.Join(unix.Unshare(unix.CLONE_NEWNS), unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount(folder, folder, "", unix.MS_BIND, ""); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Unmount(folder, unix.MNT_DETACH) })
	return folder
}
