package e2e

import (
	"testing"
	"time"
)

// The benchmarks in this file put a relay under load over HTTP. Load and relay
// share the machine's processors. On a larger machine, "taskset -c 0,1 go test"
// gives them two. The benchmarks report the µs of processor time per operation for
// both, and as peak-MiB the highest anonymous memory of the relay.
//
// The limit that a share is of: a small batch syncs once and a large one twice, so with
// as many deposits under way as there are connections, connections/(syncs × fdatasync) a second;
// for pickup loops that, or as many times as one core can verify two signatures.

// engines are the storage engines.
func engines() []string { return []string{"bolt", "memory"} }

// startWide starts a relay with caps that no benchmark reaches.
func startWide(b testing.TB, engine string) *relay {
	b.Helper()
	return startRelay(b, wide("ARCHON_DIDCOMM_DB="+engine)...)
}

// BenchmarkDeposit measures deposits that are spread over many mailboxes.
func BenchmarkDeposit(b *testing.B) {
	for _, engine := range engines() {
		for _, tt := range []struct {
			name                          string
			size, conns, mailboxes, syncs int
		}{
			{"1 KiB", 1 << 10, 16, 1000, 1},
			{"16 KiB", 16 << 10, 16, 1000, 2},
			{"4 MiB", 4 << 20, 8, 16, 2},
		} {
			b.Run(engine+"/"+tt.name, func(b *testing.B) {
				r, mail := startWide(b, engine), newMailing(b, tt.size, tt.mailboxes)
				f := syncTime(b)
				rate := r.underLoad(b, "deposits", tt.conns, mail.deposit)
				if err := mail.checkStored(b, r, b.N); err != nil {
					b.Fatal(err)
				}
				b.ReportMetric(rate*float64(tt.size)/(1<<20), "MiB/s")
				if engine == "bolt" {
					f = (f + syncTime(b)) / 2
					reportDisk(b, f, tt.size)
					b.ReportMetric(100*rate*float64(tt.syncs)*f.Seconds()/float64(tt.conns), "%-of-limit")
				}
			})
		}
	}
}

// reportDisk reports the limits of the disk: f, the time of one fdatasync, and how
// many bodies it can write.
func reportDisk(b *testing.B, f time.Duration, size int) {
	written, synced := writeTime(b, size, 30)
	b.ReportMetric(float64(f.Microseconds()), "fdatasync-µs")
	b.ReportMetric(float64(size)/(1<<20)/(written+synced).Seconds(), "plain-file-MiB/s")
}

// BenchmarkChallenge measures requests for a challenge.
func BenchmarkChallenge(b *testing.B) {
	for _, engine := range engines() {
		b.Run(engine, func(b *testing.B) {
			startWide(b, engine).underLoad(b, "challenges", 16, func(c *connection, _ int) error {
				_, err := c.challenge()
				return err
			})
		})
	}
}

// BenchmarkPickup measures loops of challenge, fetch, challenge and remove. Each
// loop is for another owner, whose mailbox holds one message of 1 KiB. The deposits
// are not part of the time. The two signatures are, and count as load.
func BenchmarkPickup(b *testing.B) {
	for _, engine := range engines() {
		b.Run(engine, func(b *testing.B) {
			r, owners := startWide(b, engine), make([]wallet, b.N)
			for i := range owners {
				owners[i] = newWallet(b)
			}
			share(b, r.connections(b, 16), b.N, func(c *connection, i int) error {
				return c.deposit(envelope(1<<10, "waiting", owners[i]))
			})
			f, v := syncTime(b), verifyTime(b)
			rate := r.underLoad(b, "loops", 16, func(c *connection, i int) error { return c.pickUp(owners[i]) })
			limit := 1 / (2 * v.Seconds())
			if engine == "bolt" {
				f = (f + syncTime(b)) / 2
				limit = min(limit, 16/f.Seconds())
				b.ReportMetric(float64(f.Microseconds()), "fdatasync-µs")
			}
			b.ReportMetric(float64(v.Microseconds()), "verify-µs")
			b.ReportMetric(100*rate/limit, "%-of-limit")
		})
	}
}

// underLoad times b.N calls of do over conns connections, and returns the calls per
// second.
func (r *relay) underLoad(b *testing.B, what string, conns int, do func(c *connection, i int) error) (rate float64) {
	b.Helper()
	connections := r.connections(b, conns)
	relays, loads := r.processorTime(b), ownProcessorTime(b)
	b.ResetTimer()
	peak := peakDuring(b, r, func() {
		share(b, connections, b.N, do)
		b.StopTimer()
	})
	relays, loads = r.processorTime(b)-relays, ownProcessorTime(b)-loads

	rate = float64(b.N) / b.Elapsed().Seconds()
	b.ReportMetric(rate, what+"/s")
	b.ReportMetric(float64(relays.Microseconds())/float64(b.N), "relay-µs")
	b.ReportMetric(float64(loads.Microseconds())/float64(b.N), "load-µs")
	b.ReportMetric(mebibytes(peak), "peak-MiB")
	b.ReportMetric(0, "ns/op") // the rate says it
	return rate
}
