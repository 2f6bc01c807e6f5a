//go:build slow

package faultdisk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

const fuseDevice = "/dev/fuse"

// device gets the requests that the kernel sends to a disk. Several may come at the same time.
type device interface {
	read(to []byte, at int64) int
	write(data []byte, at int64)
	flush()
}

// Check returns an error that says what this machine lacks for a Card or a Recorded disk, or nil.
func Check() error {
	if os.Geteuid() != 0 {
		return errors.New("this process does not run as root")
	}
	connection, err := os.OpenFile(fuseDevice, os.O_RDWR, 0)
	if err != nil {
		return fmt.Errorf("FUSE is not available: %w", err)
	}
	connection.Close()
	for _, name := range []string{"mkfs.ext4", "losetup", "mount"} {
		if _, err := exec.LookPath(name); err != nil {
			return fmt.Errorf("the program %s is not installed", name)
		}
	}
	if out, err := exec.Command("losetup", "--find").CombinedOutput(); err != nil {
		return fmt.Errorf("no loop device is available: %s", bytes.TrimSpace(out))
	}
	return nil
}

// newExt4 returns the content of a disk with an empty ext4.
func newExt4(t testing.TB) Content {
	t.Helper()
	if err := Check(); err != nil {
		t.Fatalf("the test needs root, FUSE and loop devices: %v", err)
	}
	image := filepath.Join(t.TempDir(), "ext4")
	command(t, "mkfs.ext4", "-q", "-b", "4096", "-m", "0", "-J", "size=4", "-E", "lazy_itable_init=0,lazy_journal_init=0", image, "256m")
	return readImage(t, image)
}

// mountDevice mounts the file system on d until the test ends, and returns its folder. The kernel sees d as a FUSE file
// under a loop device.
func mountDevice(t testing.TB, d device, size int64) string {
	t.Helper()
	folder := t.TempDir()
	serveFUSE(t, folder, &diskFolder{disk: &diskFile{device: d, size: size}})
	return Mount(t, "-o", "loop", filepath.Join(folder, diskName))
}

// serveFUSE mounts a FUSE file system of this process. Its other processes must not get the descriptor:
// if this one is killed, the kernel ends the file system once nobody has it.
func serveFUSE(t testing.TB, folder string, root fs.InodeEmbedder) {
	t.Helper()
	connection, err := unix.Open(fuseDevice, unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err == nil {
		options := fmt.Sprintf("fd=%d,rootmode=%o,user_id=0,group_id=0", connection, unix.S_IFDIR)
		err = unix.Mount("disk", folder, "fuse", unix.MS_NOSUID|unix.MS_NODEV, options)
	}
	if err != nil {
		t.Fatalf("the test needs root, FUSE and loop devices: %s: %v", fuseDevice, err)
	}
	server, err := fs.Mount(fmt.Sprint("/dev/fd/", connection), root, &fs.Options{MaxWrite: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		unmount(t, folder)
		server.Wait()
	})
}

// diskFolder is the FUSE file system, with the disk as its only file.
type diskFolder struct {
	fs.Inode
	disk *diskFile
}

const diskName = "disk"

func (f *diskFolder) OnAdd(ctx context.Context) {
	f.AddChild(diskName, f.NewPersistentInode(ctx, f.disk, fs.StableAttr{Mode: syscall.S_IFREG}), false)
}

// diskFile is the file under the loop device.
type diskFile struct {
	fs.Inode
	device device
	size   int64
}

func (f *diskFile) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Size = syscall.S_IFREG|0o600, uint64(f.size)
	return 0
}

// Open makes the kernel pass on each write at once, and keep none in its cache.
func (f *diskFile) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, 0
}

func (f *diskFile) Read(_ context.Context, _ fs.FileHandle, to []byte, at int64) (fuse.ReadResult, syscall.Errno) {
	return fuse.ReadResultData(to[:f.device.read(to, at)]), 0
}

func (f *diskFile) Write(_ context.Context, _ fs.FileHandle, data []byte, at int64) (uint32, syscall.Errno) {
	f.device.write(data, at)
	return uint32(len(data)), 0
}

func (f *diskFile) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	f.device.flush()
	return 0
}
