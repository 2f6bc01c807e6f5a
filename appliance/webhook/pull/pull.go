// Package pull is the home computer's side of webhooks: it fetches sealed deliveries from a
// relay, keeps them in a journal, decrypts them, and hands each to its targets until they
// accept or refuse it.
//
// Begin with [New], which takes a relay from [NewRelay], a key from
// [github.com/holdmail/holdmail/appliance/webhook/pairing], your [Handler] and a journal from [journal.Open]. Set the
// field Hooks, and call [Pull.Run]. [NewHook] makes a hook, and [Hook.URL] is the address for its sender.
//
// A Pull trusts the relay only to store deliveries. It drops what it cannot decrypt, leaves what
// is too old, and never hands over twice what the relay hands out again. It checks
// signatures only for a hook that names its sender: otherwise the targets do, over the request exactly as the
// sender made it. It does not know how a target is reached: package program has two ways.
//
// docs/dev/home.md follows a delivery from the relay to its targets, and explains its states and the terms used here.
//
// The room pull may import: hooks, network, status, outgoing, storage, webhook, base. Packages pairing and seal belong to
// it.
package pull

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"runtime"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/fetch"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/keyring"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/loop"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/plan"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/retry"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// Pull hands the deliveries of one relay to their targets. Its exported fields are set before
// Run.
type Pull struct {
	// Relay is nil if Run is only to hand over the deliveries that wait in the journal.
	Relay   *Relay
	Key     seal.Key
	Journal *journal.Journal
	// Hooks returns the hooks to serve. Run calls it before each poll, and registers
	// the hooks with the relay when they changed. An error at the start ends Run. After
	// a later error Run goes on with the hooks that it knows.
	Hooks func() ([]Hook, error)
	// Targets returns the handler of a target: a URL that a hook names or that the owner chose
	// for a delivery, or "" for hooks that do not name one. New sets a function that always returns
	// the same handler.
	Targets func(to string) (Handler, error)
	// DefaultTarget is what the target "" stands for, if that is known. A pause that began under another one is over.
	DefaultTarget string
	// Once ends Run when the queue at the relay is empty and each delivery here was tried, or waits behind one that has
	// failed because its hook has the order "strict", or waits for the end of a Retry-After.
	Once bool
	// Only, if it is not nil, limits a Run without a Relay to the deliveries with these numbers, those that Again names, and
	// those that the order "strict" puts before them. All others stay as they are. TryFor is then checked only after a
	// delivery's first try, because any earlier tries ran under another run's TryFor.
	Only []uint64
	// Serial hands over one delivery at a time, whatever its hook, and the oldest first.
	Serial bool
	// Retries reports whether a response with this status leads to another try. New sets the rule that Handler describes.
	Retries func(status int) bool
	// TryFor is how long a delivery is retried if its target fails, excluding the time in which the computer sleeps. New sets
	// one hour, and 0 means one try. An outage does not count: neither ErrUnreachable, nor 502 and 503 while the target accepts
	// nothing else. For a script, a test event and a stray request, these statuses count.
	TryFor time.Duration
	// TryURLsFor, unless it is 0, takes the place of TryFor, except for scripts, test events and stray requests.
	TryURLsFor time.Duration
	// StopTimeout is how long running handlers may take to finish after Run is told to
	// stop. New sets ten seconds.
	StopTimeout time.Duration
	// Log gets a line for each delivery that is refused or dropped, without its content.
	Log *slog.Logger
	// Report, if set, is called with each change of the status, and Tried with each delivery
	// that has a new result at one of its targets, once that is saved. They must not block.
	Report func(Status)
	Tried  func(journal.Entry)
	// Previous is the last status of an earlier run, if known. Losses that it records are not logged again. Its Updated time
	// also bounds the first expiry of the journal, in case the clock has jumped ahead.
	Previous Status
	// SenderKeys is the path of a file for the public keys of senders such as Teams. Without it, a key that its sender has
	// withdrawn is unknown after a restart. The keys are fetched through the proxy of the relay that New has got.
	SenderKeys string
	// Now is the clock. New sets time.Now.
	Now func() time.Time

	base   string        // URL of the relay
	rule   outgoing.Rule // of the calls to the relay
	pauses pauses
	loop   *loop.Loop

	// Run connects these parts. Only its goroutine uses them.
	hooks    hookList
	keys     *keyring.Ring
	plan     *plan.Plan
	fetcher  *fetch.Fetcher
	runner   runner
	saver    saver
	reporter reporter

	stop      func() // ends the context of Run
	failure   error  // the error that ends Run
	unreached error  // with Once, the error of a target that cannot be reached
}

// pauses holds the backoffs, and how long a hook with the order latest delays its events while a backlog arrives.
type pauses struct {
	relay   retry.Backoff // between calls to a relay that fails
	poll    retry.Backoff // between polls of a relay that does not wait, or sends what cannot be kept
	journal retry.Backoff // between attempts to write on a full disk
	probe   retry.Backoff // between calls to a target that cannot be reached
	retry   retry.Backoff // between tries of a delivery

	gathering time.Duration
}

// New returns a Pull that is complete except for Hooks. to gets the deliveries of all hooks.
func New(relay *Relay, key seal.Key, to Handler, j *journal.Journal, log *slog.Logger) *Pull {
	base, rule := "", outgoing.Rule{}
	if relay != nil {
		base, rule = relay.base, relay.connections.rule
	}
	return &Pull{
		Relay: relay, base: base, rule: rule, Key: key, Journal: j, Log: log, loop: loop.New(),
		Targets: func(string) (Handler, error) { return to, nil },
		TryFor:  time.Hour, StopTimeout: 10 * time.Second, Now: time.Now, Retries: isRetryable,
		pauses: pauses{
			relay:     retry.Backoff{Min: time.Second, Max: time.Minute},
			poll:      retry.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second},
			journal:   retry.Backoff{Min: time.Second, Max: 10 * time.Second},
			probe:     retry.Backoff{Min: time.Second, Max: 8 * time.Second},
			retry:     retry.Backoff{Min: time.Second, Max: 5 * time.Minute},
			gathering: 30 * time.Second,
		},
	}
}

// Run fetches and hands over deliveries until ctx ends, and then returns nil. Before it returns, the running handlers have
// answered or used up StopTimeout, and their responses are acknowledged. What waits stays in the journal, for the next
// Run.
//
// Run retries indefinitely if the relay fails or the disk is full. It returns an error if only a person can help: a
// damaged journal, or hooks that cannot be read at the start. With Once, it also returns the error of a relay that fails,
// of a target that cannot be reached, or of a journal that is full.
func (p *Pull) Run(ctx context.Context) error {
	ctx, p.stop = context.WithCancel(ctx)
	defer p.loop.End()
	defer p.stop()
	if err := p.connect(); err != nil {
		return err
	}
	if err := p.readHooks(); err != nil {
		return err
	}
	if n := p.Journal.Usage().OtherKey; n > 0 {
		p.Log.Warn("deliveries wait for another key; they run if it returns, and leave the log when it needs their room", "deliveries", n)
	}
	for {
		wake := p.work(ctx)
		longest := p.longestWait(wake)
		if ctx.Err() == nil && p.Relay != nil {
			longest = min(longest, p.keys.Refresh(ctx))
		}
		if p.isDone(ctx) {
			return p.finish(ctx)
		}
		p.loop.Wait(ctx, longest)
		if p.Once && p.Relay != nil && p.plan.Running() > 0 {
			p.reporter.renew()
		}
	}
}

// connect builds the parts from the exported fields.
func (p *Pull) connect() (err error) {
	p.keys = &keyring.Ring{
		Path: p.SenderKeys, Client: &http.Client{Transport: newTransport(p.rule), CheckRedirect: noRedirects, Timeout: p.rule.Extend(20 * time.Second)},
		Loop: p.loop, Now: p.Now, Log: p.Log, Arrived: func() { p.fetcher.EndLeases(signature.ErrNoKeys) },
	}
	p.keys.Load()
	requests := &inspector{key: p.Key, journal: p.Journal, base: p.base, hooks: &p.hooks, keys: p.keys, targets: p.Targets}
	config := plan.Config{
		Once: p.Once, Serial: p.Serial, Only: p.Only, TryFor: p.TryFor, TryURLsFor: p.TryURLsFor, Retry: p.pauses.retry,
		Probe: p.pauses.probe, SenderWait: MaxDeadline, Random: rand.Int64N, History: p.Journal, Inspector: requests,
		Default: crc32.ChecksumIEEE([]byte(p.DefaultTarget)),
	}
	if p.Relay != nil {
		config.Gathering = p.pauses.gathering
	}
	if p.plan, err = plan.New(config); err != nil {
		return err
	}
	p.reporter = reporter{journal: p.Journal, log: p.Log, now: p.Now, report: p.Report, refused: refusals{}}
	p.reporter.status = Status{LastTurnedAway: p.Previous.LastTurnedAway, LastExpired: p.Previous.LastExpired}
	p.runner = runner{inspector: requests, now: p.Now, retries: p.Retries, stopTimeout: p.StopTimeout}
	p.saver = saver{
		plan: p.plan, journal: p.Journal, loop: p.loop, reporter: &p.reporter, time: p.time, fail: p.fail,
		once: p.Once, backoff: p.pauses.journal,
	}
	in := &intake{
		inspector: requests, plan: p.plan, relay: p.Relay, log: p.Log, now: p.Now, time: p.time, fail: p.fail,
		reloadHooks: p.reloadHooks, refused: p.reporter.refused, began: time.Now(),
	}
	in.readings.add(p.Previous.Updated)
	p.fetcher = &fetch.Fetcher{
		Sink: in, Loop: p.loop, Key: p.Key, Log: p.Log, Now: p.Now, Report: p.fetched, Once: p.Once, StopTimeout: p.StopTimeout,
		AfterFailure: p.pauses.relay, AfterNothing: p.pauses.poll,
	}
	if p.Relay != nil {
		p.fetcher.Source = source{p.Relay}
	}
	return nil
}

// time reads the clocks for the plan.
func (p *Pull) time() plan.Time { return plan.Time{Wall: p.Now(), Awake: p.loop.Awake()} }

// work starts and saves all that it can, and returns when the plan has more.
func (p *Pull) work(ctx context.Context) (wake time.Duration) {
	for { // each may give the other more to do
		wake = p.launch(ctx)
		if !p.commit(ctx) {
			return wake
		}
	}
}

// launch starts all work that can be done now. After ctx has ended, it only acknowledges.
func (p *Pull) launch(ctx context.Context) (wake time.Duration) {
	works := ctx.Err() == nil && p.saver.hasSpace()
	wake = p.step(ctx, works)
	if works && p.fetcher.Poll(ctx) { // the hooks may have changed, or the poll has failed at once
		wake = p.step(ctx, ctx.Err() == nil)
	}
	return wake
}

// step does what the plan says, and returns when to ask it again.
func (p *Pull) step(ctx context.Context, mayStart bool) (wake time.Duration) {
	wasIdle := p.plan.Running() == 0
	s := p.plan.Next(p.time(), mayStart)
	if s.Err != nil {
		p.fail(s.Err)
	}
	p.unreached = cmp.Or(s.Unreached, p.unreached)
	for _, try := range s.Tries {
		p.start(ctx, try)
	}
	if wasIdle && len(s.Tries) > 0 {
		runtime.Gosched() // the handler goes first, and does not wait until another processor wakes up
	}
	for _, a := range s.Acknowledgements {
		p.fetcher.Acknowledge(a.ID, a.Answer)
	}
	p.fetcher.SendAcknowledgements(ctx) // this comes before the status, since senders wait
	p.reporter.stepped(ctx, s)
	for _, e := range s.Tried {
		if p.Tried != nil {
			p.Tried(e)
		}
	}
	return s.Wake
}

// start hands a delivery to its target, and later gives the result to the plan.
func (p *Pull) start(ctx context.Context, try plan.Try) {
	id, to, hook := try.Entry.ID, try.Target.To, p.hooks.of(try.Entry)
	if !try.IsProbe { // a probe of an unreachable target is not shown as running
		p.Journal.SetRunning(id, to, p.Now())
	}
	saveStart := func() error {
		return p.loop.Ask(ctx, func(saved chan<- error) {
			p.Journal.SetRunning(id, to, p.Now())
			p.plan.ScriptStarts(p.time(), id, to)
			p.saver.then(func() { saved <- nil })
		})
	}
	p.loop.Work(func() func() {
		r := p.runner.try(ctx, try, hook, saveStart)
		return func() {
			p.Journal.SetRunning(id, to, time.Time{})
			p.plan.Finished(p.time(), id, to, r)
		}
	})
}

// commit saves the changes of the plan, and does what has waited for that. It reports whether it has saved any.
func (p *Pull) commit(ctx context.Context) bool {
	began := time.Now()
	answer := func() { p.fetcher.AnswerAhead(ctx, p.plan.UnsavedAnswers()) }
	if p.failure != nil || !p.saver.commit(answer) {
		return false
	}
	p.fetcher.Committed(time.Since(began))
	p.step(ctx, false)
	p.saver.release()
	return true
}

// longestWait returns how long Run may wait for the next event.
func (p *Pull) longestWait(wake time.Duration) time.Duration {
	longest := loop.Tick // it keeps the clock of the plan accurate
	if p.plan.IsEmpty() && wake == plan.Never {
		longest = time.Hour
	}
	return p.fetcher.LongestWait(min(longest, wake-p.loop.Awake()))
}

// isDone reports whether Run can return.
func (p *Pull) isDone(ctx context.Context) bool {
	switch {
	case p.loop.IsWorking() || p.fetcher.OwesAcknowledgements():
		return false
	case ctx.Err() != nil:
		return true
	default:
		return p.Once && !p.loop.IsPausing() && p.plan.IsIdle() && p.fetcher.IsDrained()
	}
}

// finish makes the last commit, and returns the error of Run.
func (p *Pull) finish(ctx context.Context) error {
	p.plan.Stop()
	p.commit(ctx)
	if ctx.Err() == nil {
		p.plan.WarnOfUntried()
		p.step(ctx, false)
	}
	err := p.fetcher.Err()
	if errors.Is(err, signature.ErrNoKeys) {
		err = cmp.Or(p.keys.Problem(), err) // the cause may have come later
	}
	return cmp.Or(p.failure, p.unreached, err)
}

// fail ends Run with an error that only a person can help with.
func (p *Pull) fail(err error) {
	p.failure = cmp.Or(p.failure, err)
	p.reporter.update(func(s *Status) { s.Trouble = p.failure.Error() })
	p.stop()
}

// fetched takes the report of a call to the relay.
func (p *Pull) fetched(r fetch.Report) {
	if r.BacklogEnded {
		p.plan.BacklogEnded()
	}
	if err := p.keys.Problem(); err != nil {
		r.Problem = cmp.Or(r.Problem, err.Error())
	}
	p.reporter.fetched(r)
}

// readHooks calls Hooks. If they have changed, it gives them to the plan, and schedules a registration with the relay.
func (p *Pull) readHooks() error {
	hooks, err := p.Hooks()
	if err != nil || !p.hooks.set(hooks, p.Now()) {
		return err
	}
	p.fetcher.SetHooks(p.hooks.digest(), func(ctx context.Context) (then func(), err error) {
		losses, err := p.Relay.connect(ctx, p.Key, hooks)
		return func() { p.reporter.logLosses(losses) }, err
	})
	var keySets []string
	for _, h := range hooks {
		keySets = append(keySets, h.keySets()...)
	}
	p.keys.Use(keySets)
	p.plan.SetRules(p.time(), p.hooks.rules())
	return nil
}

// reloadHooks reads the hooks again. If that fails, the known hooks stay, and the error
// is logged once.
func (p *Pull) reloadHooks() {
	err := p.readHooks()
	if err == nil {
		p.hooks.problem = ""
		return
	}
	if p.hooks.problem != err.Error() {
		p.Log.Warn("the hooks cannot be read; keeping the previous hooks", "cause", err)
	}
	p.hooks.problem = err.Error()
}

// ErrEnded means that Run has returned.
var ErrEnded = loop.ErrEnded

// Reload reads the hooks again while Run runs, without waiting for the next poll. Once it returns nil, the relay accepts
// deliveries for them.
func (p *Pull) Reload(ctx context.Context) error {
	return p.loop.Ask(ctx, func(registered chan<- error) {
		if err := p.readHooks(); err != nil {
			registered <- err
			return
		}
		p.fetcher.Register(registered)
	})
}

// Again changes deliveries in the journal while Run runs, and hands over those that are waiting afterwards. change is
// called on the goroutine of Run. Again returns once the changes are saved, or journal.ErrNotFound if the log lacks one of
// the deliveries.
func (p *Pull) Again(ctx context.Context, numbers []uint64, change func(*journal.Entry)) error {
	return p.loop.Ask(ctx, func(saved chan<- error) {
		p.reloadHooks() // the owner may just have corrected them
		if err := p.plan.Change(p.time(), numbers, change); err != nil {
			saved <- err
			return
		}
		p.saver.then(func() {
			p.reporter.recount()
			saved <- nil
		})
	})
}
