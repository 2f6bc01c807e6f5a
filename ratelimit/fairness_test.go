package ratelimit_test

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdmail/holdmail/ratelimit"
)

func TestFloodGetsItsBudgetAndOtherSourcesGetTheirs(t *testing.T) {
	const budget, envelope = 16 << 20, 64 << 10
	l := open(t, map[ratelimit.Class]ratelimit.Budget{
		ratelimit.Deposit: {PerSource: budget, Global: 4 * budget, Window: time.Minute},
	})
	flooder := source("198.51.100.1/32")
	flood := func() (served int64) {
		for {
			if _, err := l.Take(ratelimit.Deposit, flooder, envelope); err != nil {
				return served
			}
			served += envelope
		}
	}
	flood() // spends the burst, so that its bucket is empty
	var served int64
	const tick = 50 * time.Millisecond
	for i := range 3 * time.Minute / tick {
		l.now = l.now.Add(tick)
		served += flood()
		// Each of ten others spends a tenth of its budget over each window, an
		// envelope at a time.
		if other := i % 47; other < 10 {
			if _, err := l.Take(ratelimit.Deposit, source(fmt.Sprintf("203.0.113.%d/32", other)), envelope); err != nil {
				t.Fatalf("at %v: %v", l.now.Sub(start), err)
			}
		}
	}
	if want := int64(3 * budget); served < want*95/100 || served > want*105/100 {
		t.Errorf("the flood was served %d bytes in three windows, want %d to within 5 %%", served, want)
	}
}

// network returns the source with the k-th key in the i-th of some IPv6 networks.
func network(i, k int) ratelimit.Source {
	return ratelimit.Source{
		Key:     netip.MustParsePrefix(fmt.Sprintf("2001:db8:%x:%x::/64", i, k)),
		Network: netip.MustParsePrefix(fmt.Sprintf("2001:db8:%x::/48", i)),
	}
}

// Networks that send as fast as they can spend the whole global budget together. A client that
// makes a few requests still gets every one of them answered.
func TestFloodCannotSpendTheReserve(t *testing.T) {
	for _, tt := range []struct {
		name     string
		networks int
		unknown  bool // the flood comes from sources without a budget of their own
		refused  int  // calls of the owner
	}{
		{"three networks", 3, false, 0},
		{"twenty networks", 20, false, 0},
		{"unknown sources", 0, true, 1}, // the first, since nothing is reserved until a known source calls,
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := open(t, map[ratelimit.Class]ratelimit.Budget{
				ratelimit.Read: {PerSource: 300, Global: 3000, Reserve: 750, Window: time.Minute},
			})
			var flooders []ratelimit.Source
			for i := range 4 * tt.networks {
				flooders = append(flooders, network(i/4, i%4))
			}
			if tt.unknown {
				flooders = []ratelimit.Source{unknown}
			}
			flood := func() (served int) { // each makes a request in turn, until all are refused
				for before := -1; before < served; {
					before = served
					for _, f := range flooders {
						if _, err := l.Take(ratelimit.Read, f, 1); err == nil {
							served++
						}
					}
				}
				return served
			}
			owner := source("203.0.113.1/32")
			served, refused, calls := 0, 0, 0
			const tick = 250 * time.Millisecond
			for i := range 7 * time.Minute / tick {
				l.now = l.now.Add(tick)
				served += flood()
				if i < 2*time.Minute/tick || i%20 != 0 {
					continue // the flood begins two minutes earlier
				}
				calls++
				if _, err := l.Take(ratelimit.Read, owner, 2); err != nil {
					refused++
				}
			}
			if refused > tt.refused {
				t.Errorf("%d of the owner's %d calls were refused", refused, calls)
			}
			if max := 8 * 3000; served > max || served < max*3/4 {
				t.Errorf("the flood was served %d requests in seven minutes, want most of the %d that the budget allows", served, max)
			}
		})
	}
}

func TestOneSourceAloneMaySpendTheReserve(t *testing.T) {
	for name, from := range map[string]ratelimit.Source{"known": source("203.0.113.1/32"), "unknown": unknown} {
		t.Run(name, func(t *testing.T) {
			l := open(t, map[ratelimit.Class]ratelimit.Budget{
				ratelimit.Read: {PerSource: 100, Global: 100, Reserve: 25, Window: time.Minute},
			})
			l.wantLeft(from, 100)
		})
	}
}

func TestRefusedSourceGetsInWhenItRetriesOnTime(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		now := start
		l := ratelimit.New(ratelimit.Options{
			Budgets: map[ratelimit.Class]ratelimit.Budget{
				ratelimit.Read: {PerSource: 300, Global: 1000, Reserve: 250, Window: time.Minute},
			},
			MaxSources: 100,
			Now:        func() time.Time { return now },
		})
		for range rapid.IntRange(1, 300).Draw(t, "charges") {
			now = now.Add(time.Duration(rapid.Int64Range(0, int64(time.Second)).Draw(t, "pause")))
			from := rapid.SampledFrom([]ratelimit.Source{unknown, network(1, 1), network(1, 2), network(2, 1), source("203.0.113.1/32")}).Draw(t, "source")
			cost := rapid.Int64Range(1, 100).Draw(t, "cost")
			_, err := l.Take(ratelimit.Read, from, cost)
			refusal, refused := errors.AsType[*ratelimit.Refusal](err)
			if !refused {
				continue
			}
			now = now.Add(refusal.RetryAfter)
			if _, err := l.Take(ratelimit.Read, from, cost); err != nil {
				t.Fatalf("Take(%v, %d) after %v = %v, want nil", from, cost, refusal.RetryAfter, err)
			}
		}
	})
}
