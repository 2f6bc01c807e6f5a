package e2e

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/decred/dcrd/dcrec/secp256k1/v4/ecdsa"
	"golang.org/x/sys/unix"
)

// syncTime returns the time of one fdatasync after a page was written.
func syncTime(b testing.TB) time.Duration {
	b.Helper()
	const n = 300
	_, synced := writeTime(b, 4096, n)
	return synced
}

// writeTime returns the average time to write size bytes into allocated space, and
// the time of the fdatasync after it.
func writeTime(b testing.TB, size, n int) (written, synced time.Duration) {
	b.Helper()
	f, err := os.Create(filepath.Join(b.TempDir(), "f"))
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	places := min(200, max(1, 64<<20/size))
	if err := unix.Fallocate(int(f.Fd()), 0, 0, int64(places*size)); err != nil {
		b.Fatal(err)
	}
	content := bytes.Repeat([]byte("A"), size)
	for i := range n {
		start := time.Now()
		if _, err := f.WriteAt(content, int64(i%places*size)); err != nil {
			b.Fatal(err)
		}
		between := time.Now()
		if err := unix.Fdatasync(int(f.Fd())); err != nil {
			b.Fatal(err)
		}
		written, synced = written+between.Sub(start), synced+time.Since(between)
	}
	return written / time.Duration(n), synced / time.Duration(n)
}

// verifyTime returns the time of one secp256k1 verification on one core.
func verifyTime(b testing.TB) time.Duration {
	b.Helper()
	const n = 500
	w, digest := newWallet(b), sha256.Sum256([]byte("a challenge"))
	signature, key := ecdsa.Sign(w.key, digest[:]), w.key.PubKey()
	start := time.Now()
	for range n {
		if !signature.Verify(digest[:], key) {
			b.Fatal("a good signature does not verify")
		}
	}
	return time.Since(start) / n
}

// processorTime returns the processor time that the relay has used.
func (r *relay) processorTime(b testing.TB) time.Duration {
	b.Helper()
	return processorTime(b, r.cmd.Process.Pid)
}

// processorTime returns the processor time that a process has used.
func processorTime(b testing.TB, pid int) time.Duration {
	b.Helper()
	return clockTime(b, int32(^pid<<3|2)) // see clock_getcpuclockid(3)
}

// ownProcessorTime returns the processor time that this process, the load, has
// used.
func ownProcessorTime(b testing.TB) time.Duration {
	b.Helper()
	return clockTime(b, unix.CLOCK_PROCESS_CPUTIME_ID)
}

func clockTime(b testing.TB, clock int32) time.Duration {
	b.Helper()
	var ts unix.Timespec
	if err := unix.ClockGettime(clock, &ts); err != nil {
		b.Fatal(err)
	}
	return time.Duration(ts.Nano())
}

// writtenBytes returns how many bytes a process has caused to be written to a disk.
func writtenBytes(b testing.TB, pid int) int64 {
	b.Helper()
	io, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	if err != nil {
		b.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(io), "\nwrite_bytes: ")
	text, _, _ := strings.Cut(rest, "\n")
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		b.Fatal(err)
	}
	return n
}

// mebibytes converts bytes to MiB for a report.
func mebibytes(bytes int64) float64 { return float64(bytes) / (1 << 20) }

// peakUntil returns the highest anonymous memory of the relay until done is closed.
func (r *relay) peakUntil(t testing.TB, done <-chan struct{}) (peak int64) {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		peak = max(peak, r.anonymous(t))
		select {
		case <-done:
			return peak
		case <-tick.C:
		}
	}
}

// anonymous returns the relay's RssAnon in bytes. It does not count mapped files.
func (r *relay) anonymous(t testing.TB) int64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", r.cmd.Process.Pid))
	if err != nil {
		t.Error(err)
		return 0
	}
	lines := bufio.NewScanner(bytes.NewReader(status))
	for lines.Scan() {
		if kib, ok := strings.CutPrefix(lines.Text(), "RssAnon:"); ok {
			n, err := strconv.ParseInt(strings.Fields(kib)[0], 10, 64)
			if err != nil {
				t.Error(err)
			}
			return n << 10
		}
	}
	t.Error("no RssAnon in /proc")
	return 0
}

// peakDuring runs work and returns the relay's highest anonymous memory meanwhile,
// in bytes.
func peakDuring(b testing.TB, r *relay, work func()) (peak int64) {
	b.Helper()
	var watch sync.WaitGroup
	done := make(chan struct{})
	watch.Go(func() { peak = r.peakUntil(b, done) })
	defer watch.Wait()
	defer close(done)
	work()
	return peak
}
