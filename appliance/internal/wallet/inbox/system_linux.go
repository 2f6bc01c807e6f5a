package inbox

import (
	"io/fs"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const closeSetsTime = false

// lastUsed returns when this computer last changed a file. Its usual time is that of the message.
func lastUsed(file fs.FileInfo) time.Time { return time.Unix(file.Sys().(*syscall.Stat_t).Ctim.Unix()) }

func allowedStem(stem, _ string) string { return stem }

// markDownload sets no mark, because Linux has none.
func markDownload(*os.File) error { return nil }

// wholeDiskSync returns a function that syncs all that is written to the disk of a folder from now on. It returns nil for
// other file systems than the usual local ones, because syncfs does not reach a FUSE disk, nor each server.
func wholeDiskSync(folder *os.File) func() error {
	var disk unix.Statfs_t
	if unix.Fstatfs(int(folder.Fd()), &disk) != nil {
		return nil
	}
	switch uint32(disk.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC, unix.OVERLAYFS_SUPER_MAGIC:
		return func() error { return os.NewSyscallError("syncfs", unix.Syncfs(int(folder.Fd()))) }
	}
	return nil
}

func syncOneOfMany(f *os.File) error { return f.Sync() }
