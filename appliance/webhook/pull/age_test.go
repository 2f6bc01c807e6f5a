package pull_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

const day = 24 * time.Hour

// pullAt sets both clocks, and pulls once.
func (h *home) pullAt(now time.Time) {
	h.Helper()
	h.pullWithClocks(now, now)
}

func (h *home) pullWithClocks(here, there time.Time) {
	h.Helper()
	h.now = here
	h.relay.set(func() { h.relay.clock = there })
	h.mustPullOnce()
}

// expectLeft fails the test unless the status has so many deliveries at the relay for each reason.
func (h *home) expectLeft(clock, tooOld, forgotten int) {
	h.Helper()
	if s := h.status; s.RefusedForTime != clock+tooOld+forgotten || s.TooOld != tooOld || s.Forgotten != forgotten {
		h.Errorf("status %+v, want %d left for the clock, %d too old and %d forgotten", s, clock, tooOld, forgotten)
	}
}

func TestOldDeliveriesArriveOnceTheMaximumAgeIsRaised(t *testing.T) {
	h := newShop(t, "s")
	for _, d := range []struct {
		id  string
		age time.Duration
	}{{"d1", 31 * day}, {"d2", 30 * day}, {"d3", 10 * day}, {"d4", 6 * day}} {
		came := h.now.Add(-d.age)
		h.relay.add(h.seal(d.id, came, fromStripe("s", d.id, came)))
	}
	h.pullAt(h.now)
	h.expect("d4", "d4")
	h.expectLeft(0, 3, 0)

	h.limits.MaxAge = 30 * day
	h.pullAt(h.now.Add(time.Hour))
	h.expect("d4 d2 d3", "d2 d3 d4")
	h.expectLeft(0, 1, 0)
}

func TestRaisedAgeLengthensTheLedgerAlsoForEarlierEntries(t *testing.T) {
	h := newHome(t)
	start, signed := h.now, post("x", [2]string{"Webhook-Id", "m1"})
	h.relay.add(h.seal("d1", start, signed))
	h.pullAt(start)
	h.limits.MaxAge = 30 * day
	h.relay.add(h.seal("d1", start, signed), h.seal("d2", start.Add(29*day), signed))
	h.pullAt(start.Add(30 * day))
	h.expect("d1", "d1 d1 d2")
}

func TestRaisingTheAgeAllowsNoReplay(t *testing.T) {
	for name, first := range map[string]time.Duration{"raised": 0, "lowered and raised again": 30 * day} {
		t.Run(name, func(t *testing.T) {
			h := newHome(t)
			start := h.now
			h.limits.MaxAge = first
			h.relay.add(h.seal("d1", start, post("x")))
			h.pullAt(start.Add(2 * day))
			h.limits.MaxAge = 0
			h.pullAt(start.Add(10 * day))

			h.limits.MaxAge = 30 * day
			h.relay.add(h.seal("d0", start.Add(-day), post("w")), h.seal("d1", start, post("x")), h.seal("d2", start.Add(time.Millisecond), post("y")))
			h.pullAt(start.Add(11 * day))
			h.expect("d1 d2", "d1 d2")
			h.expectLeft(0, 0, 2)
		})
	}
}

// The signed time fits any time of receipt within five minutes.
func TestLaterTimeOfReceiptHidesNoReplayOfASignedEvent(t *testing.T) {
	h := newShop(t, "s")
	signed := h.now
	event := fromStripe("s", "x", signed)
	h.relay.add(h.seal("d1", signed.Add(-5*time.Minute), event))
	h.pullAt(signed)
	h.pullAt(signed.Add(9 * day))
	h.limits.MaxAge = 30 * day
	later := signed.Add(6 * time.Minute)
	h.relay.add(h.seal("d2", signed.Add(5*time.Minute), event), h.seal("d3", later, fromStripe("s", "y", later)))
	h.pullAt(h.now)
	h.expect("d1 d3", "d1 d3")
	h.expectLeft(0, 0, 1)
}

// Anybody with the URL can send a request with a wrong signature.
func TestUnverifiedDeliveryIsForgottenSoonAndBlocksNothing(t *testing.T) {
	h := newShop(t, "s")
	h.limits.MaxAge = 30 * day
	start, old := h.now, h.now.Add(-20*day)
	h.relay.add(h.seal("d1", start, post("junk")))
	h.pullAt(start)
	h.pullAt(start.Add(time.Hour))
	if h.status.LedgerBytes != 0 {
		t.Errorf("the ledger has %d bytes after an hour, want 0", h.status.LedgerBytes)
	}
	h.relay.add(h.seal("d2", old, fromStripe("s", "x", old)))
	h.pullAt(h.now)
	h.expect("d2", "d1 d2")
}

func TestDeliveryThatWasVerifiedLateIsNotReplayed(t *testing.T) {
	h := newShop(t, "mistyped")
	start := h.now
	d := h.seal("d1", start, fromStripe("s", "x", start))
	h.relay.add(d)
	h.pullAt(start)
	h.hooks[0].Secrets = []string{"s"}
	h.replay(history.Selection{Failed: true}, "")
	h.pullAt(start.Add(9 * day))
	h.limits.MaxAge = 30 * day
	h.relay.add(d)
	h.pullAt(h.now)
	h.expect("d1", "d1")
	h.expectLeft(0, 0, 1)
}

func TestWrongClockAtHomeIsNamedAndBlocksNothingLater(t *testing.T) {
	h := newHome(t)
	start := h.now
	h.relay.add(h.seal("d1", start, post("x")))
	h.pullWithClocks(start.Add(5*day), start)
	h.relay.add(h.seal("d2", start.Add(time.Second), post("y")))
	h.pullWithClocks(start.AddDate(30, 0, 0), start.Add(time.Minute))
	h.expect("d1", "d1")
	h.expectLeft(1, 0, 0)

	h.pullAt(start.Add(14 * day)) // forgets d1
	h.expectLeft(0, 1, 0)
	h.limits.MaxAge = 30 * day
	h.pullAt(h.now)
	h.expect("d1 d2", "d1 d2")
}

// On one machine, the relay and pull have the same wrong clock.
func TestDeliveriesArriveAfterBothClocksWereAhead(t *testing.T) {
	h := newShop(t, "s")
	h.limits.MaxAge = 30 * day
	start := h.now
	send := func(id string, at time.Time) {
		h.relay.add(h.seal(id, at, fromStripe("s", id, at)))
		h.pullAt(at)
	}
	send("d1", start)
	h.pullAt(start.AddDate(30, 0, 0))
	send("d2", start.Add(time.Minute))
	send("d3", start.AddDate(30, 0, 0))
	h.pullAt(start.AddDate(31, 0, 0))
	send("d4", start.Add(time.Hour))
	h.expect("d1 d2 d3 d4", "d1 d2 d3 d4")
}

// after returns the delivery as a relay hands it out that has kept it for a time.
func (d delivery) after(waited time.Duration) delivery {
	d.WaitedMs = new(waited.Milliseconds())
	return d
}

func TestTheSignedTimeDatesADeliveryIfTheRelaysClockWasWrong(t *testing.T) {
	for _, tt := range []struct {
		name            string
		claimed, signed time.Duration // both are times before now; the delivery has waited for an hour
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
	start := time.Now() // when the journal begins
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
