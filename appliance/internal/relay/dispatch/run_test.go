package dispatch

import (
	"context"
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage/clock"
)

// copyTo is the plan of an owner who wants a second copy at other relays.
func copyTo(names ...string) policy.Action {
	all := append([]string{"here"}, names...)
	return policy.Action{Type: policy.DeliveryPlan, Entry: "copy", Steps: []policy.Step{storeIn("copy", len(all), 1, all...)}}
}

// forwardTo is the plan of an owner who has moved.
func forwardTo(names ...string) policy.Action {
	return policy.Action{Type: policy.DeliveryPlan, Entry: "forward", Steps: []policy.Step{{ID: "forward", Type: policy.Forward, Targets: targets(names...)}}}
}

func wantBodies(t testing.TB, where string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s has %q, want %q", where, got, want)
	}
}

func TestACopyArrivesWhenTheOtherRelayReturns(t *testing.T) {
	w := newWorld(t, "friend")
	w.open()
	w.setPlan(ann, copyTo("friend"), nil)
	w.others["friend"].stop()
	w.run()
	w.deposit(ann, "one", mailbox.Labels{})
	w.deposit(ann, "two", mailbox.Labels{})
	wantBodies(t, "the mailbox", w.bodies(ann), "one", "two")
	key := w.service.keyOf(ann, service{DID: "did:web:friend", ID: "did:web:friend#relay", Type: policy.Store})
	w.eventually("three tries", func() bool { return w.service.delays.get(key, 1<<20).tries >= 3 })
	wantBodies(t, "the outbox", w.bodies(mailbox.OutboxOf(ann)), "one", "two")
	w.restartWith("friend")
	w.eventually("both copies arrive", w.sent(ann))
	wantBodies(t, "the friend", w.others["friend"].got(), "one", "two")
	wantBodies(t, "the mailbox", w.bodies(ann), "one", "two")
}

func TestAForwardedEnvelopeSaysHowLongItMayLiveAndItsTag(t *testing.T) {
	w := newWorld(t, "new")
	w.open()
	w.setPlan(ann, forwardTo("new"), &policy.Constraints{CacheSeconds: 600})
	w.run()
	w.deposit(ann, "one", mailbox.Labels{Tag: "50% tax", TTL: 2 * time.Hour})
	w.eventually("it is sent", w.sent(ann))
	wantBodies(t, "the mailbox", w.bodies(ann))
	h := w.others["new"].headers[0]
	if left, err := strconv.Atoi(h.Get(deliver.TTLHeader)); err != nil || left < 590 || left > 600 {
		t.Errorf("%s: %s, want almost 600", deliver.TTLHeader, h.Get(deliver.TTLHeader))
	}
	if h.Get(deliver.ForwardedHeader) != "1" || h.Get(deliver.TagHeader) != "50%25%20tax" || h.Get("Content-Type") != "application/didcomm-encrypted+json" {
		t.Errorf("headers %v", h)
	}
}

func TestARefusedEnvelopeReturnsToTheMailboxWithTheReason(t *testing.T) {
	withMailbox := forwardTo("new")
	withMailbox.Steps = append(withMailbox.Steps, storeIn("mailbox", 1, 1, "here"))
	withMailbox.Transitions = []policy.Transition{{From: "forward", To: "mailbox", Trigger: policy.Failure, Mode: policy.Next}}
	for name, plan := range map[string]policy.Action{
		"because no route is left": forwardTo("new"),
		"because the plan says so": withMailbox,
	} {
		t.Run(name, func(t *testing.T) { testRefusedEnvelope(t, plan) })
	}
}

func TestAPartThatReturnsIsAnnouncedAsAPart(t *testing.T) {
	w, woken := newWorld(t, "new"), make(chan []string, 1)
	w.others["new"].answer = answering(http.StatusForbidden)
	w.open()
	w.service.PartArrived = func(mailboxes []string) { woken <- mailboxes }
	w.setPlan(ann, forwardTo("new"), nil)
	w.run()
	w.deposit(ann, `{"protected":"eyJob2xkbWFpbF9wYXJ0Ijp0cnVlfQ"}`, mailbox.Labels{})
	w.eventually("the part is announced", func() bool { return len(woken) == 1 })
	w.mu.Lock()
	defer w.mu.Unlock()
	if got := <-woken; !slices.Equal(got, []string{ann}) || len(w.arrived) > 0 {
		t.Errorf("a part has arrived for %q and a message for %q, want only a part for %s", got, w.arrived, ann)
	}
}

func testRefusedEnvelope(t *testing.T, plan policy.Action) {
	w := newWorld(t, "new")
	w.others["new"].answer = answering(http.StatusForbidden)
	w.open()
	w.setPlan(ann, plan, nil)
	w.run()
	w.deposit(ann, "one", mailbox.Labels{Tag: "Legal"})
	w.eventually("it returns", w.sent(ann))
	wantBodies(t, "the mailbox", w.bodies(ann), "one")
	w.eventually("somebody waiting for mail is woken", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return slices.Equal(w.arrived, []string{ann})
	})
	dead := w.deadLetters()
	const reason = "the endpoint answered 403: did:web:new#relay"
	if len(dead) != 1 || dead[0].Mailbox != ann || dead[0].Tag != "Legal" || dead[0].Reason != reason || dead[0].Left <= 0 {
		t.Errorf("dead letters %+v, want one with the reason %q", dead, reason)
	}
	if n := len(w.others["new"].received); n != 1 {
		t.Errorf("the envelope was sent %d times", n)
	}
}

func (w *world) deadLetters() (all []DeadLetter) {
	w.Helper()
	for d, err := range w.service.DeadLetters(w.Context()) {
		if err != nil {
			w.Fatal(err)
		}
		all = append(all, d)
	}
	return all
}

func TestAnEnvelopeThatAnyOtherRelayHasIsNoDeadLetter(t *testing.T) {
	w := newWorld(t, "first", "second")
	w.others["first"].answer = answering(http.StatusForbidden)
	w.open()
	plan := forwardTo("first", "second")
	plan.Steps = append(plan.Steps, storeIn("mailbox", 1, 1, "here"))
	plan.Transitions = []policy.Transition{{From: "forward", To: "mailbox", Trigger: policy.Always, Mode: policy.Next}}
	w.setPlan(ann, plan, nil)
	w.run()
	w.deposit(ann, "one", mailbox.Labels{})
	w.eventually("all steps have ended", w.sent(ann))
	wantBodies(t, "the mailbox", w.bodies(ann), "one")
	if len(w.others["first"].headers) != 1 || len(w.others["second"].headers) != 1 {
		t.Fatal("the envelope did not go to both relays")
	}
	if dead := w.deadLetters(); len(dead) > 0 {
		t.Errorf("dead letters %+v, want none", dead)
	}
}

func TestASilentRelayIsReplacedAfterTheTimeout(t *testing.T) {
	w := newWorld(t, "first", "second")
	w.others["first"].stop()
	w.open()
	w.service.RouteTimeout = 50 * time.Millisecond
	w.setPlan(ann, forwardTo("first", "second"), nil)
	w.run()
	for i := range 5 {
		w.deposit(ann, fmt.Sprint(i), mailbox.Labels{})
	}
	w.eventually("all are sent", w.sent(ann))
	wantBodies(t, "the second relay", w.others["second"].got(), "0", "1", "2", "3", "4")
	wantBodies(t, "the mailbox", w.bodies(ann))
}

func TestARelayThatWasGivenUpGetsItsCopyWhenItReturns(t *testing.T) {
	w := newWorld(t, "friend")
	w.others["friend"].stop()
	w.open()
	w.service.RouteTimeout = 20 * time.Millisecond
	w.setPlan(ann, copyTo("friend"), nil)
	w.run()
	w.deposit(ann, "one", mailbox.Labels{})
	w.eventually("the friend is given up", func() bool {
		for n, err := range w.store.Mailbox().Notes(context.Background(), "") {
			if j, _ := parseJob(n.Note); err == nil && slices.ContainsFunc(j.Plan.Targets, func(t target) bool { return t.State == timedOut }) {
				return true
			}
		}
		return false
	})
	w.others["friend"].start(t)
	w.eventually("the copy arrives", w.sent(ann))
	wantBodies(t, "the friend", w.others["friend"].got(), "one")
}

func TestASlowRelayDoesNotDelayOthers(t *testing.T) {
	w := newWorld(t, "slow", "fast")
	release := make(chan struct{})
	w.others["slow"].answer = func(rw http.ResponseWriter, _ *http.Request, _ string) {
		<-release
		accept(rw)
	}
	w.open()
	w.setPlan(ann, forwardTo("slow"), nil)
	w.setPlan(bob, forwardTo("fast"), nil)
	w.run()
	for i := range 20 {
		w.deposit(ann, fmt.Sprint(i), mailbox.Labels{})
	}
	w.eventually("the slow relay has the first", func() bool { return len(w.others["slow"].got()) == 1 })
	for i := range 20 {
		w.deposit(bob, fmt.Sprint(i), mailbox.Labels{})
	}
	w.eventually("the fast relay has all", w.sent(bob))
	wantBodies(t, "the slow relay", w.others["slow"].got(), "0")
	close(release)
	w.eventually("the slow relay has all", w.sent(ann))
}

func TestEnvelopesKeepTheirOrder(t *testing.T) {
	w := newWorld(t, "friend")
	var n atomic.Int64
	w.others["friend"].answer = func(rw http.ResponseWriter, _ *http.Request, _ string) {
		if n.Add(1)%7 == 3 {
			rw.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		accept(rw)
	}
	w.open()
	w.setPlan(ann, forwardTo("friend"), nil)
	w.run()
	var want []string
	for i := range 200 {
		want = append(want, fmt.Sprint(i))
		w.deposit(ann, want[i], mailbox.Labels{})
	}
	w.eventually("all are sent", w.sent(ann))
	wantBodies(t, "the friend", w.others["friend"].got(), want...)
}

// The other relay has stored the envelope, but this one does not learn of it. A holdmail relay
// recognises the repeated envelope, because it is the same to the byte.
func TestALostAnswerMeansASecondCopyAndNoLoss(t *testing.T) {
	w := newWorld(t, "friend")
	var n atomic.Int64
	w.others["friend"].answer = func(rw http.ResponseWriter, _ *http.Request, _ string) {
		if n.Add(1) == 1 {
			panic(http.ErrAbortHandler)
		}
		accept(rw)
	}
	w.open()
	w.setPlan(ann, forwardTo("friend"), nil)
	w.run()
	w.deposit(ann, "one", mailbox.Labels{})
	w.eventually("it is sent", w.sent(ann))
	if got := w.others["friend"].received; !slices.Equal(got, []string{"one", "one"}) {
		t.Errorf("the friend got %q, want the same envelope twice", got)
	}
}

func TestNothingIsSentAfterItsExpiry(t *testing.T) {
	w := newWorld(t, "friend")
	w.clock = clock.NewFake(time.Now())
	w.others["friend"].stop()
	w.open()
	w.setPlan(ann, copyTo("friend"), nil)
	w.run()
	w.deposit(ann, "short", mailbox.Labels{TTL: time.Minute})
	w.deposit(ann, "long", mailbox.Labels{})
	w.end() // so that no request is in progress
	w.clock.Advance(2 * time.Minute)
	w.others["friend"].start(t)
	w.run()
	w.eventually("the other one is sent", w.sent(ann))
	wantBodies(t, "the friend", w.others["friend"].got(), "long")
	wantBodies(t, "the mailbox", w.bodies(ann), "long")
}

func heap() int64 {
	runtime.GC()
	runtime.GC() // what a sync.Pool holds survives the first collection
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// partial is a Sender whose relays cannot be reached for some bodies. For a relay in a private network,
// every failure looks like that.
type partial struct{ Sender }

func (p partial) Send(ctx context.Context, to safehttp.Endpoint, e deliver.Stored, limits ...quota.Limit) error {
	var body strings.Builder
	if _, err := e.Body.WriteTo(&body); err != nil {
		return err
	}
	if body.String() == "bad" {
		return &safehttp.Failure{Party: safehttp.Host, Message: "no relay was reached"}
	}
	e.Body = strings.NewReader(body.String())
	return p.Sender.Send(ctx, to, e, limits...)
}

func TestAnOwnerCannotKeepTheMailOfOthersFromARelay(t *testing.T) {
	w := newWorld(t, "friend")
	w.wrapSend = func(s Sender) Sender { return partial{s} }
	w.open()
	w.service.RouteTimeout = 30 * time.Second
	w.setPlan(ann, copyTo("friend"), nil)
	w.setPlan(bob, forwardTo("friend"), nil)
	w.run()
	w.deposit(ann, "bad", mailbox.Labels{})
	for i := range 30 {
		time.Sleep(10 * time.Millisecond) // so that the other envelope is tried in between
		w.deposit(bob, fmt.Sprint(i), mailbox.Labels{})
	}
	w.eventually("all are sent", w.sent(bob))
	if n := len(w.others["friend"].got()); n != 30 {
		t.Errorf("the friend has %d envelopes, want 30", n)
	}
	wantBodies(t, "the mailbox", w.bodies(bob))
	wantBodies(t, "the outbox of the other owner", w.bodies(mailbox.OutboxOf(ann)), "bad")
}

// A relay that restarts often must not wait for ever for another one.
func TestTheTimeoutCountsOverRestarts(t *testing.T) {
	w := newWorld(t, "friend")
	w.others["friend"].stop()
	w.open()
	w.setPlan(ann, forwardTo("friend"), nil)
	w.deposit(ann, "one", mailbox.Labels{})
	to := service{DID: "did:web:friend", ID: "did:web:friend#relay", Type: policy.Forward}
	w.service.delays.extend(w.service.keyOf(ann, to), unreachableBackoff, failure{}, 0, 40*time.Minute)
	w.run()
	w.eventually("the time is saved", func() bool {
		for n, err := range w.store.Mailbox().Notes(context.Background(), "") {
			if j, _ := parseJob(n.Note); err == nil && j.Plan.Targets[0].WaitedSeconds >= 40*60 {
				return true
			}
		}
		return false
	})
	w.close()
	w.open()
	w.service.RouteTimeout = 39 * time.Minute
	w.run()
	w.eventually("the envelope returns after the first failure", w.sent(ann))
	wantBodies(t, "the mailbox", w.bodies(ann), "one")
}

// A sender could otherwise hold up all mail with an envelope that is too large for the connection.
func TestASmallEnvelopeDoesNotWaitForALargeOne(t *testing.T) {
	w := newWorld(t, "friend")
	w.others["friend"].answer = func(answer http.ResponseWriter, _ *http.Request, body string) {
		if len(body) > 1000 {
			panic(http.ErrAbortHandler) // the sender sees that the connection broke
		}
		accept(answer)
	}
	w.open()
	w.setPlan(ann, forwardTo("friend"), nil)
	large := strings.Repeat("x", 2000)
	w.deposit(ann, large, mailbox.Labels{})
	w.run()
	w.deposit(ann, "first", mailbox.Labels{})
	w.deposit(ann, "second", mailbox.Labels{})
	small := func() []string {
		return slices.DeleteFunc(w.others["friend"].got(), func(body string) bool { return body == large })
	}
	w.eventually("small envelopes arrive", func() bool { return len(small()) == 2 })
	wantBodies(t, "friend", small(), "first", "second")
	wantBodies(t, "the mailbox", w.bodies(ann))
}

// It would otherwise expire in the outbox, and its recipient would never see it.
func TestAnEnvelopeThatExpiresSoonReturnsInTime(t *testing.T) {
	w := newWorld(t, "friend")
	w.open()
	w.service.RouteTimeout = time.Hour
	w.setPlan(ann, forwardTo("friend"), nil)
	w.others["friend"].stop()
	w.deposit(ann, "short", mailbox.Labels{TTL: 10 * time.Second})
	w.run()
	w.eventually("the envelope returns", func() bool { return len(w.bodies(ann)) == 1 })
}
