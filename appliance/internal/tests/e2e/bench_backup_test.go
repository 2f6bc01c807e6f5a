package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// BenchmarkDepositDuringBackup measures how long one sender waits for each deposit, with backups one after
// the other and without. The relay holds 200 MiB of mail. The median hides what a backup does, so the
// benchmark reports the slowest deposits.
func BenchmarkDepositDuringBackup(b *testing.B) {
	for _, size := range []int{1 << 10, 256 << 10} {
		r := newRelay(b, wide()...)
		fillStore(b, r, size)
		r.start(b)
		for _, backups := range []bool{false, true} {
			b.Run(fmt.Sprintf("mail of %d KiB/backups %v", size>>10, backups), func(b *testing.B) {
				ctx, stop := context.WithCancel(b.Context())
				var g sync.WaitGroup
				var took []time.Duration
				if backups {
					g.Go(func() { took = r.backUpUntil(ctx, b) })
				}
				one, owner := r.connections(b, 1)[0], newWallet(b)
				var waits []time.Duration
				for b.Loop() {
					packed := envelope(1<<10, fmt.Sprint(len(waits)), owner)
					start := time.Now()
					if err := one.deposit(packed); err != nil {
						b.Fatal(err)
					}
					waits = append(waits, time.Since(start))
				}
				stop()
				g.Wait()
				slices.Sort(waits)
				b.ReportMetric(waits[len(waits)/2].Seconds()*1000, "median-ms")
				b.ReportMetric(waits[len(waits)*99/100].Seconds()*1000, "p99-ms")
				b.ReportMetric(waits[len(waits)-1].Seconds()*1000, "max-ms")
				if len(took) > 0 {
					b.ReportMetric(slices.Max(took).Seconds(), "backup-s")
				}
			})
		}
		r.stop(b)
	}
}

// backUpUntil makes at least one backup, and others until ctx ends. It returns how long each took.
func (r *relay) backUpUntil(ctx context.Context, b *testing.B) (took []time.Duration) {
	path := filepath.Join(b.TempDir(), "backup")
	for len(took) == 0 || ctx.Err() == nil {
		start := time.Now()
		if out, err := r.command("backup", path).CombinedOutput(); err != nil {
			b.Errorf("%v\n%s", err, out)
			return took
		}
		took = append(took, time.Since(start))
		if err := os.Remove(path); err != nil {
			b.Error(err)
		}
	}
	return took
}

// fillStore puts 200 MiB of mail into the file of a relay that is not running.
func fillStore(b *testing.B, r *relay, size int) {
	b.Helper()
	store := openStore(b, r)
	defer store.Close()
	var g sync.WaitGroup
	for sender := range 128 {
		g.Go(func() {
			for n := range 200 << 20 / size / 128 {
				e := storage.Envelope{Recipients: []string{fmt.Sprint("owner ", sender, n%50)}, Body: make([]byte, size)}
				if _, err := store.Mailbox().Add(b.Context(), e); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	g.Wait()
}
