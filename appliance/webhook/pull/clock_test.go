package pull_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// after returns the delivery as a relay hands it out that has kept it for a time.
func (d delivery) after(waited time.Duration) delivery {
	d.WaitedMs = new(waited.Milliseconds())
	return d
}

func TestTheSignedTimeDatesADeliveryIfTheRelaysClockWasWrong(t *testing.T) {
	for _, tt := range []struct {
		name            string
		claimed, signed time.Duration // before now; the delivery has waited for an hour
		restarted       bool
		delivered       string
	}{
		{"the clock was behind", 3 * time.Hour, time.Hour, false, "d1"},
		{"the clock was a month behind", 30 * day, time.Hour, false, "d1"},
		{"the clock was ahead", -3650 * day, time.Hour, false, "d1"},
		{"the clock was behind, and then the power was off", 3 * day, 2 * day, true, "d1"},
		{"a stranger replays an old request", time.Hour, 2 * time.Hour, true, ""},
		{"the same while the clock is ahead", -3650 * day, 2 * time.Hour, true, ""},
		{"the same while the clock is behind", 3 * day, 2 * day, false, ""},
		{"it was signed after its arrival", 3 * time.Hour, time.Minute, true, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newShop(t, "s")
			signed := h.now.Add(-tt.signed)
			d := h.seal("d1", h.now.Add(-tt.claimed), fromStripe("s", "x", signed)).after(time.Hour)
			d.Restarted = tt.restarted
			h.relay.add(d)
			h.pullAt(h.now)
			h.expect(tt.delivered, "d1")
			if got := h.handler.got; len(got) == 1 && !got[0].Received.Equal(signed) {
				t.Errorf("the handler is told that it arrived at %v, want %v", got[0].Received, signed)
			}
		})
	}
}

func TestADeliveryFromTheFutureIsRememberedUntilThen(t *testing.T) {
	h := newHome(t)
	d := h.seal("d1", h.now.Add(100*day), post("x"))
	for _, passed := range []time.Duration{0, 50 * day, 55 * day} {
		h.relay.add(d)
		h.pullAt(h.now.Add(passed))
	}
	h.expect("d1", "d1 d1 d1")
}

func TestDeliveriesFromTheFarFutureLeaveRoomInTheLedger(t *testing.T) {
	h := newHome(t)
	h.limits.LedgerBytes = 64 << 10
	h.hooks = nil
	for hook := range 8 { // together they have a share of almost all
		id := fmt.Sprint("hook", hook)
		h.hooks = append(h.hooks, pull.Hook{ID: id, Name: id})
		for i := range 100 {
			r := post("x")
			r.URL = "https://relay.example/hooks/" + id
			d := h.seal(fmt.Sprintf("%s-%050d", id, i), h.now.Add(3650*day), r)
			d.Hook = hookHash(id)
			h.relay.add(d)
		}
	}
	if err := h.pullOnce(); !errors.Is(err, journal.ErrLedgerFull) {
		t.Errorf("%v, want ErrLedgerFull, since some deliveries are left at the relay", err)
	}
	if used := h.status.LedgerBytes; used < 32<<10 || used > 36<<10 {
		t.Errorf("the ledger has %d bytes, want half of its room and at most one more batch", used)
	}
}

// The relay was without power for a month, so its deliveries have not expired.
func TestTheAgeOfADeliveryIsTheTimeThatItHasWaited(t *testing.T) {
	h := newHome(t)
	start := time.Now() // of the journal
	h.pullAt(start)
	h.relay.add(
		h.seal("young", start, post("x")).after(time.Hour),
		h.seal("old", start, post("x")).after(8*day),
		h.seal("unknown", start, post("x")),
		h.seal("before-the-journal", start.Add(-8*day), post("x")).after(time.Hour),
	)
	h.pullAt(start.Add(30 * day))
	h.expect("young", "young")
	h.expectLeft(0, 3, 0)

	h.pullAt(start.Add(60 * day)) // forgets it
	h.relay.add(h.seal("young", start, post("x")).after(time.Hour))
	h.pullAt(h.now)
	h.expect("young", "young")
}

// On one machine, the relay and pull have the same wrong clock.
func TestOneReadingOfBothClocksRemovesNothingFromTheJournal(t *testing.T) {
	h := newHome(t)
	start := h.now
	h.relay.add(h.seal("d1", start, post("x")))
	h.pullAt(start)
	before := h.states()

	h.now = start.AddDate(10, 0, 0)
	h.relay.set(func() { h.relay.clock = h.now })
	p, j := h.newPull(h.handler)
	p.Once, p.Previous = true, h.status
	if err := errors.Join(p.Run(t.Context()), j.Close()); err != nil {
		t.Fatal(err)
	}
	h.expectStates(before)
	h.relay.add(h.seal("d1", start, post("x")))
	h.pullAt(start)
	h.expect("d1", "d1 d1")
}
