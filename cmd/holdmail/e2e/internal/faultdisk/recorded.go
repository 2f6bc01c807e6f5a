//go:build slow

package faultdisk

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// Recorded is a disk that records what is written to it, and when the system
// flushes its cache. From this record a test makes what a power cut would have left
// at any moment. The disk is a FUSE file under a loop device.
type Recorded struct {
	Dir string // where the disk is mounted

	first Content // before the first write

	mu      sync.Mutex // guards the rest
	content Content
	record  []diskWrite
	written int // bytes in record
}

// diskWrite is one write, or a flush if it has no data.
type diskWrite struct {
	at   int64
	data []byte
}

// NewRecorded mounts a disk with a new ext4. Both exist until the test ends.
func NewRecorded(t testing.TB) *Recorded {
	t.Helper()
	folder := t.TempDir()
	image := filepath.Join(t.TempDir(), "ext4")
	command(t, "mkfs.ext4", "-q", "-b", "4096", "-m", "0", "-J", "size=4", "-E", "lazy_itable_init=0,lazy_journal_init=0", image, "256m")
	content := readImage(t, image)
	d := &Recorded{first: content, content: slices.Clone(content)}
	serveFUSE(t, folder, &diskFolder{disk: &diskFile{disk: d}})
	d.Dir = Mount(t, "-o", "loop", filepath.Join(folder, diskName))
	return d
}

// serveFUSE mounts a FUSE file system of this process. Its other processes must not get the descriptor:
// if this one is killed, the kernel ends the file system once nobody has it.
func serveFUSE(t testing.TB, folder string, root fs.InodeEmbedder) {
	t.Helper()
	const device = "/dev/fuse"
	connection, err := unix.Open(device, unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err == nil {
		options := fmt.Sprintf("fd=%d,rootmode=%o,user_id=0,group_id=0", connection, unix.S_IFDIR)
		err = unix.Mount("disk", folder, "fuse", unix.MS_NOSUID|unix.MS_NODEV, options)
	}
	if err != nil {
		t.Fatalf("the test needs root, FUSE and loop devices: %s: %v", device, err)
	}
	server, err := fs.Mount(fmt.Sprint("/dev/fd/", connection), root, &fs.Options{MountOptions: fuse.MountOptions{MaxWrite: 1 << 20}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		unmount(t, folder)
		server.Wait()
	})
}

// Now returns the number of writes and flushes so far.
func (d *Recorded) Now() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.record)
}

// Written returns how many bytes were written.
func (d *Recorded) Written() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.written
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
	disk *Recorded
}

func (f *diskFile) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Size = syscall.S_IFREG|0o600, uint64(f.disk.first.size())
	return 0
}

// Open makes the kernel pass on each write at once, and keep none in its cache.
func (f *diskFile) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, 0
}

func (f *diskFile) Read(_ context.Context, _ fs.FileHandle, to []byte, at int64) (fuse.ReadResult, syscall.Errno) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	return fuse.ReadResultData(to[:f.disk.content.read(to, at)]), 0
}

func (f *diskFile) Write(_ context.Context, _ fs.FileHandle, data []byte, at int64) (uint32, syscall.Errno) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	f.disk.content.write(data, at)
	f.disk.record = append(f.disk.record, diskWrite{at, slices.Clone(data)})
	f.disk.written += len(data)
	return uint32(len(data)), 0
}

func (f *diskFile) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	f.disk.record = append(f.disk.record, diskWrite{})
	return 0
}
