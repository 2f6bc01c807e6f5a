package durable

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

func riskAt(path, what, move string) (r Risk, found bool) {
	existing, disk, ok := fileSystemOf(path)
	r = Risk{Path: path, Memory: true}
	switch isOverlay := uint32(disk.Type) == unix.OVERLAYFS_SUPER_MAGIC; {
	case !ok:
		return Risk{}, false
	case isOverlay && hasSizeOfMemory(disk):
		r.Text = fmt.Sprintf("a reboot loses all changes to %s, because %s is in an overlay file system that keeps them in memory", what, path)
		r.Remedy = "turn the overlay off (on Raspberry Pi OS: sudo raspi-config, Performance Options, and reboot). " +
			"That one covers other disks too, unless you change it as docs/database.md says; then you can also " + move
	case isOverlay:
		r.Text = fmt.Sprintf("%s is in an overlay file system; if that is a container's own layer, a new container lacks %s", path, what)
		r.Remedy = "mount a volume there"
		r.Memory = false
	case isMemory(disk) || isOnRAMDisk(existing):
		r.Text = fmt.Sprintf("a reboot loses %s, because %s is in memory", what, path)
		r.Remedy = move
	default:
		return Risk{}, false
	}
	return r, true
}

// fileSystemOf describes the file system of a path, or of the nearest folder above it that this process can see.
func fileSystemOf(path string) (existing string, disk unix.Statfs_t, ok bool) {
	existing, _ = filepath.Abs(path) // "" if the working directory is gone
	for unix.Statfs(existing, &disk) != nil {
		if existing == filepath.Dir(existing) {
			return "", disk, false
		}
		existing = filepath.Dir(existing)
	}
	return existing, disk, true
}

func isMemory(disk unix.Statfs_t) bool {
	kind := uint32(disk.Type)
	return kind == unix.TMPFS_MAGIC || kind == unix.RAMFS_MAGIC
}

func isOnRAMDisk(path string) bool {
	var file unix.Stat_t
	if unix.Stat(path, &file) != nil {
		return false
	}
	device, _ := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(file.Dev), unix.Minor(file.Dev))) // only a block device has one
	name := filepath.Base(device)
	return strings.HasPrefix(name, "zram") || strings.HasPrefix(name, "ram")
}

// hasSizeOfMemory reports whether the upper layer of an overlay is in memory. The path of that layer does not tell, because
// it is often of an initramfs or of another namespace. But an overlay reports the layer's size and number of files.
func hasSizeOfMemory(overlay unix.Statfs_t) bool {
	if overlay.Blocks == 0 { // ramfs has no limit
		return true
	}
	if overlay.Bfree != overlay.Bavail { // tmpfs reserves nothing for root
		return false
	}
	mounts, _ := os.ReadFile("/proc/thread-self/mounts") // /proc may be missing
	for line := range strings.Lines(string(mounts)) {
		var disk unix.Statfs_t
		fields := strings.Fields(line)
		if len(fields) > 2 && fields[2] == "tmpfs" && unix.Statfs(fields[1], &disk) == nil && disk.Blocks == overlay.Blocks && disk.Files == overlay.Files {
			return true
		}
	}
	// The layer may be mounted out of sight. Whatever its size, it has room for the usual number of files of a tmpfs. That has
	// grown a little since the initramfs was freed.
	usual := usualFilesInMemory()
	return overlay.Files <= usual && overlay.Files >= usual-usual/10
}

// usualFilesInMemory returns how many files a tmpfs may have by default, as tmpfs(5) describes it.
func usualFilesInMemory() uint64 {
	var machine unix.Sysinfo_t
	if unix.Sysinfo(&machine) != nil {
		return 0
	}
	pages := func(units uint64) uint64 { return units * uint64(machine.Unit) / uint64(os.Getpagesize()) }
	all := pages(uint64(machine.Totalram))
	high := pages(uint64(machine.Totalhigh))
	return min(all/2, all-high)
}
