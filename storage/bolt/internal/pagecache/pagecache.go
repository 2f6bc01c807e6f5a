// Package pagecache controls which pages of a bbolt file the system has in memory.
//
// It does not know what the pages contain.
package pagecache

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// Drop makes the system forget what it has cached of a file that no process uses, so that the
// next reader sees what is on the disk. Pages that wait to be written are written first.
func Drop(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if inMemory(f) {
		return nil
	}
	for range 10 {
		// The first sync after a failure may report it again. The pages are then marked as written.
		errSync := unix.Fdatasync(int(f.Fd()))
		if err := unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED); err != nil {
			return fmt.Errorf("dropping the cached pages: %w", err)
		}
		cached, err := cachedPages(f)
		if err != nil || cached == 0 {
			return err
		}
		if errSync != nil {
			continue
		}
		time.Sleep(10 * time.Millisecond) // pages that are being written cannot be dropped
	}
	return errors.New("the system does not drop the cached pages of the file")
}

// inMemory reports whether the page cache is the only place that has the file.
func inMemory(f *os.File) bool {
	var st unix.Statfs_t
	err := unix.Fstatfs(int(f.Fd()), &st)
	return err == nil && (uint32(st.Type) == unix.TMPFS_MAGIC || uint32(st.Type) == unix.RAMFS_MAGIC)
}

// cachedPages returns how many pages of a file are in the page cache.
func cachedPages(f *os.File) (n int, err error) {
	st, err := f.Stat()
	if err != nil {
		return 0, err
	}
	data, err := unix.Mmap(int(f.Fd()), 0, int(st.Size()), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return 0, os.NewSyscallError("mmap", err)
	}
	defer unix.Munmap(data)
	cached := make([]byte, len(data)/os.Getpagesize()+1)
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&data[0])), uintptr(len(data)), uintptr(unsafe.Pointer(&cached[0])))
	if errno != 0 {
		return 0, os.NewSyscallError("mincore", errno)
	}
	for _, c := range cached {
		n += int(c & 1)
	}
	return n, nil
}

// ReadAhead asks the system to read a large value of a mapped file in one request, and returns the value. bbolt turns
// reading ahead off, so the disk would get one request for each page. The next piece of a body usually follows, and is
// read too.
func ReadAhead(value []byte) []byte {
	if len(value) > 2*pages.Size {
		start := uintptr(unsafe.Pointer(&value[0])) &^ uintptr(os.Getpagesize()-1)
		unix.Syscall(unix.SYS_MADVISE, start, uintptr(readAheadBytes), unix.MADV_WILLNEED) // it is only advice
	}
	return value
}

// readAheadBytes is what Linux reads ahead by default.
const readAheadBytes = 128 << 10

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
