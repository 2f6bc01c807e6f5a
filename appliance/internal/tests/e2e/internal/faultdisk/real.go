//go:build slow

package faultdisk

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/poll"
)

// Ext4 mounts a new ext4 until the test ends, and returns its folder.
func Ext4(t testing.TB) string {
	t.Helper()
	return Mount(t, "-o", "loop", newImage(t, "mkfs.ext4"))
}

// Btrfs is like Ext4 for btrfs.
func Btrfs(t testing.TB) string {
	t.Helper()
	return Mount(t, "-o", "loop", newImage(t, "mkfs.btrfs"))
}

// ExFAT is like Ext4 for exFAT. Its driver is exfat-fuse, because not every kernel has one.
func ExFAT(t testing.TB) string {
	t.Helper()
	out, err := exec.Command("losetup", "--find", "--show", newImage(t, "mkfs.exfat")).CombinedOutput()
	if err != nil {
		t.Fatalf("losetup: %v\n%s", err, out)
	}
	device, dir := strings.TrimSpace(string(out)), t.TempDir()
	defer command(t, "losetup", "--detach", device) // takes effect once the driver has ended
	serve(t, dir, "mount.exfat-fuse", "-d", device, dir)
	return dir
}

// Rclone is like Ext4 for an rclone mount of a local folder, without a VFS cache.
func Rclone(t testing.TB) string {
	t.Helper()
	remote, dir := t.TempDir(), t.TempDir()
	serve(t, dir, "rclone", "mount", "--config", os.DevNull, "--vfs-cache-mode", "off", remote, dir)
	return dir
}

// newImage returns the path of a file with a new file system. It is in memory, where a flush takes no time.
func newImage(t testing.TB, mkfs string) string {
	t.Helper()
	image := filepath.Join(Mount(t, "-t", "tmpfs", "-o", "size=1g", "tmpfs"), "disk")
	command(t, "truncate", "--size", "1G", image)
	command(t, mkfs, image)
	return image
}

// serve runs a FUSE driver that stays in the foreground, and waits until it has mounted dir. It ends with the test.
func serve(t testing.TB, dir, driver string, args ...string) {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command(driver, args...)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	poll.Until(t, time.Minute, func() (bool, string) {
		said, _ := os.ReadFile(log.Name())
		return exec.Command("mountpoint", "-q", dir).Run() == nil, driver + " has mounted nothing:\n" + string(said)
	})
	t.Cleanup(func() { unmount(t, dir) })
}
