//go:build slow

package faultdisk

import (
	"context"
	"sync"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// Operation is what a failing folder can refuse.
type Operation string

// The operations on a file.
const (
	Write Operation = "write"
	Sync  Operation = "sync"
	Grow  Operation = "grow"
	Read  Operation = "read"
)

// Folder is a folder on a FUSE file system whose operations fail with an I/O error when a test
// wants it.
type Folder struct {
	Dir   string
	Below string // where its files really are; this process must not map those in Dir, because it serves them

	mu    sync.Mutex // guards the fields below
	fails func(o Operation, file string) bool
	files []*fs.Inode // that were opened
}

// NewFolder mounts a folder that works, until the test ends.
func NewFolder(t testing.TB) *Folder {
	t.Helper()
	f := &Folder{Dir: t.TempDir(), Below: t.TempDir()}
	f.Repair()
	root := &fs.LoopbackRoot{Path: f.Below}
	node := &failingNode{&fs.LoopbackNode{RootData: root}, f}
	root.RootNode = node
	server, err := fs.Mount(f.Dir, node, &fs.Options{DirectMountStrict: true, MaxWrite: 1 << 20})
	if err != nil {
		t.Fatalf("mounting a FUSE file system, which needs root and /dev/fuse: %v", err)
	}
	t.Cleanup(func() {
		unmount(t, f.Dir)
		server.Wait()
	})
	return f
}

// Fail makes each operation fail for which fails returns true, until Repair is called.
func (f *Folder) Fail(fails func(Operation) bool) {
	f.setFails(func(o Operation, _ string) bool { return fails(o) })
}

func (f *Folder) setFails(fails func(o Operation, file string) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fails = fails
}

// FailOnce makes the n-th operation of a kind on one file fail, from 1. The file's path is relative to the folder.
func (f *Folder) FailOnce(file string, o Operation, n int) {
	f.setFails(func(next Operation, on string) bool {
		if next != o || on != file {
			return false
		}
		n--
		return n == 0
	})
}

// Repair makes all operations work again.
func (f *Folder) Repair() { f.Fail(func(Operation) bool { return false }) }

func (f *Folder) check(o Operation, file *fs.Inode) syscall.Errno {
	path := file.Path(nil)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fails(o, path) {
		return syscall.EIO
	}
	return 0
}

// Forget makes the kernel forget what it has cached of the files, even of mapped pages.
func (f *Folder) Forget(t testing.TB) {
	t.Helper()
	f.mu.Lock()
	files := f.files
	f.mu.Unlock()
	for _, file := range files {
		if errno := file.NotifyContent(0, 0); errno != 0 && errno != syscall.ENOENT {
			t.Fatal(errno)
		}
	}
}

type failingNode struct {
	*fs.LoopbackNode
	folder *Folder
}

// WrapChild makes the operations of all files in the folder fail too.
func (n *failingNode) WrapChild(_ context.Context, child fs.InodeEmbedder) fs.InodeEmbedder {
	return &failingNode{child.(*fs.LoopbackNode), n.folder}
}

func (n *failingNode) Open(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	h, flags, errno := n.LoopbackNode.Open(ctx, flags)
	if errno != 0 {
		return nil, 0, errno
	}
	n.folder.mu.Lock()
	defer n.folder.mu.Unlock()
	n.folder.files = append(n.folder.files, n.EmbeddedInode())
	return &failingFile{h.(*fs.LoopbackFile), n.folder, n.EmbeddedInode()}, flags, 0
}

func (n *failingNode) Create(ctx context.Context, name string, flags, mode uint32, out *fuse.EntryOut) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	inode, h, flags, errno := n.LoopbackNode.Create(ctx, name, flags, mode, out)
	if errno != 0 {
		return nil, nil, 0, errno
	}
	return inode, &failingFile{h.(*fs.LoopbackFile), n.folder, inode}, flags, 0
}

type failingFile struct {
	*fs.LoopbackFile
	folder *Folder
	inode  *fs.Inode
}

// PassthroughFd keeps the kernel from using the file below.
func (f *failingFile) PassthroughFd() (int, bool) { return 0, false }

func (f *failingFile) Read(ctx context.Context, to []byte, at int64) (fuse.ReadResult, syscall.Errno) {
	if errno := f.folder.check(Read, f.inode); errno != 0 {
		return nil, errno
	}
	return f.LoopbackFile.Read(ctx, to, at)
}

func (f *failingFile) Write(ctx context.Context, data []byte, at int64) (uint32, syscall.Errno) {
	if errno := f.folder.check(Write, f.inode); errno != 0 {
		return 0, errno
	}
	return f.LoopbackFile.Write(ctx, data, at)
}

func (f *failingFile) Fsync(ctx context.Context, flags uint32) syscall.Errno {
	if errno := f.folder.check(Sync, f.inode); errno != 0 {
		return errno
	}
	return f.LoopbackFile.Fsync(ctx, flags)
}

func (f *failingFile) Allocate(ctx context.Context, at, size uint64, mode uint32) syscall.Errno {
	if errno := f.folder.check(Grow, f.inode); errno != 0 {
		return errno
	}
	return f.LoopbackFile.Allocate(ctx, at, size, mode)
}
