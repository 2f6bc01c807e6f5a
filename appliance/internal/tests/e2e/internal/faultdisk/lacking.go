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

// Lacks describes a FUSE disk that refuses some calls. The zero value refuses none.
type Lacks struct {
	Chmod       syscall.Errno // the answer to chmod
	FolderSync  syscall.Errno // the answer to the sync of a folder
	SharedRead  syscall.Errno // the answer to reading a file that is open for writing
	Permissions bool          // each new file has mode 0755, as on FAT
}

// Mount mounts an empty disk until the test ends, and returns its folder. This process must not map its files, because
// it serves them.
func (l Lacks) Mount(t testing.TB) string {
	t.Helper()
	root := &fs.LoopbackRoot{Path: t.TempDir()}
	root.RootNode = &lackingNode{LoopbackNode: &fs.LoopbackNode{RootData: root}, lacks: l}
	dir := t.TempDir()
	serveFUSE(t, dir, root.RootNode)
	return dir
}

type lackingNode struct {
	*fs.LoopbackNode
	lacks Lacks

	mu      sync.Mutex // guards writers
	writers int
}

// WrapChild gives all files and folders the same lacks.
func (n *lackingNode) WrapChild(_ context.Context, child fs.InodeEmbedder) fs.InodeEmbedder {
	return &lackingNode{LoopbackNode: child.(*fs.LoopbackNode), lacks: n.lacks}
}

func (n *lackingNode) Setattr(ctx context.Context, f fs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	if _, isChmod := in.GetMode(); isChmod && n.lacks.Chmod != 0 {
		return n.lacks.Chmod
	}
	return n.LoopbackNode.Setattr(ctx, f, in, out)
}

func (n *lackingNode) OpendirHandle(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	h, flags, errno := n.LoopbackNode.OpendirHandle(ctx, flags)
	if errno != 0 || n.lacks.FolderSync == 0 {
		return h, flags, errno
	}
	return &unsyncedFolder{h.(openFolder), n.lacks.FolderSync}, flags, 0
}

func (n *lackingNode) Open(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	h, fuseFlags, errno := n.LoopbackNode.Open(ctx, flags)
	if errno != 0 {
		return nil, 0, errno
	}
	return n.opened(h, flags), fuseFlags, 0
}

func (n *lackingNode) Create(ctx context.Context, name string, flags, mode uint32, out *fuse.EntryOut) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	if n.lacks.Permissions {
		mode |= 0o755
	}
	inode, h, fuseFlags, errno := n.LoopbackNode.Create(ctx, name, flags, mode, out)
	if errno != 0 {
		return nil, nil, 0, errno
	}
	return inode, inode.Operations().(*lackingNode).opened(h, flags), fuseFlags, 0
}

func (n *lackingNode) opened(h fs.FileHandle, flags uint32) *lackingFile {
	f := &lackingFile{LoopbackFile: h.(*fs.LoopbackFile), node: n}
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		f.writes = 1
	}
	n.addWriters(f.writes)
	return f
}

// addWriters returns the new number of writers.
func (n *lackingNode) addWriters(more int) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.writers += more
	return n.writers
}

type lackingFile struct {
	*fs.LoopbackFile
	node   *lackingNode
	writes int // 1 if it is open for writing
}

// PassthroughFd keeps the kernel from using the file below.
func (f *lackingFile) PassthroughFd() (int, bool) { return 0, false }

func (f *lackingFile) Read(ctx context.Context, to []byte, at int64) (fuse.ReadResult, syscall.Errno) {
	if errno := f.node.lacks.SharedRead; errno != 0 && f.node.addWriters(0) > 0 {
		return nil, errno
	}
	return f.LoopbackFile.Read(ctx, to, at)
}

func (f *lackingFile) Release(ctx context.Context) syscall.Errno {
	f.node.addWriters(-f.writes)
	return f.LoopbackFile.Release(ctx)
}

type openFolder interface {
	fs.FileReaddirenter
	fs.FileSeekdirer
	fs.FileReleasedirer
}

type unsyncedFolder struct {
	openFolder
	answer syscall.Errno
}

func (f *unsyncedFolder) Fsyncdir(context.Context, uint32) syscall.Errno { return f.answer }
