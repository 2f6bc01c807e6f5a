package plan

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/identity"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// pending is a delivery in memory. It stays there while it waits for a target or for its commit.
type pending struct {
	entry     journal.Entry
	position  int              // counts the deliveries in the order in which they came
	request   *webhook.Request // nil if it must be read from the journal
	keptBytes int64            // what request adds to Plan.keptBytes
	path      string           // the path of the request below the hook
	orderPath string           // deliveries of one hook keep their order if this is equal
	live      bool             // its sender waits for a response
	answerBy  time.Duration    // when the relay stops waiting for that response
	changed   bool             // it has changed since it was saved
	then      afterCommit
	jobs      []*job // one for each target that has it, or whose queue has it
	filtered  Filtered
	line      string         // the Rules.Line for which filtered holds, or ""
	push      *identity.Push // nil until Plan.pushOf has read it
	urgent    bool           // as in Arrival
	excluded  bool           // Config.Only leaves it out, so it stays as it is
	fetched   bool           // this run has fetched it
	waited    time.Duration  // as in Arrival, if this run has fetched it
}

// compareArrival orders deliveries as they came from the relay. A replay leaves a delivery in its place.
func compareArrival(a, b *pending) int {
	// An unsaved delivery has the number 0, which wraps around here and sorts last.
	if c := cmp.Compare(a.entry.Number-1, b.entry.Number-1); c != 0 || a.entry.Number != 0 {
		return c
	}
	return a.position - b.position
}

// maxOrderPathBytes is how much of a path is compared for ordering. It is less than the journal stores.
const maxOrderPathBytes = 256

// orderPathOf returns a delivery's normalized path, without the query.
func orderPathOf(e journal.Entry) string {
	path, _, _ := strings.Cut(e.Path[:min(len(e.Path), maxOrderPathBytes)], "?")
	if clean, err := identity.CleanPath(cmp.Or(path, "/")); err == nil {
		return clean
	}
	return path
}

// visit returns the HTTP method if d may come from a browser (see journal.Entry.IsVisit), and otherwise "". In an ordered
// hook, a visit blocks or supersedes only visits with the same method, since those may be a sender's real events.
func (d *pending) visit() string {
	if d.entry.IsVisit() {
		return d.entry.Method
	}
	return ""
}

// isRunning reports whether a handler has the delivery.
func (d *pending) isRunning() bool {
	return slices.ContainsFunc(d.jobs, func(j *job) bool { return j.running })
}

func (d *pending) isRunningAt(to string) bool {
	return slices.ContainsFunc(d.jobs, func(j *job) bool { return j.running && j.q.to == to })
}

// copy returns the entry for use outside the Plan.
func (d *pending) copy() journal.Entry {
	e := d.entry
	e.Targets = slices.Clone(e.Targets)
	return e
}

// waiting yields the targets for which the delivery waits.
func (d *pending) waiting() iter.Seq[*journal.Target] {
	return func(yield func(*journal.Target) bool) {
		for i := range d.entry.Targets {
			if t := &d.entry.Targets[i]; t.State == journal.Waiting && !yield(t) {
				return
			}
		}
	}
}

// at returns the entry of a target in any state, or nil.
func (d *pending) at(to string) *journal.Target {
	i := slices.IndexFunc(d.entry.Targets, func(t journal.Target) bool { return t.To == to })
	if i < 0 {
		return nil
	}
	return &d.entry.Targets[i]
}

func (d *pending) lacks(to string) bool { return d.at(to) == nil }

// target returns the entry of a target for which the delivery waits, or nil.
func (d *pending) target(to string) *journal.Target { return d.targetIn(journal.Waiting, to) }

// targetIn returns the entry of a target if it is in the given state, and otherwise nil.
func (d *pending) targetIn(state journal.State, to string) *journal.Target {
	if t := d.at(to); t != nil && t.State == state {
		return t
	}
	return nil
}

// answers reports whether a target's response goes to the sender: only the first target's response does.
func (d *pending) answers(to string) bool { return d.live && d.entry.Targets[0].To == to }

// load adds the journal's waiting deliveries to p.pending.
func (p *Plan) load() error {
	only := slices.Sorted(slices.Values(p.Only))
	for e, err := range p.History.Waiting() {
		if err != nil {
			return err
		}
		_, isNamed := slices.BinarySearch(only, e.Number)
		p.addPending(&pending{entry: e, excluded: p.Only != nil && !isNamed})
	}
	return nil
}

// includeEarlier includes the excluded deliveries that the order "strict" puts before an included one, and returns them.
func (p *Plan) includeEarlier() (included []*pending) {
	if p.Only == nil {
		return nil
	}
	type line struct{ hookHash, path string }
	last := map[line]uint64{}
	for _, d := range p.pending {
		if l := (line{d.entry.HookHash, d.orderPath}); !d.excluded && p.waitsInStrictOrder(d) {
			last[l] = max(last[l], d.entry.Number)
		}
	}
	for _, d := range p.inOrder() {
		if d.excluded && d.entry.Number < last[line{d.entry.HookHash, d.orderPath}] && p.waitsInStrictOrder(d) {
			d.excluded = false
			included = append(included, d)
		}
	}
	return included
}

// waitsInStrictOrder reports whether a delivery waits for a target of its hook, and that hook has the order "strict".
func (p *Plan) waitsInStrictOrder(d *pending) bool {
	hook := p.rules[d.entry.HookHash]
	return hook.Order == Strict && slices.ContainsFunc(d.entry.Targets, func(t journal.Target) bool {
		return t.State == journal.Waiting && (!t.Extra || slices.Contains(hook.Targets, t.To))
	})
}

// inOrder returns the pending deliveries in the order in which they came.
func (p *Plan) inOrder() []*pending {
	return slices.SortedFunc(maps.Values(p.pending), func(a, b *pending) int { return a.position - b.position })
}
