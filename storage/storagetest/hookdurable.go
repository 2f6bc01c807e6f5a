package storagetest

import (
	"fmt"
	"testing"
	"time"
)

// RunDurableHooks tests that an engine keeps its deliveries and registered hooks after an
// orderly stop and after a crash. It calls at to get a new place for each test.
func RunDurableHooks(t *testing.T, at func(t testing.TB) Durable) {
	for _, tt := range []struct {
		name string
		test func(*testing.T, Durable)
	}{
		{"deliveries and registrations survive an orderly stop", func(t *testing.T, d Durable) { testHooksAfterRestart(t, d, false) }},
		{"deliveries and registrations survive a crash", func(t *testing.T, d Durable) { testHooksAfterRestart(t, d, true) }},
		{"ids do not repeat after an orderly stop", func(t *testing.T, d Durable) { testIDsAfterRestart(t, d, false) }},
		{"ids do not repeat after a crash", func(t *testing.T, d Durable) { testIDsAfterRestart(t, d, true) }},
		{"deliveries age during restarts, and not between two boots", testHooksAge},
		{"a boot with a wrong date loses no deliveries", testHooksWrongBoot},
		{"a home computer that returns has its deliveries", func(t *testing.T, d Durable) { testComputerReturns(t, d, false) }},
		{"a home computer that returns after crashes has its deliveries", func(t *testing.T, d Durable) { testComputerReturns(t, d, true) }},
		{"old deliveries go to the computer that has their hooks", testUnnamedComputer},
		{"old deliveries go to the only computer", testUnnamedOnlyComputer},
	} {
		t.Run(tt.name, func(t *testing.T) { tt.test(t, at(t)) })
	}
}

func testHooksAfterRestart(t *testing.T, d Durable, crash bool) {
	b := d.Open.open(t, nil)
	b.register("0", "1", "2")
	var want []string
	for i := range 40 {
		sealed := body(fmt.Sprint("delivery ", i), 50+i*i*60)
		id := b.deliver(sealed, fmt.Sprint(i%4))
		if i%3 == 0 {
			b.acknowledge(1, id)
			continue
		}
		want = append(want, sealed)
	}
	held := b.hookTotals()
	before := b.deliveries("")
	for range 3 {
		b = d.again(b, crash)
		b.wantDeliveries(want...)
		b.wantRegistered("0", "1", "2")
		if got := b.hookTotals(); got != held {
			t.Fatalf("after a restart the totals are %+v; want %+v", got, held)
		}
	}
	b.wantDeliveriesAfter(before[len(before)-2].id, want[len(want)-1])
	b.acknowledge(1, before[0].id)
	b.deliver("newest", "1")
	b.register("3")
	b = d.again(b, crash)
	b.wantDeliveries(append(want[1:], "newest")...)
	b.wantRegistered("3")
}

// testIDsAfterRestart checks that a new id sorts after every id that was ever kept, and
// differs from every id that was ever reserved.
func testIDsAfterRestart(t *testing.T, d Durable, crash bool) {
	b := d.Open.open(t, nil)
	seen := map[string]bool{}
	newest := ""
	for range 5 {
		for i := range 20 {
			r := b.reserve("", "a")
			if seen[r.ID] {
				t.Fatalf("%s was reserved twice", r.ID)
			}
			seen[r.ID] = true
			if r.ID <= newest {
				t.Fatalf("%s was reserved after %s was kept", r.ID, newest)
			}
			if i < 10 { // the others are never used
				b.addDelivery(r)
				b.acknowledge(1, r.ID)
				newest = r.ID
			}
		}
		b = d.again(b, crash)
	}
}

func testHooksAge(t *testing.T, d Durable) {
	b := d.Open.open(t, nil)
	b.deliver("old", "a")
	b.clock.Advance(30 * time.Minute)
	b.deliver("young", "a")
	d.stop(b, true)
	b.clock.Step(-100 * time.Hour)
	b.clock.Advance(30 * time.Minute)
	b = d.resume(b)
	b.wantDeliveries("young")

	b.clock.Step(100 * time.Hour)
	b.deliver("new", "a")
	d.stop(b, false)
	b.clock.Reboot("boot-2", 40*time.Minute)
	b = d.resume(b)
	b.wantDeliveries("young", "new")
	b.clock.Advance(30 * time.Minute)
	b.wantDeliveries("new")
	b.clock.Advance(30 * time.Minute)
	b.wantDeliveries()
	b.deliver("newest", "a")
	b.wantHookTotals(1, 6)
}

func testHooksWrongBoot(t *testing.T, d Durable) {
	b := d.Open.open(t, nil)
	b.deliver("kept", "a")
	d.stop(b, true)
	year := 365 * 24 * time.Hour
	for i, wrong := range []time.Duration{-56 * year, 90 * year, -90 * year} {
		b.clock.Reboot(fmt.Sprint("boot ", i), time.Minute)
		b.clock.SetSynced(false)
		b.clock.Step(wrong)
		b = d.resume(b)
		b.deliver("arrived in a wrong year", "a")
		for _, p := range b.deliveries("") {
			if p.received.Before(start) {
				t.Errorf("received %v, before the newest synchronised time", p.received)
			}
		}
		d.stop(b, true)
	}
	b.clock.Step(56 * year)
	b.clock.SetSynced(true)
	b = d.resume(b)
	if got := len(b.deliveries("")); got != 4 {
		t.Fatalf("%d deliveries after four boots; want 4", got)
	}
	b.clock.Advance(time.Hour)
	b.deliver("new", "a")
	b.wantHookTotals(1, 3)
}
