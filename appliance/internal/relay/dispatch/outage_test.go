package dispatch

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
)

func TestAMessageInNoMailboxIsTriedUntilItExpires(t *testing.T) {
	for name, plan := range map[string]policy.Action{"forward": forwardTo("a.example"), "or keep": orKeep(forwardTo("a.example"))} {
		for _, answer := range []int{down, masked, http.StatusBadGateway, http.StatusForbidden} {
			inOutage(t, fmt.Sprint(name, " ", answer), plan, func(o *outage) {
				o.full.Store(true)
				o.answer(answer, "a")
				o.mail(6*time.Hour, "one")
				o.pass(3 * time.Hour)
				o.restart()
				o.pass(3*time.Hour - time.Minute)
				o.wantRequests(45)
				o.answer(0, "a")
				o.pass(time.Minute)
				o.wantAt("a", "one")
				if r, err := o.service.ReportFor(o.Context(), ann); err != nil || r.Targets[0].Failed+r.Targets[0].Waiting > 0 {
					o.Errorf("the report is %+v, %v; want nothing that waits or has failed", r, err)
				}
			})
		}
	}
}

func TestAProxysRefusalEndsNothingBeforeItsTime(t *testing.T) {
	inOutage(t, "a copy waits, is reported, and arrives", copyTo("a.example"), func(o *outage) {
		o.answer(denied, "a")
		o.mail(week, "one")
		o.pass(11 * time.Minute)
		o.wantTarget(ann, "https://a.example: 1 wait, 0 failed, denied, failing true")
		o.answer(0, "a")
		o.pass(time.Hour)
		o.wantAt("a", "one")
	})
	inOutage(t, "a copy fails when it expires", copyTo("a.example"), func(o *outage) {
		o.answer(denied, "a")
		o.mail(time.Hour, "one", "two")
		o.pass(time.Hour + time.Minute)
		o.wantTarget(ann, "https://a.example: 0 wait, 2 failed, denied, failing true")
	})
	for life, returns := range map[time.Duration]time.Duration{week: 10 * time.Minute, 4 * time.Minute: 2 * time.Minute} {
		inOutage(t, fmt.Sprint("a forward becomes a dead letter after ", returns), forwardTo("a.example"), func(o *outage) {
			o.answer(denied, "a")
			o.mail(life, "one")
			o.pass(returns - 30*time.Second)
			wantBodies(o, "the mailbox", o.bodies(ann))
			o.pass(time.Minute)
			wantBodies(o, "the mailbox", o.bodies(ann), "one")
		})
	}
}

func TestAStrandedMessageKeepsItsReason(t *testing.T) {
	const here = "the mailbox here: 1 wait, 0 failed, " + reasonNoRoom + ", failing true"
	strand := func(o *outage) {
		o.full.Store(true)
		o.answer(http.StatusBadGateway, "a")
		o.mail(2*time.Hour, "one")
		o.pass(time.Hour)
		o.wantTarget(ann, "https://a.example: 1 wait, 0 failed, answered 502, failing true; "+here)
	}
	inOutage(t, "when there is room again", orKeep(forwardTo("a.example")), func(o *outage) {
		strand(o)
		o.full.Store(false)
		o.pass(40 * time.Minute)
		if dead := o.deadLetters(); len(dead) != 1 || dead[0].Reason != "answered 502: did:web:a.example#relay" {
			o.Errorf("dead letters %+v, want one with the answer", dead)
		}
		o.wantTarget(ann, "https://a.example: 0 wait, 1 failed, answered 502, failing false; the mailbox here: 0 wait, 0 failed, "+reasonNoRoom+", failing false")
	})
	inOutage(t, "when it expires", forwardTo("a.example"), func(o *outage) {
		strand(o)
		o.pass(time.Hour + time.Minute)
		o.wantTarget(ann, "https://a.example: 0 wait, 1 failed, answered 502, failing false; the mailbox here: 0 wait, 1 failed, "+reasonNoRoom+", failing false")
	})
}

func TestBadCopiesHoldUpNoOthers(t *testing.T) {
	for name, plan := range map[string]policy.Action{"copy": copyTo("a.example"), "forward": forwardTo("a.example")} {
		for _, answer := range []int{http.StatusInternalServerError, http.StatusBadGateway, masked, broken, denied} {
			inOutage(t, fmt.Sprint(name, " ", answer), plan, func(o *outage) {
				o.answer(answer, "bad", "ill")
				o.mail(week, "bad", "ill", "one", "two", "six")
				o.pass(3 * time.Minute)
				o.wantInAnyOrder("a", "one", "two", "six")
				o.restart()
				o.mail(week, "ten")
				o.pass(15 * time.Second)
				o.wantInAnyOrder("a", "one", "two", "six", "ten")
				o.answer(0, "ill")
				o.pass(3 * time.Minute)
				o.wantInAnyOrder("a", "one", "two", "six", "ten", "ill")
			})
		}
	}
	for _, answer := range []int{http.StatusInternalServerError, masked, hangs} {
		inOutage(t, fmt.Sprint("alone for hours ", answer), copyTo("a.example"), func(o *outage) {
			o.answer(answer, "bad")
			o.setPlan(bob, copyTo("a.example"), nil)
			o.mail(week, "bad")
			o.pass(4 * time.Hour)
			o.deposit(bob, "bob", mailbox.Labels{})
			o.pass(time.Minute)
			o.mail(week, "one")
			o.pass(3 * time.Minute)
			o.wantAt("a", "bob", "one")
		})
	}
	inOutage(t, "one that hangs", forwardTo("a.example"), func(o *outage) {
		o.answer(hangs, "bad")
		o.mail(week, "bad", "one", "two")
		o.pass(3 * time.Minute)
		o.wantAt("a", "one", "two")
	})
	for name, plan := range map[string]policy.Action{"copy": copyTo("a.example"), "forward": forwardTo("a.example")} {
		for _, later := range []time.Duration{10*time.Minute + 5*time.Second, time.Hour, 4 * time.Hour} {
			inOutage(t, fmt.Sprint(name, " after two for ", later), plan, func(o *outage) {
				o.answer(http.StatusInternalServerError, "bad", "ill")
				o.mail(week, "bad", "ill")
				o.pass(later)
				o.mail(week, "one")
				o.pass(time.Minute)
				o.wantAt("a", "one")
			})
		}
	}
	inOutage(t, "stranded and refused", forwardTo("a.example"), func(o *outage) {
		o.full.Store(true)
		o.answer(http.StatusRequestEntityTooLarge, "bad")
		o.mail(week, slices.Repeat([]string{"bad"}, 20)...)
		o.pass(time.Minute)
		o.mail(week, "one")
		o.pass(5 * time.Second)
		o.wantAt("a", "one")
	})
}

func TestAnOutageKeepsTheOrderAndTakesFewRequests(t *testing.T) {
	for answer, most := range map[int]int{http.StatusInternalServerError: 24, down: 46, busy: 6, full: 10} {
		inOutage(t, fmt.Sprint(answer), copyTo("a.example"), func(o *outage) {
			o.answer(answer, "a")
			var all []string
			for i := range 60 {
				all = append(all, fmt.Sprint(100+i))
				o.mail(week, all[i])
				o.pass(5 * time.Minute)
			}
			o.wantRequests(most)
			o.answer(0, "a")
			o.pass(8 * time.Hour)
			o.wantAt("a", all...)
		})
	}
}

func TestACopyThatALaterStepDeliversHasNotFailed(t *testing.T) {
	plan := inRow(policy.Always, storeIn("here", 1, 1, "here"), forwardTo("a.example").Steps[0], archiveAt("b"), storeIn("s", 2, 1, "here", "a.example"))
	inOutage(t, "store", plan, func(o *outage) {
		o.answer(down, "a", "b")
		o.mail(week, "one")
		o.pass(15 * time.Minute)
		o.answer(0, "a", "b")
		o.pass(time.Hour)
		o.wantAt("a", "one")
		o.wantTarget(ann, "https://a.example: 0 wait, 0 failed, down, failing false; https://b.example: 0 wait, 0 failed, down, failing false")
	})
}

func TestManyTargetsOfAStrandedMessageTakeTurns(t *testing.T) {
	var hosts, names []string
	for name := range strings.SplitSeq("abcdefgh", "") {
		names, hosts = append(names, name), append(hosts, name+".example")
	}
	inOutage(t, "eight", forwardTo(hosts...), func(o *outage) {
		o.full.Store(true)
		o.answer(http.StatusMethodNotAllowed, names...)
		o.mail(week, "one")
		o.pass(8 * time.Hour)
		o.wantRequests(8 + 6*9)
	})
	inOutage(t, "the fifth returns", forwardTo(hosts[:5]...), func(o *outage) {
		o.full.Store(true)
		o.answer(http.StatusForbidden, names...)
		o.mail(32*time.Hour, "one")
		o.pass(time.Minute)
		o.answer(0, "e")
		o.pass(4 * time.Hour)
		o.wantAt("e", "one")
	})
}

func TestACopyBecomesAnExtraOneWhenAnotherRelayHasTheMessage(t *testing.T) {
	plan := policy.Action{Type: policy.DeliveryPlan, Entry: "s", Steps: []policy.Step{storeIn("s", 2, 1, "a.example", "b.example")}}
	inOutage(t, "not for an archive", inRow(policy.Success, archiveAt("a"), archiveAt("b"), storeIn("s", 1, 1, "here")), func(o *outage) {
		o.noExtras.Store(true)
		o.mail(week, "one")
		o.pass(time.Minute)
		wantBodies(o, "the mailbox", o.bodies(ann), "one")
	})
	inOutage(t, "without room", plan, func(o *outage) {
		o.noExtras.Store(true)
		o.answer(down, "a", "b")
		o.mail(week, "one")
		o.pass(time.Minute)
		wantBodies(o, "the outbox", o.bodies(mailbox.OutboxOf(ann)), "one")
		o.answer(0, "a")
		o.pass(2 * time.Minute)
		o.wantAt("a", "one")
		wantBodies(o, "the outbox", o.bodies(mailbox.OutboxOf(ann)))
		o.wantTarget(ann, "https://b.example: 0 wait, 1 failed, "+reasonNoRoom+", failing false; https://a.example: 0 wait, 0 failed, down, failing false")
	})
}

func TestStepsThatALaterResultReachesCountAsLeftOut(t *testing.T) {
	plan := forwardTo("b.example")
	plan.Entry, plan.Steps = "s", append(plan.Steps, storeIn("s", 1, 1, "a.example"))
	plan.Transitions = []policy.Transition{{From: "s", To: "forward", Trigger: policy.Success, Mode: policy.Next}}
	inOutage(t, "forward", plan, func(o *outage) {
		o.deposit(ann, "one", mailbox.Labels{})
		for range 2 {
			o.deposit(ann, "two", mailbox.Labels{Forwarded: true})
			o.pass(time.Minute)
			o.restart()
		}
		if r, err := o.service.ReportFor(o.Context(), ann); r.StepsLeftOut != 2 || r.LastLeftOut == nil || r.Targets != nil || err != nil {
			o.Errorf("the report is %+v, %v; want only two messages with steps left out", r, err)
		}
	})
}

// Answers of a relay besides the statuses.
const (
	down   = -1
	hangs  = -2 // the target hangs for a minute
	masked = -3 // it fails as a private host does, without a status
	slow   = -4 // it accepts after a second
	busy   = -5 // it asks for an hour's pause with Retry-After
	full   = -6 // 429 with a short Retry-After
	broken = -7 // 500 with the same
	crawls = -8 // it accepts after 55 seconds
	denied = -9 // 403 from its proxy
)

const week = 7 * 24 * time.Hour

// outage is a simulated world whose relays answer as a test says.
type outage struct {
	simulated
	Sender
	full, noExtras atomic.Bool // the mailbox here, and the room for extra copies

	mu       sync.Mutex     // guards the rest
	answers  map[string]int // the key is a host or a body; the default is 200
	taken    map[string][]string
	requests int
}

func (o *outage) Send(ctx context.Context, to safehttp.Endpoint, e deliver.Stored, _ ...quota.Limit) error {
	var body strings.Builder
	if _, err := e.Body.WriteTo(&body); err != nil {
		return err
	}
	host := strings.TrimSuffix(to.Host, ".example")
	o.mu.Lock()
	answer := o.answers[host]
	if answer == 0 {
		answer = o.answers[body.String()]
	}
	o.requests++
	o.mu.Unlock()
	times.Sleep(ctx, map[int]time.Duration{hangs: time.Minute, masked: 11 * time.Second, slow: time.Second, crawls: 55 * time.Second}[answer])
	if ctx.Err() != nil {
		return ctx.Err()
	}
	switch answer {
	case 0, slow, crawls:
	case down, masked:
		return &safehttp.Failure{Party: safehttp.Host, Message: "down"}
	case hangs:
		return &safehttp.Failure{Party: safehttp.Relay, Message: "no answer"}
	case denied:
		return &safehttp.Failure{Party: safehttp.Relay, Status: http.StatusForbidden, Message: "denied"}
	case full:
		return &safehttp.Failure{Party: safehttp.Relay, Status: http.StatusTooManyRequests, Message: "full", RetryAfter: 5 * time.Second}
	case broken:
		return &safehttp.Failure{Party: safehttp.Relay, Status: http.StatusInternalServerError, Message: "broken", RetryAfter: 5 * time.Second}
	case busy:
		return &safehttp.Failure{Party: safehttp.Relay, Status: http.StatusTooManyRequests, Message: "busy", RetryAfter: time.Hour}
	default:
		return &safehttp.Failure{Party: safehttp.Relay, Status: answer, ByRelay: true, Message: fmt.Sprint("answered ", answer)}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.taken[host] = append(o.taken[host], body.String())
	e.Confirm()
	return nil
}

// cramped is a store that has room as an outage says.
type cramped struct {
	*bolt.Mailbox
	o *outage
}

func (c cramped) Settle(ctx context.Context, id string, s storage.Settlement) ([][]string, error) {
	if s.Add != nil && c.o.full.Load() || s.Extras != nil && c.o.noExtras.Load() {
		return nil, storage.ErrFull
	}
	return c.Mailbox.Settle(ctx, id, s)
}

// inOutage runs a story in which ann has a plan, and the route timeout is ten minutes.
func inOutage(t *testing.T, name string, plan policy.Action, story func(*outage)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			o := &outage{world: newWorld(t), answers: map[string]int{}, taken: map[string][]string{}}
			o.clock = clock.NewFake(time.Now())
			o.wrapStore = func(s Store) Store { return cramped{s.(*bolt.Mailbox), o} }
			o.wrapSend = func(s Sender) Sender {
				o.Sender = s
				return o
			}
			o.restart()
			o.setPlan(ann, plan, nil)
			story(o)
		})
	})
}

func (o *outage) answer(code int, to ...string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, name := range to {
		o.answers[name] = code
	}
}

func (o *outage) mail(life time.Duration, bodies ...string) {
	for _, body := range bodies {
		o.deposit(ann, body, mailbox.Labels{TTL: life})
	}
}

func (o *outage) wantAt(host string, bodies ...string) {
	o.Helper()
	o.mu.Lock()
	defer o.mu.Unlock()
	wantBodies(o, host, o.taken[host], bodies...)
}

// wantInAnyOrder is like wantAt for mail behind envelopes that fail, where a probe may overtake older mail.
func (o *outage) wantInAnyOrder(host string, bodies ...string) {
	o.Helper()
	o.mu.Lock()
	defer o.mu.Unlock()
	wantBodies(o, host, slices.Sorted(slices.Values(o.taken[host])), slices.Sorted(slices.Values(bodies))...)
}

func (o *outage) wantRequests(most int) {
	o.Helper()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.requests > most {
		o.Errorf("%d requests, want at most %d", o.requests, most)
	}
}

// orKeep adds the mailbox here to a plan with one step, for its failure.
func orKeep(a policy.Action) policy.Action {
	a.Steps = append(a.Steps, storeIn("keep", 1, 1, "here"))
	a.Transitions = []policy.Transition{{From: a.Entry, To: "keep", Trigger: policy.Failure, Mode: policy.Next}}
	return a
}

// inRow returns a plan in which each step follows the one before.
func inRow(trigger string, steps ...policy.Step) policy.Action {
	a := policy.Action{Type: policy.DeliveryPlan, Entry: steps[0].ID, Steps: steps}
	for i, s := range steps[1:] {
		a.Transitions = append(a.Transitions, policy.Transition{From: steps[i].ID, To: s.ID, Trigger: trigger, Mode: policy.Next})
	}
	return a
}

func archiveAt(name string) policy.Step {
	return policy.Step{ID: name, Type: policy.Archive, Targets: targets(name + ".example")}
}
