package garbage

import (
	"runtime"
	"slices"
	"testing"
)

func TestGarbageIsCollectedWhenTheRelayIsQuiet(t *testing.T) {
	const k = 1 << 10
	for _, tt := range []struct {
		name  string
		live  uint64
		steps []uint64 // allocated between two looks
		want  []int    // the looks that collect
	}{
		{"idle", 500 * k, []uint64{0, 0, 0}, nil},
		{"under load", 500 * k, []uint64{9000 * k, 256 * k, 9000 * k}, nil},
		{"once after a burst", 500 * k, []uint64{9000 * k, 9000 * k, k, k, k}, []int{2}},
		{"a few requests", 500 * k, slices.Repeat([]uint64{100 * k}, 7), []int{2, 5}},
		{"a few requests and a large heap", 2000 * k, slices.Repeat([]uint64{100 * k}, 7), []int{4}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := heap{allocated: 3000 * k, live: tt.live}
			g := newGarbage(h)
			var got []int
			for i, step := range tt.steps {
				if h.allocated += step; g.due(h) {
					got, g = append(got, i), newGarbage(h)
				}
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("collected at the looks %v, want %v", got, tt.want)
			}
		})
	}
}

func TestTheFiguresOfTheHeapCountABuffer(t *testing.T) {
	const size = 1 << 20
	before := readHeap()
	buffer := slices.Repeat([]byte{1}, size)
	runtime.GC()
	if got := readHeap(); got.allocated < before.allocated+size || got.live < size {
		t.Errorf("got %+v after %+v, want %d bytes more allocated, and as many live", got, before, size)
	}
	runtime.KeepAlive(buffer)
}
