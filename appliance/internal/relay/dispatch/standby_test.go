package dispatch

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/policy"
)

func TestAStandbyIsUsedWithinAMinute(t *testing.T) {
	for _, answer := range []int{down, masked, hangs, busy, denied, http.StatusServiceUnavailable} {
		inOutage(t, fmt.Sprint(answer), forwardTo("a.example", "b.example"), func(o *outage) {
			o.answer(answer, "a")
			o.mail(week, "one", "two")
			o.pass(time.Minute)
			o.wantAt("b", "one", "two")
		})
	}
	inOutage(t, "after several", forwardTo("a.example", "b.example", "c.example", "d.example"), func(o *outage) {
		o.answer(down, "a", "b", "c")
		o.mail(week, "one", "two")
		o.pass(time.Minute)
		o.wantAt("d", "one", "two")
	})
}

// The target is down for another mailbox. Then its proxy answers the large envelope, which says nothing about the small one.
func TestASmallEnvelopeWaitsForAStandbyOnlyOnce(t *testing.T) {
	inOutage(t, "behind a large one", forwardTo("a.example", "b.example"), func(o *outage) {
		const other = "did:web:other.example"
		o.setPlan(other, forwardTo("a.example"), nil)
		o.answer(down, "a")
		for i := range 12 { // the pause for all mailboxes grows to minutes
			o.deposit(other, fmt.Sprint(i), mailbox.Labels{})
		}
		o.pass(o.service.RouteTimeout + time.Second) // the target has just had its last try
		o.answer(http.StatusBadGateway, "a")
		large := strings.Repeat("x", 2000)
		o.mail(week, large, "one")
		o.pass(time.Minute)
		o.wantAt("b", large, "one")
	})
}

func TestTheWaitForAStandbySurvivesRestarts(t *testing.T) {
	inOutage(t, "every 20 seconds", forwardTo("a.example", "b.example"), func(o *outage) {
		o.answer(down, "a")
		o.mail(week, "one")
		for range 6 {
			o.pass(20 * time.Second)
			o.restart()
		}
		o.wantAt("b", "one")
	})
}

func TestARestartScattersNoMail(t *testing.T) {
	for _, answer := range []int{down, masked, http.StatusBadGateway} {
		inOutage(t, fmt.Sprint(answer), forwardTo("a.example", "b.example"), func(o *outage) {
			o.answer(answer, "a")
			o.mail(week, "one", "two")
			o.pass(15 * time.Second)
			o.mail(week, "six")
			o.pass(15 * time.Second)
			o.answer(0, "a")
			o.pass(time.Minute)
			o.wantAt("b")
			wantBodies(o, "the outbox", o.bodies(mailbox.OutboxOf(ann)))
		})
	}
}

func TestAStandbyGetsNothingFromATargetThatWorks(t *testing.T) {
	restart := func(o *outage, host, body string) {
		o.answer(down, host)
		o.mail(week, body)
		o.pass(5 * time.Second)
		o.answer(0, host)
		o.pass(time.Minute)
	}
	inOutage(t, "again after an outage", forwardTo("a.example", "b.example"), func(o *outage) {
		o.answer(down, "a")
		o.mail(week, "one")
		o.pass(8 * time.Minute)
		restart(o, "a", "two")
		o.wantAt("b", "one")
	})
	inOutage(t, "in place of a dead one", forwardTo("a.example", "b.example", "c.example"), func(o *outage) {
		o.answer(down, "a")
		o.mail(week, "one", "two")
		o.pass(40 * time.Second)
		restart(o, "b", "six")
		o.wantAt("b", "one", "two", "six")
	})
	inOutage(t, "slowly", forwardTo("a.example", "b.example"), func(o *outage) {
		o.answer(crawls, "a")
		o.mail(week, strings.Repeat("x", 1<<20))
		o.pass(2 * time.Minute)
		o.wantAt("b")
		wantBodies(o, "the outbox", o.bodies(mailbox.OutboxOf(ann)))
	})
}

func TestStandbysThatAreNotNeededLeaveTheirPlaceToLaterSteps(t *testing.T) {
	plan := inRow(policy.Success, storeIn("s", 2, 2, "a.example", "b.example", "c.example", "d.example"), archiveAt("e"))
	inOutage(t, "archive", plan, func(o *outage) {
		o.answer(down, "a", "b", "c", "d")
		o.mail(week, "one")
		o.pass(2 * time.Minute)
		o.answer(0, "a", "b")
		o.pass(7 * time.Minute)
		o.wantAt("e", "one")
	})
}

func TestOnlyAFailureWaitsLong(t *testing.T) {
	for _, answer := range []int{down, http.StatusForbidden} {
		begin := func(o *outage) {
			o.answer(down, "a")
			o.answer(answer, "b")
			o.mail(week, "one")
			o.pass(3 * time.Minute)
		}
		inOutage(t, fmt.Sprint("the first returns ", answer), orKeep(forwardTo("a.example", "b.example")), func(o *outage) {
			begin(o)
			o.answer(0, "a")
			o.pass(8 * time.Minute)
			o.wantAt("a", "one")
			wantBodies(o, "the mailbox", o.bodies(ann))
		})
		inOutage(t, fmt.Sprint("none returns ", answer), orKeep(forwardTo("a.example", "b.example")), func(o *outage) {
			begin(o)
			o.pass(6 * time.Minute)
			wantBodies(o, "the mailbox", o.bodies(ann))
			o.pass(2 * time.Minute)
			wantBodies(o, "the mailbox", o.bodies(ann), "one")
		})
	}
}

func TestTargetsThatReturnTogetherGetEachMessageOnce(t *testing.T) {
	inOutage(t, "forward", forwardTo("a.example", "b.example"), func(o *outage) {
		var all []string
		for i := range 100 {
			all = append(all, fmt.Sprint(100+i))
		}
		o.answer(down, "a", "b")
		o.mail(week, all...)
		o.pass(time.Minute)
		o.answer(slow, "a", "b")
		o.restart()
		o.pass(5 * time.Minute)
		o.mu.Lock()
		defer o.mu.Unlock()
		wantBodies(o, "both", slices.Sorted(slices.Values(slices.Concat(o.taken["a"], o.taken["b"]))), all...)
	})
}
