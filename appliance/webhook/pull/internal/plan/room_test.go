package plan

import (
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

func TestEachStuckHookLeavesHalfOfTheRoomThatItFinds(t *testing.T) {
	for _, tt := range []struct {
		name string
		log  int64 // in deliveries
		want []int
	}{
		{"the log", 1024, []int{512, 256, 128, 64}},
		{"the memory", 1 << 20, []int{10_000, 5_000, 2_500, 1_250}},
	} {
		w := newWorld(t, 1, nil)
		var got []int
		for _, hook := range []string{"a", "b", "c", "d"} {
			w.setHook(hook, Rules{Targets: []string{hook}})
			for w.HasRoom(hook, 0, (tt.log-int64(len(w.disk.entries)))*journal.RecordBytes) {
				w.add(hook)
				if len(w.requests)%10 == 0 {
					w.commit()
				}
			}
			got = append(got, w.Pending(hook))
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: the hooks get %v deliveries, want %v", tt.name, got, tt.want)
		}
	}
}

func TestSavedRequestsStayInMemoryWithinALimit(t *testing.T) {
	w := newWorld(t, 1, nil)
	var all []*pending
	for range 6 {
		all = append(all, w.pending[w.add("shop", func(a *Arrival) { a.Entry.LogBytes = maxKeptBytes / 4 })])
	}
	for _, d := range slices.Concat(all, all) {
		w.save(d)
		w.commit()
	}
	w.handling.deliveries = 1
	if w.canStart(maxHandlingBytes - maxKeptBytes + 1) {
		t.Error("the kept requests do not count towards the memory of the handlers")
	}
	for i, d := range all {
		if kept := d.request != nil; kept != (i < 4) {
			t.Errorf("request %d is kept: %v, want only the first four", i, kept)
		}
		w.removePending(d)
	}
	if w.keptBytes != 0 {
		t.Errorf("%d bytes count as kept after all are settled, want 0", w.keptBytes)
	}
}
