package dispatch

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/losses/tally"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
)

// friend is a Sender whose relays all answer with one status. With 0 they cannot be reached.
type friend struct {
	Sender
	status atomic.Int64
}

func (f *friend) Send(_ context.Context, _ safehttp.Endpoint, e deliver.Stored, _ ...quota.Limit) error {
	switch code := int(f.status.Load()); code {
	case 0:
		return &safehttp.Failure{Party: safehttp.Host, Message: "down"}
	case http.StatusOK:
		e.Confirm()
		return nil
	default:
		return &safehttp.Failure{Party: safehttp.Relay, Status: code, ByRelay: true, Message: fmt.Sprint("answered ", code)}
	}
}

// simulated is a world in a bubble of package synctest, with the real times between tries.
type simulated struct {
	*world
	friend *friend
}

func simulate(t *testing.T, story func(simulated)) {
	synctest.Test(t, func(t *testing.T) {
		w := simulated{newWorld(t), new(friend)}
		w.clock = clock.NewFake(time.Now())
		w.wrapSend = func(s Sender) Sender {
			w.friend.Sender = s
			return w.friend
		}
		w.restart()
		story(w)
	})
}

func (w simulated) restart() {
	w.close()
	w.open()
	o := w.service.Options
	o.Rows, o.Directory, o.RouteTimeout = w.store.Rows(), hosts{w.world}, 10*time.Minute
	w.service = New(o)
	w.run()
}

// pass lets time pass for the store too.
func (w simulated) pass(d time.Duration) {
	const tick = 5 * time.Second
	for ; d > 0; d -= tick {
		time.Sleep(tick)
		synctest.Wait()
		w.clock.Advance(tick)
	}
}

// wantTarget compares what an owner sees of its only target.
func (w simulated) wantTarget(owner, want string) {
	w.Helper()
	r, err := w.service.ReportFor(w.Context(), owner)
	var got []string
	for _, t := range r.Targets {
		got = append(got, fmt.Sprintf("%s: %d wait, %d failed, %s, failing %t", t.Name, t.Waiting, t.Failed, t.Reason, t.Failing))
		if (t.Since != nil) != (t.Waiting > 0) {
			w.Errorf("%d wait since %v", t.Waiting, t.Since)
		}
	}
	if strings.Join(got, "; ") != want || err != nil {
		w.Errorf("the report has %q, %v; want %q", got, err, want)
	}
}

func TestAReportFollowsATargetThroughItsFailures(t *testing.T) {
	simulate(t, func(w simulated) {
		w.setPlan(ann, copyTo("friend.example"), nil)
		w.deposit(ann, "one", mailbox.Labels{})
		w.deposit(ann, "two", mailbox.Labels{})
		w.pass(time.Minute)
		w.wantTarget(ann, "https://friend.example: 2 wait, 0 failed, down, failing false")
		w.wantTarget(bob, "")
		w.pass(10 * time.Minute)
		w.wantTarget(ann, "https://friend.example: 2 wait, 0 failed, down, failing true")

		w.friend.status.Store(http.StatusForbidden)
		w.restart()
		w.pass(time.Minute)
		w.restart()
		w.wantTarget(ann, "https://friend.example: 0 wait, 2 failed, answered 403, failing true")

		w.friend.status.Store(http.StatusOK)
		w.deposit(ann, "three", mailbox.Labels{})
		w.pass(time.Minute)
		w.restart()
		w.wantTarget(ann, "https://friend.example: 0 wait, 2 failed, answered 403, failing false")

		w.clock.Advance(failureRetention)
		w.wantTarget(ann, "")
	})
}

func TestACopyThatExpiresInTheOutboxCountsAsFailed(t *testing.T) {
	simulate(t, func(w simulated) {
		w.setPlan(ann, copyTo("friend.example"), nil)
		w.deposit(ann, "one", mailbox.Labels{})
		w.pass(testTTL + time.Minute)
		w.wantTarget(ann, "https://friend.example: 0 wait, 1 failed, down, failing false")
	})
}

func TestAnEnvelopeReturnsInTimeAfterSixteenSilentTargets(t *testing.T) {
	simulate(t, func(w simulated) {
		var names []string
		for i := range 16 {
			names = append(names, fmt.Sprint("relay", i, ".example"))
		}
		w.setPlan(ann, forwardTo(names...), nil)
		w.deposit(ann, "one", mailbox.Labels{})
		w.pass(testTTL - 5*time.Minute)
		wantBodies(w, "the mailbox", w.bodies(ann), "one")
		if r, err := w.service.Report(w.Context()); len(r.Targets) != 16 || len(r.DeadLetters) != 1 || err != nil {
			w.Errorf("the report is %+v, %v; want 16 targets and a dead letter", r, err)
		}
	})
}

func TestTheOperatorSeesNoDIDAndFewTargets(t *testing.T) {
	simulate(t, func(w simulated) {
		const owners = 2 * tally.MaxUnsaved
		for i := range owners {
			id := fmt.Sprint("did:cid:", i)
			w.service.failures.failed(id, service{DID: id, ID: id + "#relay"}, id+" is unknown")
		}
		w.pass(time.Minute)
		r, err := w.service.Report(w.Context())
		var sum status.Target
		for _, t := range r.Targets {
			sum = sum.And(t)
		}
		if text := fmt.Sprint(r); strings.Contains(text, "did:") || len(r.Targets) > 33 || sum.Failed != owners || err != nil {
			w.Errorf("%d targets with %d failures, %v: %.300s", len(r.Targets), sum.Failed, err, text)
		}
	})
}

func TestAReportNamesThePersonasWhoseMailStaysOrIsForwarded(t *testing.T) {
	w := newWorld(t)
	w.open()
	code := 1
	set := func(owner, name string, a policy.Action) {
		w.set(storage.PolicyScope{Recipient: owner, Persona: name}, policy.Record{Policy: &policy.Policy{
			Scope: policy.Scope{Type: policy.PersonaScope, Persona: name}, Operator: owner, Revision: 1, TTLSeconds: 60, Rules: []policy.Rule{{ID: "all", Action: a}},
		}})
	}
	w.setPlan(ann, copyTo("a"), nil)
	set(ann, "work", copyTo("a"))
	set(ann, "club", policy.Action{Type: policy.BaseDIDDelivery})
	set(ann, "moved", forwardTo("a"))
	set(ann, "closed", policy.Action{Type: policy.Reject, ReasonCode: &code})
	set(bob, "shop", copyTo("a"))
	w.set(storage.PolicyScope{Recipient: ann, Persona: "plain"}, policy.Record{})
	r, err := w.service.ReportFor(t.Context(), ann)
	if !slices.Equal(r.Staying, []string{"club", "work"}) || err != nil {
		t.Errorf("these stay: %q, %v; want club and work", r.Staying, err)
	}
	if !slices.Equal(r.Forwarding, []string{"moved"}) {
		t.Errorf("these forward: %q, want moved", r.Forwarding)
	}
}
