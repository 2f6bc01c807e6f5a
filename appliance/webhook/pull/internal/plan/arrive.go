package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/identity"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// Arrival is a new delivery of a hook that has Rules.
type Arrival struct {
	Entry    journal.Entry // it has no targets yet
	Request  webhook.Request
	Path     string // the clean path below the hook
	Identity identity.Identity
	Filtered Filtered

	Live     bool          // the relay says that its sender waits for a response
	Urgent   bool          // its sender waits indeed, so that no backlog follows it
	AnswerBy time.Duration // when the relay stops waiting for the response
	Waited   time.Duration // its time at the relay, or 0
	// HandedOut means that an earlier run has crashed, and the relay has handed this delivery out before. It may have run then
	// without being saved, whatever its hook is like now. MaybeHandedOut means that the relay cannot know that any more.
	HandedOut, MaybeHandedOut bool
	// LogFull means that it may come only if it does not wait, replaces one that does, or is the owner's test.
	LogFull bool
}

func (p *Plan) newPending(a Arrival) *pending {
	d := &pending{entry: a.Entry, request: &a.Request, path: a.Path, fetched: true, urgent: a.Urgent, answerBy: a.AnswerBy, waited: a.Waited}
	p.setFiltered(d, a.Filtered)
	p.earlier.SetEvent(&d.entry, a.Identity)
	return d
}

// Has reports whether a delivery is pending. If so, it acknowledges the delivery again, unless the first acknowledgement is
// still to come.
func (p *Plan) Has(id string) bool {
	d := p.pending[id]
	if d != nil && !d.live && !d.changed {
		p.step.Acknowledgements = append(p.step.Acknowledgements, Acknowledgement{ID: id})
	}
	return d != nil
}

// Refuse saves and acknowledges a delivery that goes to no target. Each target gets the state of result, and a sender that
// waits gets the status.
func (p *Plan) Refuse(a Arrival, result journal.Target, status int) {
	d := p.newPending(a)
	for _, result.To = range p.rules[d.entry.HookHash].Targets {
		d.entry.Targets = append(d.entry.Targets, result)
	}
	if a.Live {
		d.then.answer = &webhook.Response{Status: status}
	}
	d.then.acknowledge, d.then.report = true, true
	p.save(d)
}

// Add takes a delivery for its targets, or reports that it must stay at the relay. inOrder then means that the later
// deliveries of its hook must not overtake it.
func (p *Plan) Add(now Time, a Arrival) (taken, inOrder bool) {
	p.now = now
	d, rules := p.newPending(a), p.rules[a.Entry.HookHash]
	d.entry.Digests = a.Identity.Digests()
	for _, to := range rules.Targets {
		t, err := a.Identity.Target(to, p.isKnownTo)
		if err != nil {
			p.fail(err)
			return false, true
		}
		runsUnsaved := rules.Order == "" && p.Inspector.Kind(to) == URL
		if t.State == journal.Waiting && (a.HandedOut || a.MaybeHandedOut && runsUnsaved) {
			t.Marked = true
		}
		d.entry.Targets = append(d.entry.Targets, t)
	}
	if a.LogFull && d.entry.Waits() && d.filtered.Skip == nil && d.entry.Trial == "" && !p.replacesOne(d) {
		return false, d.supersedesOlder() && !d.entry.IsVisit()
	}
	p.noteResend(d)
	p.addPending(d)
	p.begin(d, a.Live)
	return true, false
}

// isKnownTo reports whether a request waits for a target, or the target has accepted it. It also checks unsaved
// deliveries, because a delivery whose sender is waiting may reach its handler before it is saved.
func (p *Plan) isKnownTo(digest [32]byte, to string) (bool, error) {
	for _, unsaved := range []map[*pending]bool{p.unsavedNew, p.unsavedDigests} {
		for d := range unsaved {
			if cmp.Or(d.target(to), d.targetIn(journal.Superseded, to)) != nil && slices.Contains(d.entry.Digests, digest) {
				return true, nil
			}
		}
	}
	return p.History.Had(digest, to)
}

// begin hands a new delivery to its targets. If its sender waits and its first target is free, the delivery is saved
// together with the response, so that the sender waits for one commit only. All others are saved first.
func (p *Plan) begin(d *pending, live bool) {
	first := d.entry.Targets[0]
	q := p.queueOf(d, first.To)
	d.live = live && first.State == journal.Waiting && !p.isDown(q)
	if d.live {
		p.senders = append(p.senders, sender{d.entry.ID, p.now.Awake + p.SenderWait})
	}
	free := d.live && d.filtered.Skip == nil && p.isFreeFor(q, d) && len(p.turns) == 0 && p.canStart(d.entry.Size)
	if !free {
		d.then.acknowledge = !d.live
		p.save(d)
	}
	if !d.entry.Waits() {
		d.then.report = true
		p.notify(Info, d, "delivery "+first.Error)
	}
	p.plan(d)
	if d.entry.Waits() {
		p.gather(d.entry.HookHash)
	}
}

// sender is a sender that may wait for a response. It has only an id, so that it keeps no settled delivery in memory.
type sender struct {
	id    string
	until time.Duration
}

// releaseSenders releases the senders that have waited long enough, and forgets those that have their response.
func (p *Plan) releaseSenders() {
	for ; len(p.senders) > 0; p.senders = p.senders[1:] {
		if d := p.pending[p.senders[0].id]; d != nil && d.live {
			if p.now.Awake < p.senders[0].until {
				return
			}
			p.releaseSender(d)
		}
	}
}

// releaseSender gives a sender that waits a plain 200, once its delivery is saved.
func (p *Plan) releaseSender(d *pending) {
	if d.live {
		d.live, d.then.acknowledge = false, true
		p.save(d)
	}
}

// maxEarlier is how many deliveries readEarlierEvents reads.
const maxEarlier = 10_000

// readEarlierEvents sets p.earlier from the newest deliveries that wait or have failed.
func (p *Plan) readEarlierEvents() {
	for d := range p.unsavedNew {
		p.earlier[d.entry.Event] = true
	}
	left := maxEarlier
	for e, err := range p.History.Search(0, "", true) {
		if err != nil {
			p.fail(err)
			return
		}
		p.earlier[e.Event] = true
		if left--; left == 0 {
			return
		}
	}
}

// Progress says how far a delivery has come. It is the zero value if the delivery is not pending.
type Progress struct {
	Ahead   int           // how many deliveries of its hook are pending, including itself
	Live    bool          // its sender waits
	Changed bool          // it waits for a commit
	Untried bool          // it waits for the first try at its first target
	Running bool          // a target has it
	Took    time.Duration // how long the last try of any delivery took at its first target, or 0
}

// Progress returns the progress of a delivery.
func (p *Plan) Progress(id string) (at Progress) {
	d := p.pending[id]
	if d == nil {
		return at
	}
	first := d.entry.Targets[0]
	at = Progress{
		Ahead: p.Pending(d.entry.HookHash), Live: d.live, Changed: d.changed,
		Untried: first.State == journal.Waiting && first.Tries == 0, Running: d.isRunning(),
	}
	if q := p.byKey[queueKey{d.entry.HookHash, first.To}]; q != nil {
		at.Took = q.took
	}
	return at
}
