package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// BenchmarkWaiters reports the anonymous memory that 1,000 waiting fetches need,
// with their plain HTTP connections. The value busy is measured after 3,000 other
// calls. At the end a deposit answers each fetch.
func BenchmarkWaiters(b *testing.B) {
	const waiters = 1000
	for b.Loop() {
		r := waitersRelay(b, "bolt", waiters)
		wallets, connections, idle := r.fillWithWaiters(b, waiters)
		b.ReportMetric(mebibytes(r.anonymous(b)-idle), "1000-waiters-MiB")
		for range 3000 {
			challenge(b, r)
		}
		b.ReportMetric(mebibytes(r.anonymous(b)-idle), "busy-MiB")
		for i, c := range connections {
			mustDeposit(b, r, envelope(1<<10, "mail", wallets[i]))
			if _, err := c.receive(); err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric(0, "ns/op") // it holds the start, too
		r.stop(b)
	}
}

// BenchmarkWake reports the time from the answer to a deposit, which comes after
// the commit, to the answer of the fetch that waits for it, while 200 other fetches
// wait. The value whole starts when the deposit is sent.
func BenchmarkWake(b *testing.B) {
	const others = 200
	for _, engine := range engines() {
		b.Run(engine, func(b *testing.B) {
			r := waitersRelay(b, engine, others+1)
			for _, c := range r.connections(b, others) {
				c.mustWait(b, newWallet(b))
			}
			both := r.connections(b, 2)
			sender, owner := both[0], both[1]
			var woken, whole []time.Duration
			for i := 0; b.Loop(); i++ {
				w := newWallet(b)
				owner.mustWait(b, w)
				packed := envelope(1<<10, fmt.Sprint(i), w)
				for range 10 { // time for the fetch to begin its wait
					if _, err := sender.challenge(); err != nil {
						b.Fatal(err)
					}
				}
				answered := make(chan time.Time, 1)
				start := time.Now()
				go func() {
					_, err := owner.receive()
					answered <- time.Now()
					if err != nil {
						b.Error(err)
					}
				}()
				if err := sender.deposit(packed); err != nil {
					b.Fatal(err)
				}
				committed, first := time.Now(), <-answered
				woken, whole = append(woken, first.Sub(committed)), append(whole, first.Sub(start))
			}
			reportPercentiles(b, "wake", woken)
			reportPercentiles(b, "whole", whole)
			b.ReportMetric(0, "ns/op")
		})
	}
}

func reportPercentiles(b *testing.B, what string, took []time.Duration) {
	slices.Sort(took)
	for _, p := range []int{50, 99} {
		b.ReportMetric(float64(took[(len(took)-1)*p/100].Microseconds()), fmt.Sprintf("%s-p%d-µs", what, p))
	}
}
