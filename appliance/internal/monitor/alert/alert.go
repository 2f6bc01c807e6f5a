// Package alert runs a check at intervals, and posts its problems to a URL. A condition is posted when it begins, once a
// week while it lasts, and when a test finds it absent. An event is posted when its count has risen. The package also calls
// a heartbeat URL.
//
// It does not know what the check tests, and makes its calls through package notify.
package alert

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/url"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/monitor/push"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	firstRound   = 15 * time.Second // after the start
	confirmAfter = 30 * time.Second // from a round that finds a change to the one that confirms it
	interval     = 5 * time.Minute  // between regular rounds
	checkTimeout = 3 * time.Minute
)

// Problem is something that a check has found wrong.
type Problem struct {
	status.Problem
	Key string // stays the same while the problem lasts
	// Parts name the things that fail, if there may be several. Each must be tested before the problem ends.
	Parts []string
	// Unsure means that the problem may pass by itself. It is not posted, but it has not ended either.
	Unsure bool
}

// Result is what a check has found. A problem that it does not mention is absent.
type Result struct {
	Problems  []Problem
	Dismissed []string             // keys of problems of which the operator wants to hear no more
	Untested  []string             // keys and parts of problems
	Unread    []problemkind.Source // whose problems are not tested
	Partial   bool                 // nothing but Problems is tested
}

// Options configure a Watcher.
type Options struct {
	AlertURL, HeartbeatURL string // either may be ""
	Way                    push.Rule

	StateFile string // remembers what was posted; "" keeps that in memory
	// Inherit, if not "", is the state file of another Watcher that has ended. Its problems move to StateFile.
	Inherit string
	Name    string // of the sender, for the first line of each post

	// OtherKinds means that the checks may be those of another program, so the state file may have kinds without a row.
	OtherKinds bool

	// Check runs in each round, also without a URL. It may use the results of earlier tests, unless afresh is true.
	Check func(ctx context.Context, now time.Time, afresh bool) Result
	// Alive, if not nil, reports whether a heartbeat may be sent.
	Alive func(ctx context.Context) bool
	// TakeTurn, if not nil, reports whether this relay is the first to post the named news about a store that it shares.
	TakeTurn func(ctx context.Context, news string) bool
	// Posted, if not nil, gets the result of each post that was not interrupted.
	Posted func(error)

	Log *slog.Logger // may be nil
}

// Watcher runs the checks and makes the calls. Only Status may be called concurrently.
type Watcher struct {
	options          Options
	posts, heartbeat *caller // nil without a URL
	scrubber         scrubber
	state            state

	regular time.Time // start of the last regular round
	spent   time.Time // when the whole burst of posts is available again
}

// New returns a Watcher that continues from its state file.
func New(o Options) *Watcher {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	w := &Watcher{
		options:   o,
		posts:     newCaller(o, o.AlertURL, "alerts"),
		heartbeat: newCaller(o, o.HeartbeatURL, "heartbeats"),
		scrubber:  newScrubber(o.AlertURL, o.HeartbeatURL),
	}
	if u, err := url.Parse(o.AlertURL); err == nil { // the name decides, because a line in the hosts file may be removed
		w.scrubber.hideAddresses = o.Way.OnlyTor && o.Way.NeedsTor(u.Hostname())
	}
	if w.posts != nil {
		w.state = openState(o.StateFile, o.AlertURL, o.Log)
		w.state.inherit(o.Inherit)
	}
	for _, r := range w.state.Records {
		if o.OtherKinds && r.Kind != "" {
			r.Kind = r.Kind.OrOther(r.Last)
		}
	}
	return w
}

// Run makes rounds until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	timer := time.NewTimer(firstRound)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			timer.Reset(time.Until(w.Round(ctx, time.Now())))
		}
	}
}

// Round checks, posts what is due at the time now, and returns the time for the next round. A problem and its end are
// posted once two rounds in a row have found them.
//
// Regular rounds are five minutes apart. A round between them confirms a change, or repeats a failed post. Each
// checks anew, so a post says what is true when it is sent.
func (w *Watcher) Round(ctx context.Context, now time.Time) (next time.Time) {
	regular := !within(now, w.regular, interval)
	var g sync.WaitGroup
	defer g.Wait()
	if regular {
		w.regular = now
		g.Go(func() { w.beat(ctx, now) })
	}
	next = w.regular.Add(interval)
	w.look(ctx, now)
	if w.posts == nil {
		return next
	}
	err := w.report(ctx, now, confirmations)
	wait := interval
	switch {
	case err != nil:
		wait = confirmAfter << min(max(w.posts.status().Failing-1, 0), 4)
	case regular && w.state.unconfirmed():
		wait = confirmAfter
	}
	return now.Add(min(wait, next.Sub(now)))
}

// Once makes the only round of a program that is run at intervals, and posts a change without confirming it. It returns
// the error of a failed post, which the next run repeats.
func (w *Watcher) Once(ctx context.Context, now time.Time) error {
	w.beat(ctx, now)
	if w.posts == nil {
		return nil
	}
	w.look(ctx, now)
	return w.report(ctx, now, 1)
}

// Remembers reports whether the state file has all that was posted.
func (w *Watcher) Remembers() bool { return w.state.file != "" && !w.state.failing }

// Test posts a test to the URL for alerts, by the way that alerts take. It ignores the state file.
func Test(ctx context.Context, o Options) error {
	o.Log = slog.New(slog.DiscardHandler)
	err := newCaller(o, o.AlertURL, "alerts").post(ctx, time.Now(), post{title: "holdmail: test", text: o.Name + "\n\nThis is a test. Alerts will arrive here."})
	if err != nil && o.Way.TakesTor(o.AlertURL) && status.KindOf(o.AlertURL) == status.Domain {
		return fmt.Errorf("%w (%s)", err, outgoing.Rule{}.Advice())
	}
	return err
}

// Status returns the figures of the calls, or nil without a URL.
func (w *Watcher) Status() *status.Alerts {
	if w.posts == nil && w.heartbeat == nil {
		return nil
	}
	return &status.Alerts{Posts: w.posts.status(), Heartbeat: w.heartbeat.status()}
}

// look runs the check, and notes what it finds.
func (w *Watcher) look(ctx context.Context, now time.Time) {
	limited, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	result := w.options.Check(limited, now, w.state.owesEnd())
	if w.posts != nil && ctx.Err() == nil { // a stop makes checks fail
		result.Problems = w.scrubber.problems(result.Problems)
		w.state.note(result, now)
	}
}

// beat calls the heartbeat URL, if there is one and all is well.
func (w *Watcher) beat(ctx context.Context, now time.Time) {
	if w.heartbeat == nil {
		return
	}
	limited, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if w.options.Alive == nil || w.options.Alive(limited) {
		w.heartbeat.ping(ctx, now)
	}
}

// within reports whether now is in the period of the given length from start.
func within(now, start time.Time, length time.Duration) bool {
	return !now.Before(start) && now.Sub(start) < length
}
