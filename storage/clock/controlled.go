//go:build testclock

package clock

import (
	"fmt"
	"os"
	"sync/atomic"
	"time"
	"unsafe" // for go:linkname too

	"golang.org/x/sys/unix"
)

// System is a clock that a test controls through a file while the program runs. It exists only in programs that
// are built with the tag testclock. Their standard library is changed too: time.Now adds wallOffset
// (appliance/internal/tests/e2e/helper_clock_test.go).
type System struct{}

// control is the content of the file that the variable HOLDMAIL_TEST_CLOCK names.
type control struct {
	wallOffset    int64 // seconds by which the wall clock is wrong
	elapsedOffset int64 // nanoseconds to add to the time since boot
	boot          int64 // number of this boot
	synced        int64 // 1 if the wall clock counts as synchronised
}

var controlled = openControl(os.Getenv("HOLDMAIL_TEST_CLOCK"))

//go:linkname wallOffset time.wallOffset
var wallOffset *int64

// openControl maps the file, so that a change takes effect at once.
func openControl(path string) *control {
	file, err := os.Open(path)
	if err != nil {
		panic("clock: this program is for tests: " + err.Error())
	}
	defer file.Close()
	page, err := unix.Mmap(int(file.Fd()), 0, int(unsafe.Sizeof(control{})), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		panic("clock: " + err.Error())
	}
	c := (*control)(unsafe.Pointer(&page[0]))
	wallOffset = &c.wallOffset
	return c
}

// Now returns the wall-clock time.
func (System) Now() time.Time { return time.Now() }

// Elapsed returns the time since boot.
func (System) Elapsed() time.Duration {
	return sinceBoot() + time.Duration(atomic.LoadInt64(&controlled.elapsedOffset))
}

// Boot returns the name of the boot.
func (System) Boot() string { return fmt.Sprint("test boot ", atomic.LoadInt64(&controlled.boot)) }

// Synced reports whether the wall clock counts as synchronised.
func (System) Synced() bool { return atomic.LoadInt64(&controlled.synced) == 1 }
