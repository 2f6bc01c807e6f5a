// Package alert runs checks at intervals, and posts their problems to a URL: each new one, a reminder once a week, and
// its end. It also calls a heartbeat URL.
//
// It does not know what the checks test, and makes its calls through package notify.
package alert

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

const (
	firstRound    = 15 * time.Second // after the start
	confirmAfter  = 30 * time.Second // from a round that finds a change to the one that confirms it
	interval      = 5 * time.Minute  // between regular rounds
	probeInterval = time.Hour
	checkTimeout  = 3 * time.Minute
)

// Problem is something that a check has found wrong.
type Problem struct {
	Key      string // stays the same while the problem lasts
	Text, Do string
	// Unsure means that the problem may pass by itself. It is not posted, but it has not ended either.
	Unsure bool
	// Shared means that other relays find the same problem, and one post is enough.
	Shared bool
}

// Check returns the present problems. If complete is false, it has left something untested, and no problem ends.
type Check func(ctx context.Context, now time.Time) (found []Problem, complete bool)

// Options configure a Watcher.
type Options struct {
	AlertURL, HeartbeatURL string // either may be ""

	TorProxy string // host and port of Tor's SOCKS5 proxy; may be ""
	OnlyTor  bool   // URLs outside the own network are called through Tor, or not at all
	// Proxy, if not nil, chooses the proxy for a URL outside the own network, like that of an http.Transport. For a call
	// through TorProxy, it supplies only the login.
	Proxy func(*http.Request) (*url.URL, error)

	StateFile string // remembers what was posted; "" keeps that in memory
	Name      string // of the sender, for the first line of each post

	Check Check
	// Probe, if not nil, is a costly check. It runs once an hour, and in each regular round while it finds a problem.
	Probe Check
	// Alive, if not nil, reports whether a heartbeat may be sent.
	Alive func(ctx context.Context) bool
	// TakeTurn, if not nil, reports whether this relay is the first to post the named event of a shared problem.
	TakeTurn func(ctx context.Context, event string) bool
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
	probed  time.Time // start of the last round in which Probe was complete
	rounds  int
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
	if w.posts != nil {
		w.state = openState(o.StateFile, o.AlertURL, o.Log)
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
// Regular rounds are five minutes apart. A round between them only confirms a change, or repeats a failed post.
func (w *Watcher) Round(ctx context.Context, now time.Time) (next time.Time) {
	w.rounds++
	regular := !within(now, w.regular, interval)
	var g sync.WaitGroup
	defer g.Wait()
	if regular {
		w.regular = now
		g.Go(func() { w.beat(ctx, now) })
	}
	next = w.regular.Add(interval)
	if w.posts == nil {
		return next
	}
	w.look(ctx, now, regular || w.rounds == 2)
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
	w.look(ctx, now, true)
	return w.report(ctx, now, 1)
}

// Test posts a test to the URL for alerts, by the way that alerts take. It ignores the state file.
func Test(ctx context.Context, o Options) error {
	o.Log = slog.New(slog.DiscardHandler)
	return newCaller(o, o.AlertURL, "alerts").post(ctx, time.Now(), o.Name+"\n\nThis is a test. Alerts will arrive here.")
}

// Status returns the figures of the calls.
func (w *Watcher) Status() *status.Alerts {
	return &status.Alerts{Posts: w.posts.status(), Heartbeat: w.heartbeat.status()}
}

// look runs the checks, and notes what they find.
func (w *Watcher) look(ctx context.Context, now time.Time, mayProbe bool) {
	limited, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	run := func(check Check, probed bool) bool {
		found, complete := check(limited, now)
		if ctx.Err() == nil { // a stop makes checks fail
			w.state.note(w.scrubber.problems(found), probed, complete, now)
		}
		return complete
	}
	run(w.options.Check, false)
	due := !within(now, w.probed, probeInterval) || w.state.hasProbed()
	if w.options.Probe != nil && mayProbe && due && run(w.options.Probe, true) {
		w.probed = now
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
