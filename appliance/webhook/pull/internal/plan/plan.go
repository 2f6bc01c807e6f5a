// Package plan decides what a pull does next with its deliveries: their order, their retries, what supersedes them, their
// age and their room.
//
// A Plan is a state machine. Its methods tell it what has happened and when, and [Plan.Next] returns what to do about it.
// [Plan.Unsaved] returns what to write, and nothing that depends on a write happens before [Plan.Saved], apart from the
// responses of [Plan.UnsavedAnswers]. Only copies of entries leave a Plan.
//
// The package has no clock, goroutine, log or journal, and changes nothing outside itself. It reads settled deliveries
// from a [History], and asks an [Inspector] about requests, because it has neither a key nor secrets.
package plan

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/identity"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/retry"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// Time is a reading of two clocks. Each time.Duration that says "when" in this package is a value of Awake.
type Time struct {
	Wall  time.Time     // it dates what is stored, and may jump
	Awake time.Duration // it is above 0, never goes back, and stands still while the computer sleeps
}

// Never is a value of Time.Awake that does not come.
const Never = time.Duration(math.MaxInt64)

// Config is what stays the same during a run.
type Config struct {
	// Once, Serial, Only, TryFor and TryURLsFor are as in pull.Pull.
	Once, Serial       bool
	Only               []uint64
	TryFor, TryURLsFor time.Duration
	Default            uint32 // as in journal.Target

	Retry      retry.Backoff       // between the tries of a delivery; Max grows with the time for which it is retried
	Probe      retry.Backoff       // between calls to a target that cannot be reached
	Gathering  time.Duration       // how long a hook with the order "latest" waits for the end of a backlog
	SenderWait time.Duration       // how long a sender waits at most
	Random     func(n int64) int64 // it is like rand.Int64N

	History   History
	Inspector Inspector
}

// History reads what has been saved, as the methods of journal.Journal with these names do.
type History interface {
	Waiting() iter.Seq2[journal.Entry, error]
	Newest() iter.Seq2[journal.Entry, error]
	OfHook(hookHash string) iter.Seq2[journal.Entry, error]
	Search(before uint64, hook string, troubled bool) iter.Seq2[journal.Entry, error]
	Find(number uint64) (journal.Entry, error)
	Had(digest [32]byte, to string) (bool, error)
}

// Inspector answers questions about requests and targets, by the hooks of the last call of SetRules. It changes nothing.
type Inspector interface {
	// Request returns the request of a delivery, or the zero value if it cannot be read.
	Request(journal.Entry) webhook.Request
	// Filter applies the filter of its hook to a delivery. A request that cannot be read passes.
	Filter(journal.Entry) Filtered
	// Verify checks the signature of a delivery, and returns its identity. It returns ErrProbe for a probe of the sender.
	Verify(journal.Entry) (identity.Identity, error)
	// Kind returns the kind of a target.
	Kind(to string) Kind
}

// Kind is a kind of target.
type Kind int

const (
	URL     Kind = iota // a web server, or any other handler that is no script
	Script              // a child process, whose start is saved by ScriptStarts
	Missing             // it has no handler, so nothing runs
)

// Plan is the state of all deliveries that are not settled. It is not safe for concurrent use.
type Plan struct {
	Config
	now  Time
	step Step // what the next call of Next returns

	rules     map[string]Rules // the keys are hashes of hooks, as in usage, latest and gathering
	earlier   identity.Earlier
	abandonAt time.Duration // when the deliveries of removed hooks are set aside

	pending   map[string]*pending // by id
	arrivals  int                 // how many deliveries have come so far
	usage     map[string]hookUsage
	keptBytes int64    // the size of the requests that keepRequest has cached
	senders   []sender // the earliest first

	unsaved        changes
	unsavedNew     map[*pending]bool // the deliveries that the journal does not have yet
	unsavedDigests map[*pending]bool // the deliveries with a digest that the journal does not have yet
	syncAt         time.Duration     // when the results without a sync get one

	queues   []*queue
	byKey    map[queueKey]*queue
	turns    []*queue // these may have a delivery to hand over now
	sleeping []*queue // these have one at their time to wake
	failing  []*queue // these have had a failure since their last acceptance
	leaving  []*job   // these run at a target that their hook has lost
	handling handling

	latest    map[string]*latestHook
	gathering map[string]time.Duration // until when a hook waits for the end of a backlog
}

// New returns a Plan with the deliveries that wait in the history. SetRules must be called next.
func New(c Config) (*Plan, error) {
	p := &Plan{
		Config: c, abandonAt: Never, syncAt: Never, pending: map[string]*pending{}, usage: map[string]hookUsage{},
		unsavedNew: map[*pending]bool{}, unsavedDigests: map[*pending]bool{}, byKey: map[queueKey]*queue{},
		gathering: map[string]time.Duration{},
	}
	return p, p.load()
}

// Step is what to do next.
type Step struct {
	Tries            []Try
	Acknowledgements []Acknowledgement
	Notices          []Notice
	Tried            []journal.Entry // these have a new result, which is saved
	Accepted         bool            // a target has accepted a delivery
	Problem          *string         // what is wrong with a target now, or ""; nil if that has not changed
	Unreached        error           // with Once, the error of a target that is not probed any more
	Err              error           // an error of the History, after which nothing may be saved
	Wake             time.Duration   // when to call Next at the latest
}

// Acknowledgement lets the relay remove a delivery. Answer is for its sender, and may be nil.
type Acknowledgement struct {
	ID     string
	Answer *webhook.Response
}

// Notice is a line for the log.
type Notice struct {
	Level   Level
	Text    string
	Details []any // keys and values
}

// Level has the values of slog.Level.
type Level int

const (
	Debug Level = 4 * (iota - 1)
	Info
	Warn
	Error
)

// Next returns what there is to do. It returns tries only if mayStart is set. The caller reports each with Finished.
func (p *Plan) Next(now Time, mayStart bool) Step {
	p.now = now
	p.passTime()
	if mayStart && p.step.Err == nil {
		p.startTries()
	}
	step := p.step
	p.step, step.Wake = Step{}, p.wake()
	return step
}

// passTime ends each wait whose time has come.
func (p *Plan) passTime() {
	now := p.now.Awake
	if now >= p.syncAt {
		p.unsaved.needSync, p.syncAt = true, Never
	}
	if now >= p.abandonAt {
		p.abandon()
	}
	p.releaseSenders()
	for hash, until := range p.gathering {
		if now >= until {
			delete(p.gathering, hash)
			p.scheduleAll()
		}
	}
	for _, q := range slices.Backward(p.sleeping) { // schedule takes a queue out of the list
		if now >= q.wake {
			p.schedule(q)
		}
	}
}

// wake returns when the first wait ends.
func (p *Plan) wake() time.Duration {
	at := min(p.syncAt, p.abandonAt)
	if len(p.senders) > 0 {
		at = min(at, p.senders[0].until)
	}
	for _, until := range p.gathering {
		at = min(at, until)
	}
	for _, q := range p.sleeping {
		at = min(at, q.wake)
	}
	return at
}

// IsEmpty reports whether all deliveries are settled and saved.
func (p *Plan) IsEmpty() bool { return len(p.pending) == 0 }

// IsIdle reports whether no delivery waits for a try that this run will make.
func (p *Plan) IsIdle() bool { return len(p.turns)+len(p.sleeping) == 0 }

// Running returns how many tries are under way.
func (p *Plan) Running() int { return p.handling.deliveries }

// Forget frees what the Plan knows of deliveries that have left the history.
func (p *Plan) Forget() {
	p.forgetSequences()
	p.forgetPushes()
}

// notify adds a notice about a delivery.
func (p *Plan) notify(level Level, d *pending, text string, details ...any) {
	p.step.Notices = append(p.step.Notices, Notice{level, text, append([]any{"id", d.entry.ID, "hook", d.entry.Hook}, details...)})
}

func (p *Plan) fail(err error) { p.step.Err = cmp.Or(p.step.Err, err) }
