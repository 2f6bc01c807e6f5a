package plan

import (
	"slices"
	"testing"
	"time"
)

func TestOnlyAQuickWebServerWithoutAnOrderSharesSyncs(t *testing.T) {
	const backlog = 100
	for _, tt := range []struct {
		name, order, to string
		took            time.Duration
		want            int
	}{
		{"a quick web server", "", "a", time.Millisecond, 4}, // the arrival, two groups that become due, and the end
		{"a slow one", "", "a", time.Second, 1 + backlog},
		{"an order", Strict, "a", time.Millisecond, 1 + backlog},
		{"a script", "", "/a", time.Millisecond, 1 + 2*backlog - 1}, // the first start shares the sync of the arrival
	} {
		w := newWorld(t, 1, nil)
		w.setHook("shop", Rules{Targets: []string{tt.to}, Order: tt.order})
		w.program = func(Try) Result { return Result{Outcome: Accepted, Took: tt.took} }
		for range backlog {
			w.add("shop")
		}
		w.pass(time.Hour)
		if w.syncs != tt.want || !w.IsEmpty() {
			t.Errorf("%s: %d saves with a sync, want %d", tt.name, w.syncs, tt.want)
		}
	}
}

func TestADeliveryAndItsRepeatAreAcknowledgedOnlyOnceItIsSaved(t *testing.T) {
	for live, want := range map[bool][]string{false: {"1", "1"}, true: nil} {
		w := newWorld(t, 1, nil)
		w.setHook("shop", Rules{Targets: []string{"a"}, Order: Strict})
		id := w.add("shop", func(a *Arrival) { a.Live = live })
		if has, step := w.Has(id), w.Next(w.clock, true); !has || len(step.Acknowledgements) > 0 {
			t.Errorf("before the commit: Has = %v, and %v are acknowledged; want true and none", has, step.Acknowledgements)
		}
		w.commit()
		w.Has(id)
		w.work()
		if !slices.Equal(w.acknowledged, want) {
			t.Errorf("the sender waits: %v; %q are acknowledged after the commit, want %q", live, w.acknowledged, want)
		}
	}
}
