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
	"log/slog"
	"runtime"
	"time"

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
	// Once ends Run when the queue at the relay is empty and each delivery here was tried, or waits behind one that has
	// failed because its hook has the order "strict".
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
	// one hour.
	TryFor time.Duration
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
	// Now is the clock. New sets time.Now.
	Now func() time.Time

	eventLoop
	base    string    // URL of the relay
	began   time.Time // when Run was called
	pauses  pauses
	polls   polls
	acks    acknowledgements
	round   round
	hooks   hookList
	earlier earlierEvents
	unsaved changes

	unsyncedSince time.Time // when the oldest result without a sync was saved, or zero

	pending        map[string]*pending  // the deliveries that are here and not settled, by id
	arrivals       int                  // how many deliveries have come so far
	unsavedNew     map[*pending]bool    // the deliveries that the journal does not have yet
	unsavedDigests map[*pending]bool    // the deliveries with a digest that the journal does not have yet
	usage          map[string]hookUsage // the keys are hashes of hooks
	queues         map[queueKey]*targetQueue
	latest         map[string]*latestHook // the keys are hashes of hooks
	gathering      map[string]time.Time   // says since when a hook has waited for the end of a backlog, by its hash
	holds          map[string]hold        // the keys are hashes of hooks
	turns          []*targetQueue         // the queues that have a delivery to hand over
	handling       handling
	keptBytes      int64 // the size of the requests that keepRequest has cached
	refused        refusals
	status         Status
	stop           func() // ends the context of Run
	failure        error  // the error that ends Run
	errOnce        error  // with Once, Run returns this error of a relay, a target or a full journal
}

// pauses holds the backoffs, and how long a hook with the order latest delays its events while a backlog arrives.
type pauses struct {
	relay   backoff // the backoff between calls to a relay that fails
	poll    backoff // the backoff between polls of a relay that does not wait, or sends what cannot be kept
	journal backoff // the backoff between attempts to write on a full disk
	probe   backoff // the backoff between calls to a target that cannot be reached
	retry   backoff // the backoff between tries of a delivery

	gathering time.Duration // it is maxGathering, except in tests
}

// New returns a Pull that is complete except for Hooks. to gets the deliveries of all hooks.
func New(relay *Relay, key seal.Key, to Handler, j *journal.Journal, log *slog.Logger) *Pull {
	base := ""
	if relay != nil {
		base = relay.base
	}
	return &Pull{
		Relay: relay, base: base, Key: key, Journal: j, Log: log,
		Targets: func(string) (Handler, error) { return to, nil },
		TryFor:  time.Hour, StopTimeout: 10 * time.Second, Now: time.Now, Retries: isRetryable,
		pauses: pauses{
			relay: backoff{min: time.Second, max: time.Minute}, poll: backoff{min: 100 * time.Millisecond, max: 5 * time.Second},
			journal: backoff{min: time.Second, max: 10 * time.Second},
			probe:   backoff{min: time.Second, max: 8 * time.Second}, retry: backoff{min: time.Second, max: 5 * time.Minute},
			gathering: maxGathering,
		},
		eventLoop: newEventLoop(), pending: map[string]*pending{}, queues: map[queueKey]*targetQueue{},
		unsavedNew: map[*pending]bool{}, unsavedDigests: map[*pending]bool{}, usage: map[string]hookUsage{}, refused: refusals{},
		gathering: map[string]time.Time{}, holds: map[string]hold{},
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
	defer p.end()
	p.began = time.Now()
	p.status.LastTurnedAway = p.Previous.LastTurnedAway
	p.status.LastExpired = p.Previous.LastExpired
	p.polls.readings.add(p.Previous.Updated)
	if err := p.load(); err != nil {
		return err
	}
	if err := p.readHooks(); err != nil {
		return err
	}
	for hookHash := range p.usage {
		p.gather(hookHash)
	}
	for {
		for p.launch(ctx); p.canCommit(); p.launch(ctx) { // each may give the other more to do
			p.commit()
		}
		if p.isDone(ctx) {
			p.withdrawDue()
			p.warnOfUntried(ctx)
			return cmp.Or(p.failure, p.errOnce)
		}
		p.wait(ctx, p.longestWait())
		p.reportLongRun()
	}
}

// statusInterval is how old the status may get while a handler runs.
const statusInterval = time.Minute

// reportLongRun renews the status while a handler runs. With Once, the polls have ended by then, and doctor takes an old
// status for a pull that has stopped.
func (p *Pull) reportLongRun() {
	if p.Once && p.Relay != nil && p.handling.deliveries > 0 && p.Now().Sub(p.status.Updated) >= statusInterval {
		p.updateStatus(func(*Status) {})
	}
}

// longestWait returns how long Run may wait for the next event.
func (p *Pull) longestWait() time.Duration {
	switch {
	case p.round.isOn():
		return p.round.left()
	case len(p.pending) > 0:
		return tick
	}
	return time.Hour
}

// launch starts all work that can be done now. After ctx has ended, it only acknowledges.
func (p *Pull) launch(ctx context.Context) {
	works := ctx.Err() == nil && p.canSaveResults()
	if running := p.handling.deliveries; works {
		p.startHandlers(ctx)
		if running == 0 && p.handling.deliveries > 0 {
			runtime.Gosched() // the handler goes first, and does not wait until another processor wakes up
		}
	}
	p.endRound()
	p.sendAcknowledgements(ctx)
	if works {
		p.startReload(ctx)
		p.startPoll(ctx)
	}
}

// isDone reports whether Run can return.
func (p *Pull) isDone(ctx context.Context) bool {
	switch {
	case p.working > 0 || p.acks.waiting():
		return false
	case ctx.Err() != nil:
		return true
	default:
		return p.Once && p.pausing == 0 && len(p.turns) == 0 && (p.Relay == nil || p.polls.drained)
	}
}

// fail ends Run with an error that only a person can help with.
func (p *Pull) fail(err error) {
	p.failure = cmp.Or(p.failure, err)
	p.updateStatus(func(s *Status) { s.Trouble = p.failure.Error() })
	p.stop()
}

// end ends all goroutines.
func (p *Pull) end() {
	p.stop()
	for p.working > 0 {
		(<-p.done)()
	}
	close(p.ended)
}

// Status describes the state of a Pull.
type Status struct {
	Updated        time.Time `json:"said"`
	Polled         time.Time `json:"heard"`             // when the relay last answered
	Delivered      time.Time `json:"handed"`            // when the handler last accepted a delivery
	Trouble        string    `json:"trouble,omitempty"` // what is wrong with the relay or the ledger now
	Handler        string    `json:"handler,omitempty"` // what is wrong with the handler now
	RefusedForTime int       `json:"refusedForTime"`    // deliveries that stay at the relay because of their time
	TimeOff        string    `json:"timeOff,omitempty"` // how far the time of one of them is off
	Waiting        int64     `json:"waiting"`           // deliveries here that wait for their targets
	Failed         int64     `json:"failed"`            // deliveries in the log that were refused or set aside
	LedgerBytes    int64     `json:"ledgerBytes"`
	LedgerMax      int64     `json:"ledgerMax"`

	// TooOld counts the deliveries in RefusedForTime that are older than MaxAge, and Forgotten those that the ledger
	// may have forgotten. The others wait until the clocks agree.
	TooOld    int           `json:"tooOld,omitempty"`
	Forgotten int           `json:"forgotten,omitempty"`
	MaxAge    time.Duration `json:"maxAge,omitempty"` // the MaxAge of the journal

	// LastTurnedAway and LastExpired are the times of the newest losses that pull has logged.
	LastTurnedAway time.Time `json:"lastTurnedAway,omitzero"`
	LastExpired    time.Time `json:"lastExpired,omitzero"`
}

// updateStatus changes the status and reports it.
func (p *Pull) updateStatus(change func(*Status)) {
	change(&p.status)
	p.status.Updated, p.status.MaxAge = p.Now(), p.Journal.MaxAge()
	u := p.Journal.Usage()
	p.status.Waiting, p.status.Failed, p.status.LedgerBytes, p.status.LedgerMax = u.Waiting, u.Failed, u.LedgerBytes, u.LedgerMax
	if p.Report != nil {
		p.Report(p.status)
	}
}
