package certificate

import (
	"errors"
	"io/fs"
	"time"
)

// Failure describes the last order for a domain, which has failed.
type Failure struct {
	Cause     string
	Time      time.Time
	NextTry   time.Time
	Limited   bool // the server has forbidden another order for now
	Unreached bool // the order did not get as far as the server
}

// Failure returns the last order for a domain, if that has failed.
func (a *ACME) Failure(domain string) (f Failure, failed bool) {
	r, now := a.retry(domain), a.wallClock()
	if r.Cause == "" {
		return Failure{}, false
	}
	return Failure{r.Cause, r.Failed, now.Add(r.left(now)), r.elapsed(now) < r.ServerWait, r.Unreached > 0}, true
}

// TryNow makes Run ask the server for its renewal information at once, and repeat the failed orders, except those that
// the server has forbidden for now.
func (a *ACME) TryNow() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for domain, r := range a.retries {
		r.Delay = 0
		a.retries[domain] = r
	}
	for domain, v := range a.advice {
		v.next = time.Time{}
		a.advice[domain] = v
	}
	for _, wake := range a.wake {
		select {
		case wake <- struct{}{}:
		default: // Run has yet to see the last one
		}
	}
}

func (a *ACME) retry(domain string) retry {
	a.mu.RLock()
	defer a.mu.RUnlock()
	return a.retries[domain]
}

// loadRetry reads what has failed for a domain in earlier runs.
func (a *ACME) loadRetry(domain string) {
	r, err := a.folder.retry(domain)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			a.log.Warn("the record of failed orders cannot be used", "domain", domain, "cause", err)
		}
		return
	}
	a.retries[domain] = r.resumed(a.setup)
	if a.retries[domain].Unfinished >= maxUnfinished {
		a.fail(domain, errors.New("the relay was stopped during several orders in a row"))
	} else if left := a.retries[domain].left(a.wallClock()); left > 0 {
		a.log.Warn("the next order of a certificate waits, because the last one failed", "domain", domain, "cause", r.Cause, "retry_in", left.Round(time.Second))
	}
}

// begin records the start of an order, in case it has no end.
func (a *ACME) begin(domain string, p plan) {
	r := a.retry(domain)
	if p.wanted || p.isEarly(a.wallClock()) {
		r.Replaces = p.serial()
	}
	r.Unfinished++
	a.keep(domain, r)
}

// fail records and logs a failed order, and returns the time until the next one.
func (a *ACME) fail(domain string, err error) time.Duration {
	r := a.retry(domain).after(err, a.pair(domain), a.wallClock())
	a.keep(domain, r)
	delay := max(r.Delay, r.ServerWait)
	a.log.Warn("ordering a certificate failed", "domain", domain, "cause", r.Cause, "retry_in", delay.Round(time.Second))
	return delay
}

func (a *ACME) keep(domain string, r retry) {
	r.Setup = a.setup
	if err := a.folder.storeRetry(domain, r); err != nil {
		a.log.Warn("the record of failed orders cannot be stored; a restart repeats the order at once", "domain", domain, "cause", err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.retries[domain] = r
}

// forget removes the record of failed orders, if there is one.
func (a *ACME) forget(domain string) {
	a.mu.Lock()
	_, failed := a.retries[domain]
	delete(a.retries, domain)
	a.mu.Unlock()
	if failed {
		_ = a.folder.removeRetry(domain) // the next start tries again
	}
}
