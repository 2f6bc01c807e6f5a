package dispatch

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/mailbox"
	"github.com/holdmail/holdmail/appliance/outbound"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
)

// Answers of a relay besides the statuses.
const (
	down   = -1
	hangs  = -2 // for a minute
	masked = -3 // as any failure of a private host
	slow   = -4 // it accepts after a second
	busy   = -5 // for an hour, by Retry-After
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
	answers  map[string]int // by host, or by body; the default is 200
	taken    map[string][]string
	requests int
}

func (o *outage) Send(ctx context.Context, to egress.Endpoint, e outbound.Stored, _ ...quota.Limit) error {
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
	sleep(ctx, map[int]time.Duration{hangs: time.Minute, masked: 11 * time.Second, slow: time.Second, crawls: 55 * time.Second}[answer])
	if ctx.Err() != nil {
		return ctx.Err()
	}
	switch answer {
	case 0, slow, crawls:
	case down, masked:
		return &egress.Failure{Party: egress.Host, Message: "down"}
	case hangs:
		return &egress.Failure{Party: egress.Relay, Message: "no answer"}
	case denied:
		return &egress.Failure{Party: egress.Relay, Status: http.StatusForbidden, Message: "denied"}
	case full:
		return &egress.Failure{Party: egress.Relay, Status: http.StatusTooManyRequests, Message: "full", RetryAfter: 5 * time.Second}
	case broken:
		return &egress.Failure{Party: egress.Relay, Status: http.StatusInternalServerError, Message: "broken", RetryAfter: 5 * time.Second}
	case busy:
		return &egress.Failure{Party: egress.Relay, Status: http.StatusTooManyRequests, Message: "busy", RetryAfter: time.Hour}
	default:
		return &egress.Failure{Party: egress.Relay, Status: answer, ByRelay: true, Message: fmt.Sprint("answered ", answer)}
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
			o := &outage{simulated: simulated{world: newWorld(t)}, answers: map[string]int{}, taken: map[string][]string{}}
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
