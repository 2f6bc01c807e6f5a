package pagecmd

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/pullcmd"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/internal/monitor/homedoctor"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// The checks call the relay and each program, so there is a pause between two runs.
const (
	checkInterval   = time.Minute
	recheckInterval = 2 * time.Second // takes its place once the situation has changed
)

// situation sums up what both the checks and the rest of the page tell: pull, the relay, the hooks and the failed events.
func (s *server) situation(ctx context.Context, now state) string {
	last := s.lastStatus()
	facts := []any{now.Pull.Title, last == nil || last.Stopped, now.Relay.Tone, now.Hooks}
	if now.Events != nil {
		failed, _ := s.log.list(ctx, query{failed: true, limit: screenRows}) // the list reports a log that cannot be read
		for _, e := range failed {
			for _, t := range e.Targets {
				facts = append(facts, e.Number, t.State, t.MadeUpBy)
			}
		}
	}
	return fmt.Sprint(facts)
}

// checks has the findings of doctor home, without making its caller wait. It is safe for concurrent use.
type checks struct {
	run   func(context.Context) []doctor.Finding
	calls sync.WaitGroup

	mu        sync.Mutex // guards the rest
	isRunning bool
	ended     time.Time
	found     []doctor.Finding
	situation string // in which the checks for found began
}

// cards returns the last problems and hints, their time, and whether they are from another situation. It starts the checks
// if they are, or if they are old. The checks end with ctx.
func (c *checks) cards(ctx context.Context, situation string, m mask) (cards []card, checked time.Time, isOutdated bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	interval := checkInterval
	isOutdated = situation != c.situation
	if isOutdated {
		interval = recheckInterval
	}
	if !c.isRunning && ctx.Err() == nil && time.Since(c.ended) >= interval {
		c.isRunning = true
		c.calls.Go(func() {
			found := c.run(ctx)
			c.mu.Lock()
			defer c.mu.Unlock()
			c.found, c.situation, c.ended, c.isRunning = found, situation, time.Now(), false
		})
	}
	var hints []card
	for _, f := range c.found {
		if f.Wrong() {
			cards = append(cards, card{bad, m.show(f.Text), m.show(f.Do)})
		} else if f.Hint != "" {
			hints = append(hints, card{neutral, m.show(f.Text), m.show(f.Hint)})
		}
	}
	return append(cards, hints...), c.ended, isOutdated
}

// wait returns once no check runs. The context of cards must have ended.
func (c *checks) wait() {
	c.mu.Lock()
	isRunning := c.isRunning
	c.mu.Unlock()
	if isRunning {
		c.calls.Wait()
	}
}

// findings runs the checks.
func (s *server) findings(ctx context.Context) (found []doctor.Finding) {
	ctx, cancel := context.WithTimeout(ctx, 2*relayTimeout)
	defer cancel()
	c := pullcmd.Check{Settings: s.flags.Settings, Log: s.useLog}
	err := cli.Parse(&c, "--key", s.flags.Key, "--state", s.flags.State)
	if err == nil {
		found, err = c.Findings(ctx, false)
	}
	if err != nil {
		return []doctor.Finding{{Text: "the checks cannot run: " + err.Error(), Do: "run holdmail doctor home"}}
	}
	for i, f := range found {
		if named := namedEvent().FindStringSubmatch(f.Text); named != nil {
			if e, d, m, err := s.openNumber(context.WithoutCancel(ctx), named[1]); err == nil {
				m = m.withCredentials(withShortHead(d.Request), s.targetsOf(e))
				found[i].Text, found[i].Do, found[i].Hint = m.hideFrom(minSecret, f.Text), m.hideFrom(minSecret, f.Do), m.hideFrom(minSecret, f.Hint)
			}
		}
	}
	return found
}

// namedEvent matches the event whose result a finding quotes, which may have the credentials of that event.
var namedEvent = lazy.Regexp(fmt.Sprintf(`\b`+homedoctor.QuotedEvent, `(\d+)`))

// useLog calls use with the log, unless it is empty. It writes nothing.
func (s *server) useLog(ctx context.Context, use func(homedoctor.Deliveries) error) error {
	if newest, err := s.log.list(ctx, query{limit: 1}); len(newest) == 0 {
		return err
	}
	read := func(log deliverylog.Log) (struct{}, error) { return struct{}{}, use(discreetLog{log, s}) }
	_, err := askLog(s.log, read)
	return err
}

// discreetLog lists deliveries without the words of programs. Only the mask of an event knows the
// credentials that a program may repeat.
type discreetLog struct {
	deliverylog.Log
	server *server
}

func (l discreetLog) List(ctx context.Context, s history.Selection) iter.Seq2[journal.Entry, error] {
	return func(yield func(journal.Entry, error) bool) {
		for e, err := range l.Log.List(ctx, s) {
			l.server.label(e.Hook, e.HookHash) // for unnamed
			for i, t := range e.Targets {
				e.Targets[i].Answer, e.Targets[i].Stderr = "", ""
				e.Targets[i].Error, _, _ = strings.Cut(t.Error, "?") // a redirect may repeat a query
			}
			if !yield(e, err) {
				return
			}
		}
	}
}
