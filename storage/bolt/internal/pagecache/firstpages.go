package pagecache

import (
	"os"
	"runtime"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// FirstPages are the two pages of the file with which each transaction begins. bbolt reads them while it
// holds its locks, and after a fault it would keep them for ever.
type FirstPages []byte

// MapFirstPages maps the first pages of a file.
func MapFirstPages(f *os.File) (FirstPages, error) {
	p, err := unix.Mmap(int(f.Fd()), 0, 2*pages.Size, unix.PROT_READ, unix.MAP_SHARED)
	return p, os.NewSyscallError("mmap", err)
}

// Touch reads both pages, so that they are in memory when bbolt needs them. It panics if the disk cannot
// deliver them (see package guard).
func (p FirstPages) Touch() {
	if p != nil {
		runtime.KeepAlive(p[0] + p[pages.Size])
	}
}

// Unmap ends the mapping. p may be nil.
func (p FirstPages) Unmap() error {
	if p == nil {
		return nil
	}
	return os.NewSyscallError("munmap", unix.Munmap(p))
}
