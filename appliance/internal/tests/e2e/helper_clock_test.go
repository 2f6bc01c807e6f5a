//go:build slow

package e2e

import (
	encoding "encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// boardClock is the clock of a board, which a test sets while the relay runs. The program of the relay is
// built for it: its whole standard library sees the wrong time.
type boardClock struct {
	file    *os.File // as storage/clock/controlled.go reads it
	wall    time.Duration
	elapsed time.Duration
	boots   int64
	synced  bool
}

// newBoard returns a relay that is not started yet, on a board with a clock that is right and not synchronised.
func newBoard(t testing.TB, env ...string) (*relay, *boardClock) {
	t.Helper()
	r := newRelay(t, env...)
	return r, moveToBoard(t, r)
}

// moveToBoard gives a relay that does not run the clock of a board.
func moveToBoard(t testing.TB, r *relay) *boardClock {
	t.Helper()
	program, err := boardBinary()
	if err != nil {
		t.Fatal(err)
	}
	c := newBoardClock(t)
	r.Run = []string{program}
	r.Env = append(r.Env, "HOLDMAIL_TEST_CLOCK="+c.file.Name())
	return c
}

// newBoardClock returns a clock that is right and not synchronised.
func newBoardClock(t testing.TB) *boardClock {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "clock"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	c := &boardClock{file: file}
	c.write(t)
	return c
}

// set sets the wall clock. Only NTP makes it synchronised.
func (c *boardClock) set(t testing.TB, now time.Time, synced bool) {
	t.Helper()
	c.wall, c.synced = time.Until(now).Round(time.Second), synced
	c.write(t)
}

// pass lets time pass while the board runs.
func (c *boardClock) pass(t testing.TB, d time.Duration) {
	t.Helper()
	c.wall, c.elapsed = c.wall+d, c.elapsed+d
	c.write(t)
}

// reboot begins a new boot at the given wall-clock time. The relay must not run.
func (c *boardClock) reboot(t testing.TB, now time.Time) {
	t.Helper()
	var running unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &running); err != nil {
		t.Fatal(err)
	}
	c.boots++
	c.elapsed = 10*time.Second - time.Duration(running.Nano())
	c.set(t, now, false)
}

// write writes the file. The clock never counts as synchronised while the rest changes.
func (c *boardClock) write(t testing.TB) {
	t.Helper()
	synced := int64(0)
	if c.synced {
		synced = 1
	}
	var err error
	put := func(place, value int64) {
		if _, errWrite := c.file.WriteAt(encoding.NativeEndian.AppendUint64(nil, uint64(value)), 8*place); errWrite != nil {
			err = errWrite
		}
	}
	put(3, 0)
	put(0, int64(c.wall/time.Second))
	put(1, int64(c.elapsed))
	put(2, c.boots)
	put(3, synced)
	if err != nil {
		t.Fatal(err)
	}
}

// boardBinary builds holdmail with the clock of a board, and returns its path.
var boardBinary = sync.OnceValues(func() (string, error) {
	folder := filepath.Dir(binary)
	overlay, err := changeTimeNow(folder)
	if err != nil {
		return "", fmt.Errorf("changing time.Now: %w", err)
	}
	path := filepath.Join(folder, "holdmail-board")
	return path, build(path, "CGO_ENABLED=0", "GOFLAGS="+os.Getenv("GOFLAGS")+" -tags=testclock -overlay="+overlay)
})

// changeTimeNow makes a copy of the package time in which Now adds an offset. It returns the file that tells the
// compiler to use it.
func changeTimeNow(folder string) (overlay string, err error) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return "", err
	}
	original := filepath.Join(strings.TrimSpace(string(root)), "src", "time", "time.go")
	source, err := os.ReadFile(original)
	if err != nil {
		return "", err
	}
	const reading = "func Now() Time {\n\tsec, nsec, mono := runtimeNow()\n"
	before, after, ok := strings.Cut(string(source), reading)
	if !ok {
		return "", fmt.Errorf("%s has changed: Now does not begin as expected", original)
	}
	changed := before + reading + "\tif wallOffset != nil {\n\t\tsec += *wallOffset\n\t}\n" + after +
		"\n//go:linkname wallOffset\nvar wallOffset *int64 // seconds\n"
	copied := filepath.Join(folder, "time.go")
	if err := os.WriteFile(copied, []byte(changed), 0o600); err != nil {
		return "", err
	}
	text, err := json.Marshal(map[string]any{"Replace": map[string]string{original: copied}})
	if err != nil {
		return "", err
	}
	overlay = filepath.Join(folder, "overlay.json")
	return overlay, os.WriteFile(overlay, text, 0o600)
}
