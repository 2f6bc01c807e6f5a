package traffic

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestWritesBeginAgainAtMidnight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var written atomic.Int64
		written.Store(100) // these bytes precede the first call
		w := NewWrites()
		w.read = func() (int64, error) { return written.Load(), nil }
		started := time.Now()
		ctx, cancel := context.WithCancel(t.Context())
		go w.Run(ctx)
		defer cancel()
		if got := w.Today(); *got != (status.Written{Bytes: 100, Since: started}) {
			t.Errorf("Today = %+v, want 100 bytes since %v", got, started)
		}
		tomorrow := midnight(started).AddDate(0, 0, 1)
		time.Sleep(tomorrow.Sub(started) - time.Second)
		written.Store(150)
		if got := w.Today(); got.Bytes != 150 {
			t.Errorf("Today = %+v before midnight, want 150 bytes", got)
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		written.Store(170) // nobody has asked since midnight
		if got := w.Today(); *got != (status.Written{Bytes: 20, Since: tomorrow}) {
			t.Errorf("Today = %+v after midnight, want 20 bytes since %v", got, tomorrow)
		}
	})
}

func TestWritesWithoutACounter(t *testing.T) {
	w := NewWrites()
	w.read = func() (int64, error) { return 0, errors.New("no such file") }
	if got := w.Today(); got != nil {
		t.Errorf("Today = %+v, want nil", got)
	}
}

func TestTheKernelCountsWrites(t *testing.T) {
	w := NewWrites()
	before := w.Today()
	if err := os.WriteFile(filepath.Join(t.TempDir(), "f"), make([]byte, 1<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	after := w.Today()
	if before == nil || after == nil {
		t.Fatal("the kernel does not count what a process writes")
	}
	// A file system in memory does not count.
	if n := after.Bytes - before.Bytes; n != 0 && n < 1<<20 {
		t.Errorf("%d bytes more after a file of 1 MiB", n)
	}
}
