//go:build slow

package faultdisk

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestACardCountsAndDelaysScatteredWrites(t *testing.T) {
	const (
		size  = 10_000 // A write of this many bytes takes a millisecond.
		flush = -1
	)
	for _, tt := range []struct {
		name     string
		requests []int64 // Each is the position of a write, or flush.
		want     Counts
		takes    time.Duration
	}{
		{"the first write", []int64{0}, Counts{1, size, 0, 0}, 3 * time.Millisecond},
		{"writes that continue each other", []int64{0, size, 2 * size, flush}, Counts{1, 3 * size, 1, 0}, 5 * time.Millisecond},
		{"a gap", []int64{0, size + 512}, Counts{2, 2 * size, 0, 0}, 6 * time.Millisecond},
		{"backwards", []int64{size, 0}, Counts{2, 2 * size, 0, 0}, 6 * time.Millisecond},
		{"the same place twice", []int64{0, 0}, Counts{2, 2 * size, 0, 0}, 6 * time.Millisecond},
		{"a flush between neighbours", []int64{0, flush, size, flush}, Counts{2, 2 * size, 2, 0}, 6 * time.Millisecond},
		{"flushes without a write", []int64{flush, 0, flush, flush}, Counts{1, size, 1, 0}, 3 * time.Millisecond},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, start := &Card{content: make(Content, 16), slow: true}, time.Now()
				for _, at := range tt.requests {
					if at == flush {
						c.flush()
					} else {
						c.write(make([]byte, size), at)
					}
				}
				if took := time.Since(start); c.counts != tt.want || took != tt.takes {
					t.Errorf("the card counts %+v in %v, want %+v in %v", c.counts, took, tt.want, tt.takes)
				}
			})
		})
	}
}

func TestACardIsSlowAndCountsOnlyWhileItMeasures(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c, start := &Card{Dir: dir, content: make(Content, 16)}, time.Now()
		commit := func() {
			c.write(make([]byte, 10_000), 0)
			c.flush()
		}
		commit()
		got := c.Measure(t, commit)
		commit()
		if want, took := (Counts{1, 10_000, 1, 0}), time.Since(start); got != want || took != 3*time.Millisecond {
			t.Errorf("the card counts %+v in %v, want %+v in 3ms", got, took, want)
		}
	})
}

func TestEachReadOfACardTakesItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, start := &Card{content: make(Content, 64)}, time.Now()
		c.restart(true)
		c.read(make([]byte, 4096), 0)
		c.read(make([]byte, 65_536), 4096)
		if got, took := c.restart(false), time.Since(start); got != (Counts{Reads: 2}) || took != 2*ReadTime {
			t.Errorf("got %+v in %v, want two reads in %v", got, took, 2*ReadTime)
		}
	})
}
