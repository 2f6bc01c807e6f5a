// Package diskspace allocates disk blocks for a bbolt file before a commit writes to it, and keeps a part of the file
// free for removals.
//
// It does not know what the file contains, nor how many pages a change needs.
package diskspace

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskwatch"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/internal/disk"
)

const (
	// reserveBytes is the free space in the file that deposits never use, so that a
	// removal can always write its pages, and thereby free others.
	reserveBytes = 2 << 20

	// MinGrowth and MaxGrowth limit a step by which the file grows, which is an eighth of its size.
	MinGrowth, MaxGrowth = 1 << 20, 16 << 20
)

// Space allocates disk space for the file before a commit writes to it. By itself bbolt
// extends the file without allocating disk blocks, so on a full disk even a removal can
// fail (docs/dev/storage.md).
type Space struct {
	Floor    int64 // bytes of the disk's free space that deposits leave to others
	MapLimit int64 // New sets it to the result of the function MapLimit
	// Watch times the calls to the disk. It may be nil.
	Watch *diskwatch.Watch

	mu   sync.RWMutex // guards file against Open; the writer may read it without mu
	file *os.File     // the store's file, opened a second time

	// Only the writer changes these. Other goroutines read them in Ready.
	size       atomic.Int64            // bytes of the file, all allocated
	used       atomic.Int64            // bytes of the file up to the last page that bbolt has used
	free       atomic.Int64            // bytes in free pages below used
	fragmented atomic.Int64            // free when it last had no run long enough for a deposit; 0 if it had
	refused    atomic.Pointer[refusal] // nil if the last allocation has worked

	// For WriteAhead; used by the writer only.
	lastUsed int64 // the value of used at its last call
	zeroed   int64 // end of the zeros that it has written
}

// New opens the file at path. Deposits leave floor bytes of the disk free.
func New(path string, floor int64) (*Space, error) {
	d := &Space{Floor: floor, MapLimit: MapLimit()}
	return d, d.Open(path)
}

// ForReading is like New, for a file that is only measured.
func ForReading(path string) (*Space, error) {
	d := &Space{}
	return d, d.open(path, os.O_RDONLY)
}

// Open opens the file at path in place of the present one.
func (d *Space) Open(path string) error { return d.open(path, os.O_RDWR) }

func (d *Space) open(path string, flag int) error {
	f, err := os.OpenFile(path, flag, 0)
	if err != nil {
		return err
	}
	st, err := f.Stat()
	if err != nil {
		return errors.Join(err, f.Close())
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.file != nil {
		err = d.file.Close()
	}
	d.file = f
	d.size.Store(st.Size())
	d.fragmented.Store(0)
	d.lastUsed, d.zeroed = 0, 0
	return err
}

// File returns the open file. It changes with Open, which only the writer calls.
func (d *Space) File() *os.File { return d.file }

// Size returns the size of the file in bytes.
func (d *Space) Size() int64 { return d.size.Load() }

// Close closes the file.
func (d *Space) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.file.Close()
}

// FillHoles allocates disk blocks for the present size of the file, which has holes if
// bbolt has just created it or it has been copied. The content stays as it is.
func (d *Space) FillHoles() error {
	err := unix.Fallocate(int(d.file.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, d.size.Load())
	if unsupported(err) {
		return nil
	}
	return err
}

// unsupported reports whether the file system cannot allocate space in advance.
func unsupported(err error) bool {
	return errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.ENOSYS)
}

// Measure records how much of the file bbolt uses.
func (d *Space) Measure(db *bbolt.DB) error {
	d.free.Store(int64(db.Stats().FreePageN) * pages.Size)
	return db.View(func(tx *bbolt.Tx) error {
		d.used.Store(tx.Size())
		return nil
	})
}

// FreeBytes returns how much of the file deposits can use.
func (d *Space) FreeBytes() int64 {
	return max(0, d.size.Load()-d.used.Load()+d.free.Load()-reserveBytes)
}

// Reserve makes space for deposits that need pageCount pages, and returns the size up to
// which bbolt may fill the file for them. It returns the error of Grow if the file has not
// enough free space either.
func (d *Space) Reserve(pageCount int64) (maxSize int64, err error) {
	need := pageCount * pages.Size
	if err := d.Grow(need); err != nil && !d.fitsInside(need) {
		return 0, err
	}
	return max(d.size.Load()-reserveBytes, 1), nil // 0 would mean no limit
}

// fitsInside reports whether the file has need bytes free without growing.
func (d *Space) fitsInside(need int64) bool {
	free, fragmented := d.free.Load(), d.fragmented.Load()
	return free+d.size.Load()-d.used.Load() >= need+reserveBytes && (fragmented == 0 || free > fragmented+need)
}

// SetFragmented records that the free pages have no run that is long enough for a deposit.
func (d *Space) SetFragmented() { d.fragmented.Store(max(d.free.Load(), 1)) }

// Grow extends the file, if necessary, until need bytes are free after those that bbolt
// uses. The error is storage.ErrDiskFull, or a Failure.
func (d *Space) Grow(need int64) error {
	size := d.size.Load()
	least := d.used.Load() + need + reserveBytes
	if least <= size {
		return nil
	}
	if !CanMap(size, least, d.MapLimit) {
		return ErrAddressSpace
	}
	step := min(max(size/8, MinGrowth), MaxGrowth)
	for _, want := range []int64{max(least, size+step), least} {
		if !CanMap(size, want, d.MapLimit) {
			continue
		}
		if err := d.extend(size, want); !errors.Is(err, storage.ErrDiskFull) {
			return err
		}
	}
	return fmt.Errorf("growing the store by %d KiB: %w", (least-size)>>10, storage.ErrDiskFull)
}

// extend makes the file grow from one size to another, or leaves it as it is.
func (d *Space) extend(from, to int64) error {
	if err := d.CheckDisk(to - from); errors.Is(err, storage.ErrDiskFull) {
		return err
	} else if err != nil {
		return d.refuse(to-from, err)
	}
	defer d.Watch.Begin(to - from)()
	if err := d.allocate(from, to); err != nil {
		// A failed allocation may have extended the file by a part.
		return d.refuse(to-from, cmp.Or(d.file.Truncate(from), err))
	}
	d.fragmented.Store(0)
	d.refused.Store(nil)
	d.size.Store(to)
	return nil
}

// CheckDisk returns storage.ErrDiskFull if the disk has fewer free bytes above its floor.
func (d *Space) CheckDisk(bytes int64) error {
	free, limited, err := d.DiskFree()
	if err != nil {
		return err
	}
	if limited && bytes > free-d.Floor {
		return storage.ErrDiskFull
	}
	return nil
}

// DiskFree returns how many bytes of the disk are free for this process. It reports false for a file
// system without a size, such as the one that OpenMemory uses.
func (d *Space) DiskFree() (free int64, limited bool, err error) {
	defer d.Watch.Begin(0)()
	d.mu.RLock()
	defer d.mu.RUnlock()
	if free, limited, err = disk.Free(d.file); err != nil {
		return 0, false, fmt.Errorf("reading the disk's free space: %w", err)
	}
	return free, limited, nil
}

// allocate extends the file and allocates disk blocks for the new part.
func (d *Space) allocate(from, to int64) error {
	err := unix.Fallocate(int(d.file.Fd()), 0, from, to-from)
	for errors.Is(err, unix.EINTR) { // tmpfs gives up at any signal
		err = unix.Fallocate(int(d.file.Fd()), 0, from, to-from)
	}
	if !unsupported(err) {
		return err
	}
	zeros := make([]byte, 256<<10)
	for at := from; at < to; at += int64(len(zeros)) {
		if _, err := d.file.WriteAt(zeros[:min(int64(len(zeros)), to-at)], at); err != nil {
			return err
		}
	}
	return nil
}

// Ready returns nil if there is space for a deposit of need bytes now.
func (d *Space) Ready(need int64) error {
	if err := d.failure(); err != nil {
		return err
	}
	short := d.used.Load() + need + reserveBytes - d.size.Load()
	if short <= 0 || d.fitsInside(need) {
		return nil
	}
	if size := d.size.Load(); !CanMap(size, size+short, d.MapLimit) {
		return ErrAddressSpace
	}
	if r := d.refused.Load(); r != nil && short >= r.bytes {
		return storage.ErrDiskFull
	}
	return d.CheckDisk(short)
}

const (
	// smallStep is the most by which a commit may extend the used part of the file for WriteAhead to be worth it.
	smallStep = 32 << 10
	// aheadBytes is how many zeros WriteAhead keeps behind the used part at most.
	aheadBytes = 256 << 10
)

// WriteAhead writes zeros behind the used bytes of a transaction, if the file fills in small steps. The first write to an allocated
// block makes the file system sync its own records too, and one commit then pays that for many. It must be called
// before the commit, which syncs the zeros.
func (d *Space) WriteAhead(used int64) error {
	step, isFirst := used-d.lastUsed, d.lastUsed == 0
	d.lastUsed = used
	if isFirst || step <= 0 || step > smallStep || d.zeroed >= used+smallStep || d.CheckDisk(aheadBytes) != nil {
		return nil
	}
	// After a larger write, Linux would cache the pages in one piece, and could write all of it for each change.
	zeros := make([]byte, pages.Size)
	for d.zeroed = max(d.zeroed, used); d.zeroed+pages.Size <= min(used+aheadBytes, d.size.Load()); d.zeroed += pages.Size {
		if _, err := d.file.WriteAt(zeros, d.zeroed); err != nil {
			return err
		}
	}
	return nil
}
