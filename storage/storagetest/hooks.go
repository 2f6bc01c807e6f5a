package storagetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/storage"
)

// RunHooks tests the deliveries and the registered hooks of an engine.
func RunHooks(t *testing.T, open Open) {
	for _, tt := range []struct {
		name string
		test func(*testing.T, Open)
	}{
		{"sealed bytes are returned byte for byte", testSealed},
		{"ids sort in the order of Reserve and never repeat", testReserve},
		{"a delivery that is added late keeps its position", testAddLate},
		{"an id can be used for one delivery", testAddSameID},
		{"removing a delivery again does nothing", testAcknowledge},
		{"a list has only deliveries that were there when it began", testHookListing},
		{"a list can begin after an id whose delivery is removed", testHookAfter},
		{"each cap on deliveries is exact", testHookCaps},
		{"the caps on mail and on deliveries are independent", testSeparateCaps},
		{"expired deliveries are removed before one is refused", testHookExpireBeforeRefusal},
		{"unexpired deliveries are never removed for a new one", testHookNoEviction},
		{"expired deliveries are never listed", testHookExpiry},
		{"setting the clock expires no deliveries", testHookClockSteps},
		{"Register replaces all registered hooks", testRegister},
		{"a home computer has only its own deliveries", testComputersAreSeparate},
		{"each home computer has caps of its own", testCapsOfComputers},
		{"a hook belongs to one home computer", testHookOfOneComputer},
		{"totals are exact after concurrent deliveries and removals", testHookConcurrency},
		{"random calls on deliveries agree with a model", testHookModel},
		{"a retry after a failed write loses no delivery", testHookFaults},
		{"a cancelled call on deliveries does nothing", testHookCancelled},
		{"a closed engine returns ErrClosed for deliveries", testHookClosed},
	} {
		t.Run(tt.name, func(t *testing.T) { tt.test(t, open) })
	}
}

func testSealed(t *testing.T, open Open) {
	b := open.open(t, nil)
	var want []string
	for _, n := range []int{0, 1, 600, 2047, 2048, 2049, 4096, 32_741, 32_742, 32_743, 65_484, 65_485, 200_000, 700_000} {
		d := b.reserve(body(fmt.Sprintf("delivery of %d", n), n), fmt.Sprint("hook ", n%3))
		want = append(want, string(d.Sealed))
		b.addDelivery(d)
		for i := range d.Sealed { // the engine must not retain the slice
			d.Sealed[i] = 'x'
		}
		got := b.deliveries("")
		if last := got[len(got)-1]; last.id != d.ID || last.hook != d.Hook || !last.received.Equal(start) || last.received.Location() != time.UTC {
			t.Errorf("%s to %x, received %v, is listed as %s to %x, received %v", d.ID, d.Hook[:4], start, last.id, last.hook[:4], last.received)
		}
	}
	b.wantDeliveries(want...)
	sealed, err := b.Hooks.Sealed(t.Context(), b.deliveries("")[3].id)
	if err != nil || len(sealed) == 0 {
		t.Fatal(err)
	}
	sealed[0] = 'x' // the engine must not return its own memory
	b.wantDeliveries(want...)
	b.hookTotals()
}

func testReserve(t *testing.T, open Open) {
	b := open.open(t, nil)
	seen, last := map[string]bool{}, ""
	for i := range 300 {
		d := b.reserve("", "hook")
		if d.ID <= last || seen[d.ID] {
			t.Fatalf("id %d is %s, after %s", i, d.ID, last)
		}
		if !d.Received.Equal(b.clock.Now()) || d.Received.Location() != time.UTC {
			t.Fatalf("received %v at %v", d.Received, b.clock.Now())
		}
		seen[d.ID], last = true, d.ID
		b.clock.Step(time.Duration(i%7-3) * time.Hour)
	}
	b.wantDeliveries()
	b.wantHookTotals(0, 0)
}

func testAddLate(t *testing.T, open Open) {
	b := open.open(t, nil)
	first, second, third := b.reserve("first", "a"), b.reserve("second", "b"), b.reserve("third", "a")
	b.addDelivery(second)
	b.addDelivery(third)
	b.wantDeliveries("second", "third")
	b.addDelivery(first)
	b.wantDeliveries("first", "second", "third")
	b.acknowledge(1, second.ID)
	b.wantDeliveriesAfter(first.ID, "third")

	late := b.reserve("late", "a")
	b.clock.Advance(20 * time.Minute)
	b.deliver("in time", "a")
	b.clock.Advance(20 * time.Minute)
	b.addDelivery(late) // begins to age now, after the delivery that follows it
	b.clock.Advance(40*time.Minute - time.Millisecond)
	b.wantDeliveries("late", "in time")
	b.clock.Advance(time.Millisecond)
	b.wantDeliveries("late")
	b.clock.Advance(20 * time.Minute)
	b.wantDeliveries()
	b.deliver("new", "a")
	b.wantHookTotals(1, 3)
}

func testAddSameID(t *testing.T, open Open) {
	b := open.open(t, nil)
	d := b.reserve("first", "hook")
	b.addDelivery(d)
	again := d
	again.Sealed = []byte("second")
	if err := b.Hooks.Add(t.Context(), again); err == nil {
		t.Error("two deliveries were added with the same id")
	}
	for _, id := range []string{"", "no id", uuid.NewV4().String(), d.ID + "0", "0fffffff" + d.ID[8:]} {
		again.ID = id
		if err := b.Hooks.Add(t.Context(), again); err == nil {
			t.Errorf("a delivery was added with the id %q, which was never reserved", id)
		}
	}
	b.wantDeliveries("first")
	b.wantHookTotals(1, 5)
}

func testAcknowledge(t *testing.T, open Open) {
	b := open.open(t, nil)
	one, two := b.deliver("one", "a"), b.deliver(body("two", 5000), "b")
	b.deliver("three", "a")
	b.acknowledge(0)
	b.acknowledge(0, "", "no id", uuid.NewV4().String(), one+"0", b.reserve("", "a").ID)
	b.acknowledge(2, one, two, one, "no id", two)
	b.acknowledge(0, one, two)
	b.wantDeliveries("three")
	b.wantHookTotals(1, 5)
	for _, id := range []string{one, two, "", "no id", b.reserve("", "a").ID} {
		if sealed, err := b.Hooks.Sealed(t.Context(), id); !errors.Is(err, storage.ErrGone) {
			t.Errorf("Sealed(%q) = %q, %v; want %v", id, sealed, err, storage.ErrGone)
		}
	}
	var many []string
	for i := range 200 {
		many = append(many, b.deliver(body(fmt.Sprint("many ", i), 10+3000*(i%2)), "c"))
	}
	b.acknowledge(200, many...)
	b.wantHookTotals(1, 5)
}

func testHookListing(t *testing.T, open Open) {
	b := open.open(t, nil)
	var ids []string
	for i := range 3 {
		ids = append(ids, b.deliver(fmt.Sprint("before ", i), "hook"))
	}
	var got []string
	for k, err := range b.Hooks.List(t.Context(), "") {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, k.ID)
		if len(got) == 1 {
			b.deliver("after", "hook")
			b.acknowledge(1, ids[1])
		}
	}
	// An engine may have read the removed delivery together with the first one.
	if !slices.Equal(got, []string{ids[0], ids[2]}) && !slices.Equal(got, ids) {
		t.Errorf("a list during which one delivery was added and one removed: %v", got)
	}
	b.wantDeliveries("before 0", "before 2", "after")
	for range b.Hooks.List(t.Context(), "") {
		break // a caller may stop early
	}
}

func testHookAfter(t *testing.T, open Open) {
	b := open.open(t, nil)
	var ids []string
	for i := range 5 {
		ids = append(ids, b.deliver(fmt.Sprint(i), "hook"))
	}
	b.wantDeliveriesAfter(ids[1], "2", "3", "4")
	b.wantDeliveriesAfter(ids[4])
	b.acknowledge(3, ids[1], ids[2], ids[4])
	b.wantDeliveriesAfter(ids[0], "3")
	b.wantDeliveriesAfter(ids[1], "3")
	b.wantDeliveriesAfter(ids[4])
	b.deliver("5", "hook")
	b.wantDeliveriesAfter(ids[4], "5")
	for _, after := range []string{"no id", uuid.NewV4().String(), ids[0] + "0", "g" + ids[0][1:]} {
		var got error
		n := 0
		for _, got = range b.Hooks.List(t.Context(), after) {
			n++
		}
		if n != 1 || !errors.Is(got, storage.ErrInvalidID) {
			t.Errorf("List after %q ends with %v in step %d; want %v in the first", after, got, n, storage.ErrInvalidID)
		}
	}
}

func testRegister(t *testing.T, open Open) {
	b := open.open(t, nil)
	b.wantRegistered()
	b.register("a", "b", "a", "c")
	b.wantRegistered("a", "b", "c")
	b.deliver("kept", "b")
	b.deliver("unknown", "z")
	b.register("d", "c")
	b.wantRegistered("c", "d")
	b.wantDeliveries("kept", "unknown")
	var many []string
	for i := range 1000 {
		many = append(many, fmt.Sprint("hook ", i))
	}
	b.register(many...)
	b.wantRegistered(many...)
	b.register(many[:10]...)
	b.wantRegistered(many[:10]...)
	b.register()
	b.wantRegistered()
	b.wantHookTotals(2, 11)
}

func testHookConcurrency(t *testing.T, open Open) {
	b := open.open(t, nil)
	var g sync.WaitGroup
	for w := range 8 {
		g.Go(func() {
			for i := range 30 {
				id, received, err := b.Hooks.Reserve()
				if err != nil {
					t.Error(err)
					return
				}
				d := storage.Delivery{ID: id, Hook: hookNamed(fmt.Sprint(w % 3)), Received: received, Sealed: []byte(body(id, 10+700*(i%5)))}
				if err := b.Hooks.Add(t.Context(), d); err != nil {
					t.Errorf("adding: %v", err)
					return
				}
				if i%2 == 0 {
					if n, err := b.Hooks.Remove(t.Context(), []string{id}); n != 1 || err != nil {
						t.Errorf("removing a new delivery: %d, %v", n, err)
					}
				}
				if i%10 == 0 {
					if _, err := b.HookLedger.Recount(t.Context()); err != nil {
						t.Errorf("Recount during writes: %v", err)
					}
					if _, err := b.add("mail meanwhile", "ann"); err != nil {
						t.Errorf("depositing: %v", err)
					}
				}
			}
		})
	}
	g.Wait()
	b.hookTotals()
	all := b.deliveries("")
	for i, p := range all {
		if p.sealed != body(p.id, len(p.sealed)) || (i > 0 && p.id <= all[i-1].id) {
			t.Errorf("delivery %d, %s, is out of order or has the wrong bytes", i, p.id)
		}
	}
	if len(all) != 8*15 {
		t.Errorf("%d deliveries are listed; want %d", len(all), 8*15)
	}
	b.wantTotals(8*3*14, 8*3)
}

func testHookCancelled(t *testing.T, open Open) {
	b := open.open(t, nil)
	b.deliver("kept", "a")
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := b.Hooks.Add(cancelled, b.reserve("late", "a")); !errors.Is(err, context.Canceled) {
		t.Errorf("Add with a cancelled context: %v; want %v", err, context.Canceled)
	}
	if err := b.Hooks.Register(cancelled, []storage.Hook{hookNamed("a")}); !errors.Is(err, context.Canceled) {
		t.Errorf("Register with a cancelled context: %v; want %v", err, context.Canceled)
	}
	for _, err := range b.Hooks.List(cancelled, "") {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("List with a cancelled context: %v; want %v", err, context.Canceled)
		}
	}
	b.wantDeliveries("kept")
	b.wantRegistered()
}

func testHookClosed(t *testing.T, open Open) {
	b := open.open(t, nil)
	id, late := b.deliver("kept", "a"), b.reserve("late", "a")
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	_, _, errReserve := b.Hooks.Reserve()
	_, errRemove := b.Hooks.Remove(t.Context(), []string{id})
	_, errSealed := b.Hooks.Sealed(t.Context(), id)
	_, errRegistered := b.Hooks.Registered(t.Context())
	_, errTotals := b.Hooks.Totals(t.Context())
	var errList error
	for _, errList = range b.Hooks.List(t.Context(), "") {
	}
	for call, err := range map[string]error{
		"Reserve": errReserve, "Add": b.Hooks.Add(t.Context(), late), "Remove": errRemove, "Sealed": errSealed,
		"List": errList, "Register": b.Hooks.Register(t.Context(), nil), "Registered": errRegistered, "Totals": errTotals,
	} {
		if !errors.Is(err, storage.ErrClosed) {
			t.Errorf("%s of a closed engine: %v; want %v", call, err, storage.ErrClosed)
		}
	}
}
