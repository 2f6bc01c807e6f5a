package certificate

import (
	"cmp"
	"context"
	"errors"
	"time"
)

// The delays between two questions about a certificate, as RFC 9773 suggests them in section 4.3.
const (
	minAskDelay   = time.Minute // doubled after each temporary failure
	usualAskDelay = 6 * time.Hour
	maxAskDelay   = 24 * time.Hour
)

// advice is what the ACME server has said about the certificate in use. It is never stored.
type advice struct {
	window   window    // of the last valid answer; zero if there was none
	asked    time.Time // when the last question ended
	problem  string    // why it got no valid answer; "" also if the server offers none
	failures int       // temporary ones in a row
	next     time.Time // of the next question, by the monotonic clock
}

// after returns the advice after another answer. A failure leaves the window as it is.
func (v advice) after(info renewalInfo, wait time.Duration, err error, now time.Time) advice {
	next := advice{window: v.window, asked: now.Round(0)}
	delay := cmp.Or(wait, usualAskDelay)
	switch {
	case err == nil:
		next.window = info.Window
	case errors.Is(err, errNotOffered):
		delay = maxAskDelay
	case errors.Is(err, errTemporary):
		next.problem, next.failures = causeOf(err), v.failures+1
		delay = max(wait, min(minAskDelay<<min(v.failures, 16), usualAskDelay))
	default:
		next.problem, delay = causeOf(err), max(wait, usualAskDelay)
	}
	next.next = time.Now().Add(min(max(delay, minAskDelay), maxAskDelay))
	return next
}

// askIfDue asks the ACME server about the certificate of a domain if it is time to do so. It logs a failure only for
// debugging, because the usual schedule needs no answer.
func (a *ACME) askIfDue(ctx context.Context, domain string) {
	p := a.plan(domain)
	if p.pair == nil || a.wallClock().After(p.pair.Leaf.NotAfter) || time.Now().Before(p.advice.next) {
		return
	}
	info, wait, err := a.ask(ctx, p.pair.Leaf)
	before, now := p, a.wallClock()
	p.advice = p.advice.after(info, wait, err, now)
	a.mu.Lock()
	a.advice[domain] = p.advice
	a.mu.Unlock()
	switch {
	case err != nil:
		a.log.Debug("no renewal information", "domain", domain, "cause", causeOf(err))
	case p.isAdvised(now) && !before.isAdvised(now):
		a.log.Info("the ACME server wants the certificate renewed", "domain", domain, "explanation", shortened(info.Explanation))
	}
}
