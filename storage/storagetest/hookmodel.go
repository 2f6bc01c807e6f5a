package storagetest

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdmail/holdmail/storage"
)

// hookModel is a simple model of an engine's deliveries.
type hookModel struct {
	kept     []modelDelivery // sorted by id
	reserved []storage.Delivery
	ids      []string // all that were ever reserved
	now      time.Duration
}

type modelDelivery struct {
	storage.Delivery
	born time.Duration
}

func (r *hookModel) live() (live []modelDelivery) {
	for _, d := range r.kept {
		if r.now-d.born < time.Hour {
			live = append(live, d)
		}
	}
	return live
}

// fits reports whether d is below the caps. Expired deliveries do not count, because the
// engine removes them before it refuses one.
func (r *hookModel) fits(d storage.Delivery, caps storage.HookCaps) bool {
	size := int64(len(d.Sealed))
	all, hook := storage.HookTotals{Deliveries: 1, Bytes: size}, storage.HookTotals{Deliveries: 1, Bytes: size}
	for _, k := range r.live() {
		size := int64(len(k.Sealed))
		all.Deliveries, all.Bytes = all.Deliveries+1, all.Bytes+size
		if k.Hook == d.Hook {
			hook.Deliveries, hook.Bytes = hook.Deliveries+1, hook.Bytes+size
		}
	}
	return all.Deliveries <= caps.Deliveries && all.Bytes <= caps.Bytes &&
		hook.Deliveries <= caps.HookDeliveries && hook.Bytes <= caps.HookBytes
}

// keep adds d.
func (r *hookModel) keep(d storage.Delivery) {
	at, _ := slices.BinarySearchFunc(r.kept, d.ID, func(k modelDelivery, id string) int {
		if k.ID < id {
			return -1
		}
		return 1
	})
	r.kept = slices.Insert(r.kept, at, modelDelivery{d, r.now})
}

// testHookModel makes random calls and compares every result with a hookModel.
func testHookModel(t *testing.T, open Open) {
	caps := storage.HookCaps{Deliveries: 14, Bytes: 100_000, HookDeliveries: 8, HookBytes: 60_000}
	names := []string{"a", "b", "c"}
	rapid.Check(t, func(r *rapid.T) {
		b := open.open(t, hookCaps(caps))
		defer b.Close()
		p := &hookModel{}
		add := func(r *rapid.T, d storage.Delivery) {
			err := b.Hooks.Add(t.Context(), d)
			if fits := p.fits(d, caps); fits != (err == nil) || (err != nil && !errors.Is(err, storage.ErrFull)) {
				r.Fatalf("a delivery of %d bytes: %v; the model says it fits: %v", len(d.Sealed), err, fits)
			}
			// Whether expired deliveries are removed or not, d must not begin to age with them.
			p.kept = p.live()
			if err == nil {
				p.keep(d)
			}
		}
		r.Repeat(map[string]func(*rapid.T){
			"reserve": func(r *rapid.T) {
				size := rapid.SampledFrom([]int{0, 20, 600, 2048, 5000, 40_000}).Draw(r, "size")
				d := b.reserve(body(fmt.Sprint("delivery ", len(p.ids)), size), rapid.SampledFrom(names).Draw(r, "to"))
				if len(p.ids) > 0 && d.ID <= p.ids[len(p.ids)-1] {
					r.Fatalf("%s was reserved after %s", d.ID, p.ids[len(p.ids)-1])
				}
				p.ids = append(p.ids, d.ID)
				if rapid.Bool().Draw(r, "at once") {
					add(r, d)
				} else {
					p.reserved = append(p.reserved, d)
				}
			},
			"add late": func(r *rapid.T) {
				if len(p.reserved) == 0 {
					return
				}
				i := rapid.IntRange(0, len(p.reserved)-1).Draw(r, "which")
				d := p.reserved[i]
				p.reserved = slices.Delete(p.reserved, i, i+1)
				add(r, d)
			},
			"acknowledge": func(r *rapid.T) {
				var ids []string
				want := 0
				for i, d := range slices.Backward(p.kept) {
					if rapid.Bool().Draw(r, "this one") {

						ids = append(ids, d.ID)
						if p.now-d.born < time.Hour {
							want++
						}
						p.kept = slices.Delete(p.kept, i, i+1)
					}
				}
				if got, err := b.Hooks.Remove(t.Context(), ids); got != want || err != nil {
					r.Fatalf("Remove(%d ids) = %d, %v; want %d", len(ids), got, err, want)
				}
			},
			"page": func(r *rapid.T) {
				if len(p.ids) == 0 {
					return
				}
				after := rapid.SampledFrom(p.ids).Draw(r, "after")
				b.compare(r, after, p.live())
			},
			"wait": func(r *rapid.T) {
				d := time.Duration(rapid.IntRange(1, 40).Draw(r, "minutes")) * time.Minute
				p.now += d
				b.clock.Advance(d)
			},
			"step the clock": func(r *rapid.T) {
				b.clock.Step(time.Duration(rapid.IntRange(-100_000, 100_000).Draw(r, "hours")) * time.Hour)
			},
			"": func(r *rapid.T) {
				b.compare(r, "", p.live())
				b.hookTotals()
			},
		})
	})
}

// compare fails the test unless List yields the deliveries of want that come after after.
func (b *fixture) compare(r *rapid.T, after string, want []modelDelivery) {
	want = slices.DeleteFunc(slices.Clone(want), func(d modelDelivery) bool { return d.ID <= after })
	got := b.deliveries(after)
	same := slices.EqualFunc(got, want, func(p readDelivery, d modelDelivery) bool {
		return p.id == d.ID && p.sealed == string(d.Sealed) && p.hook == d.Hook && p.received.Equal(d.Received)
	})
	if !same {
		r.Fatalf("after %q %d deliveries are listed; want %d", after, len(got), len(want))
	}
}
