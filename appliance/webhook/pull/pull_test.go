package pull_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

func TestHandlerGetsTheRequest(t *testing.T) {
	h := newHome(t)
	r := post("hi", [2]string{"X-Twice", "1"}, [2]string{"X-Twice", "2"})
	h.relay.add(h.seal("d1", h.now.Add(-time.Second), r), h.seal("d2", h.now.Add(-2*time.Minute), post("late")))
	h.mustPullOnce()
	h.expect("d1 d2", "d1 d2")
	one, two := h.handler.got[0], h.handler.got[1]
	if !one.Request.Equal(r) || one.Hook.Name != "app" || one.Waited || one.Repeat || !one.Received.Equal(h.now.Add(-time.Second)) {
		t.Errorf("handed over %+v", one)
	}
	if !two.Waited || two.Repeat {
		t.Errorf("handed over %+v, want Waited", two)
	}
}

func TestBothVersionsOfKeysWork(t *testing.T) {
	for _, hybrid := range []bool{false, true} {
		h := newHome(t)
		k, err := seal.NewKey(hybrid)
		if err != nil {
			t.Fatal(err)
		}
		h.key = k
		h.relay.set(func() { h.relay.setup = k.Setup() })
		h.relay.add(h.seal("d1", h.now, post("hi")))
		h.mustPullOnce()
		h.expect("d1", "d1")
	}
}

func TestHooksAreRegisteredByTheirHash(t *testing.T) {
	h := newHome(t)
	h.hooks = append(h.hooks, pull.Hook{ID: "quick", Name: "quick", Deadline: 2500 * time.Millisecond})
	h.mustPullOnce()
	if want := []string{hookHash("secret-id"), hookHash("quick")}; !slices.Equal(h.relay.hooks, want) {
		t.Errorf("registered %v, want %v", h.relay.hooks, want)
	}
	if got := h.relay.deadlines[hookHash("quick")]; got != 2.5 || len(h.relay.deadlines) != 1 {
		t.Errorf("deadlines %v, want only one, of 2.5 seconds", h.relay.deadlines)
	}
}

func TestDeliveriesThatCannotBeOpenedAreDropped(t *testing.T) {
	h := newHome(t)
	other, err := seal.NewKey(false)
	if err != nil {
		t.Fatal(err)
	}
	changed := func(id string, change func(*delivery)) delivery {
		d := h.seal(id, h.now, post(id))
		change(&d)
		return d
	}
	otherHook := post("x")
	otherHook.URL = "https://relay.example/hooks/other"
	otherKey, err := other.Setup().Seal("d3", h.now, post("x").AppendJSON(nil))
	if err != nil {
		t.Fatal(err)
	}
	notRequest, err := h.key.Setup().Seal("d6", h.now, []byte("{}"))
	if err != nil {
		t.Fatal(err)
	}
	otherMethod := post("x")
	otherMethod.Method = "TRACE"
	h.relay.add(
		h.seal("d0", h.now, otherMethod),
		changed("d1", func(i *delivery) { i.ID = "d1-renamed" }),
		changed("d2", func(i *delivery) { i.ReceivedAt++ }),
		changed("d3", func(i *delivery) { i.Sealed = otherKey }),
		changed("d4", func(i *delivery) { i.Sealed = nil }),
		h.seal("d5", h.now, otherHook),
		changed("d6", func(i *delivery) { i.Sealed = notRequest }),
		h.seal("d7", h.now, post("good")),
	)
	h.mustPullOnce()
	h.expect("d7", "d0 d1-renamed d2 d3 d4 d5 d6 d7")
}

// A relay whose disk is full cannot store the hooks until its deliveries are removed.
func TestDeliveriesLeaveAFullRelayBeforeHooksAreRegistered(t *testing.T) {
	h := newHome(t)
	h.relay.diskFull = true
	h.relay.add(h.seal("d1", h.now, post("x")))
	if err := h.pullOnce(); err == nil || !strings.Contains(err.Error(), "the disk is full") {
		t.Errorf("error = %v, want the relay's", err)
	}
	h.expect("d1", "d1")
	h.relay.diskFull = false
	h.mustPullOnce()
	if len(h.relay.hooks) == 0 {
		t.Error("the hooks are not registered")
	}
}

func TestAnswersAreSentWithoutHTMLEscapes(t *testing.T) {
	h := newHome(t)
	page := strings.Repeat("<&>", 300_000)
	h.handler.answer = func(pull.Delivery) (webhook.Response, error) {
		return webhook.Response{Status: 200, Body: []byte(page)}, nil
	}
	live := h.seal("d1", h.now, post("x"))
	live.Live = true
	h.relay.add(live)
	h.mustPullOnce()
	if got := string(h.relay.answers["d1"].Body); got != page {
		t.Errorf("an answer of %d bytes arrived with %d", len(page), len(got))
	}
	if limit := len(page) + 1000; h.relay.longestAck > limit {
		t.Errorf("the call has %d bytes, want at most %d", h.relay.longestAck, limit)
	}
}

func TestDeliveriesThatSeemTooOldWaitUntilTheClocksAgree(t *testing.T) {
	maxAge := 7*24*time.Hour + time.Hour
	for _, tt := range []struct {
		name    string
		age     time.Duration
		refused bool
	}{
		{"a week and an hour old", maxAge, false},
		{"a millisecond older", maxAge + time.Millisecond, true},
		{"from 1970", 20370 * 24 * time.Hour, true},
		{"ten years ahead", -3650 * day, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHome(t)
			received := h.now.Add(-tt.age)
			h.relay.add(h.seal("d1", received, post("x")))
			h.mustPullOnce()
			if !tt.refused {
				h.expect("d1", "d1")
				return
			}
			h.expect("", "")
			if h.status.RefusedForTime != 1 || h.status.TimeOff == "" {
				t.Errorf("status %+v, want one refused delivery", h.status)
			}
			h.now = received // the clocks agree
			h.mustPullOnce()
			h.expect("d1", "d1")
			if h.status.RefusedForTime != 0 {
				t.Errorf("status %+v, want no refused deliveries", h.status)
			}
		})
	}
}

// The first poll may take half a minute.
func TestThereIsAStatusBeforeTheFirstPoll(t *testing.T) {
	h := newHome(t)
	p, l := h.newPull(h.handler)
	defer l.Close()
	p.Once = true
	var polls []int // the number of polls at the time of each status
	p.Report = func(pull.Status) { polls = append(polls, inspect(h.relay, func() int { return h.relay.polls })) }
	if err := p.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	if len(polls) == 0 || polls[0] != 0 {
		t.Errorf("at each status there were %v polls, want none at the first", polls)
	}
}

// The status counts refused deliveries of earlier batches, not only of the last one.
func TestRefusedDeliveriesStayInTheStatus(t *testing.T) {
	h := newHome(t)
	h.relay.add(h.seal("d1", h.now.Add(-10*day), post("x")))
	stop, wait := h.run(h.handler)
	eventually(t, "it is leased", func() bool { return inspect(h.relay, func() bool { return h.relay.leased["d1"] }) })
	h.relay.add(h.seal("d2", h.now, post("y")))
	eventually(t, "the other is acknowledged", func() bool { return len(h.relay.ackedIDs()) == 1 })
	polls := inspect(h.relay, func() int { return h.relay.polls })
	eventually(t, "two more polls", func() bool { return inspect(h.relay, func() int { return h.relay.polls }) > polls+1 })
	stop()
	if err := wait(); err != nil {
		t.Fatal(err)
	}
	if got := h.status.RefusedForTime; got != 1 {
		t.Errorf("%d refused deliveries, want 1", got)
	}
}

func TestSignedDeliveryIsHandedOverOnce(t *testing.T) {
	h := newHome(t)
	signed := post("x", [2]string{"Webhook-Id", "m1"})
	h.relay.add(h.seal("d1", h.now, signed))
	h.mustPullOnce()
	h.relay.add(h.seal("d1", h.now, signed)) // the acknowledgement was lost
	h.relay.add(h.seal("d2", h.now, signed)) // under another id
	h.mustPullOnce()
	h.expect("d1", "d1 d1 d2")

	h.now = h.now.Add(6 * 24 * time.Hour)
	h.relay.add(h.seal("d3", h.now, signed)) // the relay claims a false time
	h.mustPullOnce()
	h.expect("d1", "d1 d1 d2 d3")
}

// The first may have done its work all the same. The next try must have the id that the handler knows.
func TestRepeatOfADeliveryThatWaitsIsNotHandedOver(t *testing.T) {
	h := newHome(t)
	h.handler.answer = func(pull.Delivery) (webhook.Response, error) { return webhook.Response{Status: 500}, nil }
	signed := post("x", [2]string{"Webhook-Id", "m1"})
	h.relay.add(h.seal("d1", h.now, signed), h.seal("d2", h.now, signed), h.seal("d3", h.now, post("x")))
	h.mustPullOnce()
	h.expect("d1 d3", "d1 d2 d3")
	h.handler.answer = nil
	h.mustPullOnce()
	h.expect("d1 d3 d1 d3", "d1 d2 d3")
}

// The home computer's clock jumps ten days ahead, as with an empty battery, and is set right
// again.
func TestClockThatJumpsAheadRemovesNothingFromTheLedger(t *testing.T) {
	h := newHome(t)
	signed := post("x", [2]string{"Webhook-Id", "m1"})
	start := h.now
	h.relay.clock = start
	h.relay.add(h.seal("d1", start, signed))
	h.mustPullOnce()
	h.now = start.AddDate(0, 0, 10)
	h.mustPullOnce()
	h.now = start
	h.relay.add(h.seal("d1", start, signed), h.seal("d2", start, signed))
	h.mustPullOnce()
	h.expect("d1", "d1 d1 d2")

	h.relay.clock = start.Add(journal.Keep) // both clocks are eight days later
	h.now = h.relay.clock
	h.relay.add(h.seal("d3", h.now, signed))
	h.mustPullOnce()
	h.expect("d1 d3", "d1 d1 d2 d3")
}

func TestRecordedDeliveryIsAcknowledgedWhateverTheClocksSay(t *testing.T) {
	h := newHome(t)
	d := h.seal("d1", h.now, post("x"))
	h.relay.add(d)
	h.mustPullOnce()
	h.now = h.now.AddDate(1, 0, 0)
	h.relay.clock = h.now.AddDate(-1, 0, 0)
	h.relay.add(d) // the acknowledgement was lost
	h.mustPullOnce()
	h.expect("d1", "d1 d1")
}

func TestEqualUnsignedRequestsAreAllDelivered(t *testing.T) {
	h := newHome(t)
	h.relay.add(h.seal("d1", h.now, post("beat")), h.seal("d2", h.now, post("beat")), h.seal("d3", h.now, post("other")))
	h.mustPullOnce()
	h.expect("d1 d2 d3", "d1 d2 d3")
	for i, want := range []bool{false, true, false} {
		if got := h.handler.got[i].Repeat; got != want {
			t.Errorf("delivery %d is a repeat: %v, want %v", i+1, got, want)
		}
	}
}

func TestWhichPartsOfARequestIdentifyIt(t *testing.T) {
	base := post("x", [2]string{"Webhook-Id", "m1"}, [2]string{"User-Agent", "a"})
	for _, tt := range []struct {
		name   string
		change func(*webhook.Request)
		same   bool // it counts as the first request, and is not delivered again
	}{
		{"nothing changed", func(*webhook.Request) {}, true},
		{"another user agent", func(r *webhook.Request) { r.Headers[1][1] = "b" }, true},
		{"another host", func(r *webhook.Request) { r.URL = strings.Replace(r.URL, "relay.example", "other.example", 1) }, true},
		{"another id", func(r *webhook.Request) { r.Headers[0][1] = "m2" }, false},
		{"another signature", func(r *webhook.Request) { r.Headers = append(r.Headers, [2]string{"X-Line-Signature", "s"}) }, false},
		{"another signature header", func(r *webhook.Request) { r.Headers = append(r.Headers, [2]string{"X-Signature-Ed25519", "s"}) }, false},
		{"another number", func(r *webhook.Request) { r.Headers = append(r.Headers, [2]string{"Paypal-Transmission-Id", "1"}) }, false},
		{"another query", func(r *webhook.Request) { r.URL += "&b" }, false},
		{"another path", func(r *webhook.Request) { r.URL = strings.Replace(r.URL, "?", "/a?", 1) }, false},
		{"another spelling of the path", func(r *webhook.Request) { r.URL = strings.Replace(r.URL, "?", "//?", 1) }, true},
		{"another method", func(r *webhook.Request) { r.Method = "GET" }, false},
		{"another body", func(r *webhook.Request) { r.Body = []byte("y") }, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHome(t)
			h.hooks[0].Paths = []string{"/"}
			changed := base
			changed.Headers = slices.Clone(base.Headers)
			tt.change(&changed)
			h.relay.add(h.seal("d1", h.now, base), h.seal("d2", h.now, changed))
			h.mustPullOnce()
			want := "d1 d2"
			if tt.same {
				want = "d1"
			} else if slices.Equal(h.handler.deliveredIDs(), []string{"d2", "d1"}) && tt.name == "another path" {
				want = "d2 d1" // paths do not wait for each other
			}
			h.expect(want, "d1 d2")
		})
	}
}

func TestDeliveriesWaitWhileTheHandlerCannotBeReached(t *testing.T) {
	h := newHome(t)
	h.handler.answer = func(pull.Delivery) (webhook.Response, error) {
		return webhook.Response{}, fmt.Errorf("%w: refused", pull.ErrUnreachable)
	}
	h.relay.add(h.seal("d1", h.now, post("1")), h.seal("d2", h.now, post("2")))
	for range 3 {
		if err := h.pullOnce(); !errors.Is(err, pull.ErrUnreachable) {
			t.Fatalf("Run: %v, want ErrUnreachable", err)
		}
	}
	if got := h.handler.deliveredIDs(); slices.Contains(got, "d2") {
		t.Errorf("tried %v, want only the first", got)
	}
	if h.status.Handler == "" || h.status.Waiting != 2 {
		t.Errorf("status %+v, want a problem with the handler, and two that wait", h.status)
	}
	h.handler.answer, h.handler.got = nil, nil
	h.mustPullOnce()
	h.expect("d1 d2", "d1 d2")
}

// run runs pull in the background until the test calls stop or ends. wait returns Run's error.
func (h *home) run(handler pull.Handler) (stop func(), wait func() error) {
	h.Helper()
	p, l := h.newPull(handler)
	return h.runPull(p, l)
}

// runFor is run with h.handler, and a limit for the time in which a delivery is tried.
func (h *home) runFor(tryFor time.Duration) (stop func(), wait func() error) {
	h.Helper()
	p, l := h.newPull(h.handler)
	p.TryFor = tryFor
	return h.runPull(p, l)
}

func (h *home) runPull(p *pull.Pull, l *journal.Journal) (stop func(), wait func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	var g sync.WaitGroup
	var err error
	g.Go(func() { err = errors.Join(p.Run(ctx), l.Close()) })
	wait = func() error { g.Wait(); return err }
	h.Cleanup(func() { cancel(); g.Wait() })
	return cancel, wait
}

func TestHandlerIsTriedUntilItCanBeReached(t *testing.T) {
	h := newHome(t)
	tried, reachable := make(chan struct{}), make(chan struct{})
	h.handler.answer = func(pull.Delivery) (webhook.Response, error) {
		select {
		case <-reachable:
			return webhook.Response{Status: 200}, nil
		case tried <- struct{}{}:
			return webhook.Response{}, pull.ErrUnreachable
		}
	}
	h.relay.add(h.seal("d1", h.now, post("1")), h.seal("d2", h.now, post("2")))
	h.run(h.handler)
	for range 20 {
		<-tried
	}
	eventually(t, "both are kept here and acknowledged", func() bool { return len(h.relay.ackedIDs()) == 2 })
	close(reachable)
	eventually(t, "both are handed over", func() bool { return slices.Contains(h.handler.deliveredIDs(), "d2") })
	if got := slices.Compact(h.handler.deliveredIDs()); !slices.Equal(got, []string{"d1", "d2"}) {
		t.Errorf("handed over in the order %v", got)
	}
}

// The handler must know when to measure the age of a signature from Received.
func TestTimeWithoutAHandlerCountsAsWaiting(t *testing.T) {
	h := newHome(t)
	var minutes atomic.Int64
	h.handler.answer = func(pull.Delivery) (webhook.Response, error) {
		if minutes.Add(1) < 3 {
			return webhook.Response{}, pull.ErrUnreachable
		}
		return webhook.Response{Status: 200}, nil
	}
	h.relay.add(h.seal("d1", h.now, post("x")))
	p, j := h.newPull(h.handler)
	p.Once, p.Now = true, func() time.Time { return h.now.Add(time.Duration(minutes.Load()) * time.Minute) }
	if err := errors.Join(p.Run(t.Context()), j.Close()); err != nil {
		t.Fatal(err)
	}
	var waited []bool
	for _, d := range h.handler.got {
		waited = append(waited, d.Waited)
	}
	if want := []bool{false, false, true}; !slices.Equal(waited, want) {
		t.Errorf("waited more than a minute: %v, want %v", waited, want)
	}
}

func TestOnlyWaitingSendersGetAnAnswer(t *testing.T) {
	h := newHome(t)
	want := webhook.Response{Status: 201, Headers: [][2]string{{"Content-Type", "text/xml"}}, Body: []byte("<a/>\xff")}
	h.handler.answer = func(pull.Delivery) (webhook.Response, error) { return want, nil }
	h.run(h.handler)
	live := h.seal("d1", h.now, post("x"))
	live.Live = true
	h.relay.add(live, h.seal("d2", h.now, post("y")))
	eventually(t, "both acknowledged", func() bool { return len(h.relay.ackedIDs()) == 2 })
	answers := inspect(h.relay, func() map[string]webhook.Response { return h.relay.answers })
	if got := answers["d1"]; got.Status != 201 || string(got.Body) != "<a/>\xff" || !slices.Equal(got.Headers, want.Headers) {
		t.Errorf("answered %+v, want %+v", got, want)
	}
	if _, answered := answers["d2"]; answered {
		t.Error("an answer was sent for a sender that does not wait")
	}
}

func TestOnlyALoneSmallAnswerGoesAheadOfItsAcknowledgement(t *testing.T) {
	for _, tt := range []struct {
		name       string
		ids        []string
		bytes      int
		failsAhead bool
		wantAhead  []string
	}{
		{"lone", []string{"a"}, 100, false, []string{"a"}},
		{"lone, and that call fails", []string{"a"}, 100, true, nil},
		{"large", []string{"a"}, 100_000, false, nil},
		{"several", []string{"a", "b"}, 100, false, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHome(t)
			h.handler.answer = func(pull.Delivery) (webhook.Response, error) {
				return webhook.Response{Status: 201, Body: make([]byte, tt.bytes)}, nil
			}
			h.relay.failsAhead, h.relay.waits = tt.failsAhead, time.Minute
			h.relay.add(h.seal("first", h.now, post("its save creates the redo log")))
			stop, wait := h.run(h.handler)
			eventually(t, "the first is acknowledged", func() bool { return len(h.relay.ackedIDs()) == 1 })
			var live []delivery
			for _, id := range tt.ids {
				d := h.seal(id, h.now, post(id))
				d.Live = true
				live = append(live, d)
			}
			h.relay.add(live...)
			eventually(t, "all are acknowledged", func() bool { return len(h.relay.ackedIDs()) == 1+len(live) })
			stop()
			if err := wait(); err != nil {
				t.Fatal(err)
			}
			if ahead := inspect(h.relay, func() []string { return h.relay.ahead }); !slices.Equal(ahead, tt.wantAhead) {
				t.Errorf("answered ahead: %q, want %q", ahead, tt.wantAhead)
			}
			for _, id := range tt.ids {
				if got := inspect(h.relay, func() webhook.Response { return h.relay.answers[id] }); got.Status != 201 || len(got.Body) != tt.bytes {
					t.Errorf("%s has got %d with %d bytes, want 201 with %d", id, got.Status, len(got.Body), tt.bytes)
				}
			}
		})
	}
}

// The relay fails for a moment while the handler works.
func TestLostAnswersAreAcknowledgedLater(t *testing.T) {
	h := newHome(t)
	h.handler.answer = func(d pull.Delivery) (webhook.Response, error) {
		if d.ID == "d1" {
			h.relay.set(func() { h.relay.down = true })
		}
		return webhook.Response{Status: 200}, nil
	}
	for _, id := range []string{"d1", "d2", "d3"} {
		d := h.seal(id, h.now, post(id))
		d.Live = true
		h.relay.add(d)
	}
	h.run(h.handler)
	eventually(t, "all are handed over", func() bool { return len(h.handler.deliveredIDs()) == 3 })
	h.relay.set(func() { h.relay.down = false })
	eventually(t, "all are acknowledged", func() bool { return len(h.relay.ackedIDs()) == 3 })
	h.expect("d1 d2 d3", "d1 d2 d3")
}

func TestRunningHandlerFinishesAfterStop(t *testing.T) {
	h := newHome(t)
	working, finish := make(chan struct{}), make(chan struct{})
	h.handler.answer = func(pull.Delivery) (webhook.Response, error) {
		working <- struct{}{}
		<-finish
		return webhook.Response{Status: 200}, nil
	}
	live := h.seal("d1", h.now, post("1"))
	live.Live = true
	h.relay.add(live, h.seal("d2", h.now, post("2")))
	stop, wait := h.run(h.handler)
	<-working
	stop()
	close(finish)
	if err := wait(); err != nil {
		t.Errorf("Run: %v, want nil", err)
	}
	if h.relay.answers["d1"].Status != 200 {
		t.Error("the sender has no answer")
	}
	h.handler.answer = nil
	h.mustPullOnce()
	h.expect("d1 d2", "d1 d2")
}

func TestPullFetchesNothingWhenTheLedgerIsFull(t *testing.T) {
	h := newHome(t)
	h.limits.LedgerBytes = 20_000 // this is not enough for all deliveries
	for i := range 400 {
		h.relay.add(h.seal(fmt.Sprintf("d%063d", i), h.now, post(fmt.Sprint(i))))
	}
	if err := h.pullOnce(); !errors.Is(err, journal.ErrLedgerFull) {
		t.Fatalf("Run: %v, want ErrLedgerFull", err)
	}
	got, acked := len(h.handler.deliveredIDs()), len(h.relay.ackedIDs())
	if got == 0 || got == 400 || acked != got || h.status.Trouble == "" {
		t.Errorf("delivered %d, acknowledged %d, status %+v; want some, the same number, and a problem", got, acked, h.status)
	}
	h.now = h.now.Add(journal.Keep)
	h.relay.set(func() { h.relay.queue = nil })
	h.mustPullOnce() // the old entries have expired
}

func TestDeliveriesStayAtTheRelayOfAnotherComputer(t *testing.T) {
	h := newHome(t)
	h.relay.add(h.seal("d1", h.now, post("x")))
	mine := h.key
	other, err := seal.NewKey(false)
	if err != nil {
		t.Fatal(err)
	}
	h.key = other
	if err := h.pullOnce(); !errors.Is(err, pull.ErrToken) || h.status.Trouble != pull.ErrToken.Error() {
		t.Errorf("Run: %v, status %+v; want ErrToken, and a problem", err, h.status)
	}
	h.expect("", "")
	h.key = mine

	// This relay accepts the token but seals for another key. pull would drop its deliveries.
	theirs, ours := strings.Split(other.Setup().Code(), "."), strings.Split(mine.Setup().Code(), ".")
	mixed, err := seal.ParseSetup("hm1." + theirs[1] + "." + ours[2])
	if err != nil {
		t.Fatal(err)
	}
	h.relay.set(func() { h.relay.setup = mixed })
	if err := h.pullOnce(); !errors.Is(err, pull.ErrOtherKey) {
		t.Errorf("Run: %v, want ErrOtherKey", err)
	}
	h.expect("", "")
	h.relay.set(func() { h.relay.setup = mine.Setup() })
	h.mustPullOnce()
	h.expect("d1", "d1")
}

func TestPullGoesOnAfterARestartOfTheRelay(t *testing.T) {
	h := newHome(t)
	h.run(h.handler)
	eventually(t, "the hooks are registered", func() bool { return inspect(h.relay, func() bool { return h.relay.registrations == 1 }) })
	h.relay.set(func() { h.relay.down = true })
	eventually(t, "three calls fail", func() bool { return inspect(h.relay, func() bool { return h.relay.failed >= 3 }) })
	h.relay.add(h.seal("d1", h.now, post("x"))) // not earlier, or the last poll before the restart returns it
	h.relay.set(func() { h.relay.down = false })
	h.awaitAcks(1) // once it is in the journal
	h.awaitRuns(1)
	h.expect("d1", "d1")
	// After a 503 for the hooks, pull polls once before it tries again.
	eventually(t, "the hooks are registered again, because a relay forgets deadlines when it restarts", func() bool {
		return inspect(h.relay, func() bool { return h.relay.registrations == 2 })
	})
}

func TestDeliveriesForARemovedHookAreDroppedAfterTenMinutes(t *testing.T) {
	h := newHome(t)
	h.relay.add(h.seal("d1", h.now, post("x")))
	h.hooks = nil
	h.mustPullOnce()
	h.expect("", "") // the hook may come back

	p, l := h.newPull(h.handler)
	defer l.Close()
	h.relay.expireLeases()
	p.Once = true
	start := h.now
	calls := 0
	p.Hooks = func() ([]pull.Hook, error) { // called once before the first poll
		if calls++; calls > 1 {
			h.now = start.Add(10 * time.Minute)
		}
		return nil, nil
	}
	if err := p.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	h.expect("", "d1")
}

func TestADeliveryThatWaitsForARemovedHookIsSetAsideAfterTenMinutes(t *testing.T) {
	h := newHome(t)
	h.handler.answer = func(pull.Delivery) (webhook.Response, error) { return webhook.Response{Status: 503}, nil }
	h.relay.add(h.seal("d1", h.now, post("x")))
	h.mustPullOnce()
	for _, step := range []struct {
		missing time.Duration
		want    string
	}{{9 * time.Minute, "d1 waiting"}, {11 * time.Minute, "d1 aside"}} {
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithTimeout(t.Context(), 12*time.Minute)
			defer stop()
			r, errRelay := pull.NewRelay("https://relay.example", h.key.Token(), "")
			j, err := journal.Open(h.journal, h.key, h.limits)
			if err := errors.Join(errRelay, err); err != nil {
				t.Fatal(err)
			}
			r.SetTransport(&impatientRelay{setup: h.key.Setup(), stop: stop})
			p, start := pull.New(r, h.key, h.handler, j, slog.New(slog.DiscardHandler)), time.Now()
			p.Hooks = func() ([]pull.Hook, error) {
				if time.Since(start) < step.missing {
					return nil, nil
				}
				return h.hooks, nil
			}
			p.Now = func() time.Time { return h.now.Add(time.Since(start)) }
			if err := errors.Join(p.Run(ctx), j.Close()); err != nil {
				t.Fatal(err)
			}
		})
		h.expectStates(step.want)
	}
}

// An editor empties the file of hooks before it writes it.
func TestHookThatIsMissingForAMomentLosesNoDelivery(t *testing.T) {
	h := newHome(t)
	h.relay.add(h.seal("d1", h.now, post("x")))
	p, l := h.newPull(h.handler)
	p.Once = true
	hooks := h.hooks
	p.Hooks = func() ([]pull.Hook, error) { // called at the start and before each poll
		defer func() { hooks, h.now = nil, h.now.Add(time.Hour) }()
		return hooks, nil
	}
	if err := errors.Join(p.Run(t.Context()), l.Close()); err != nil {
		t.Fatal(err)
	}
	h.expect("", "")
	h.mustPullOnce()
	h.expect("d1", "d1")
}

func TestHooksThatCannotBeReadAreLoggedOnce(t *testing.T) {
	h := newHome(t)
	for i := range 40 { // three polls
		h.relay.add(h.seal(fmt.Sprint("d", i), h.now, post(fmt.Sprint(i))))
	}
	p, l := h.newPull(h.handler)
	defer l.Close()
	var log strings.Builder
	p.Log, p.Once = slog.New(slog.NewTextHandler(&log, nil)), true
	calls := 0
	p.Hooks = func() ([]pull.Hook, error) {
		if calls++; calls > 1 {
			return nil, errors.New("line 1 is malformed")
		}
		return h.hooks, nil
	}
	if err := p.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(log.String(), "line 1 is malformed"); n != 1 || calls < 4 || len(h.handler.deliveredIDs()) != 40 {
		t.Errorf("logged %d times in %d polls, %d delivered; want once, and all 40", n, calls-1, len(h.handler.deliveredIDs()))
	}
}

// impatientRelay answers all polls at once without deliveries.
type impatientRelay struct {
	setup seal.Setup
	calls int
	stop  func()
}

func (r *impatientRelay) RoundTrip(*http.Request) (*http.Response, error) {
	if r.calls++; r.calls > 1000 {
		r.stop()
	}
	body := fmt.Sprintf(`{"keyId":%q,"deliveries":[]}`, r.setup.KeyID())
	return &http.Response{StatusCode: 200, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func TestRelayThatDoesNotWaitIsPolledSlowly(t *testing.T) {
	h := newHome(t)
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithTimeout(t.Context(), 10*time.Minute)
		defer stop()
		relay := &impatientRelay{setup: h.key.Setup(), stop: stop}
		r, err := pull.NewRelay("https://relay.example", h.key.Token(), "")
		if err != nil {
			t.Fatal(err)
		}
		r.SetTransport(relay)
		j, err := journal.Open(h.journal, h.key, h.limits)
		if err != nil {
			t.Fatal(err)
		}
		defer j.Close()
		p := pull.New(r, h.key, h.handler, j, slog.New(slog.DiscardHandler))
		p.Hooks = func() ([]pull.Hook, error) { return h.hooks, nil }
		if err := p.Run(ctx); err != nil {
			t.Fatal(err)
		}
		if relay.calls < 100 || relay.calls > 300 {
			t.Errorf("%d calls in ten minutes, want about one in four seconds", relay.calls)
		}
	})
}
