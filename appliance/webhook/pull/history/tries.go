package history

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// replay chooses which deliveries to requeue. A sender may have sent an event several times; each such delivery is a try
// of the event. docs/dev/home.md has the rules.
type replay struct {
	Selection
	to    string
	hooks map[string]pull.Hook // the keys are hashes of hooks; nil if the hooks are unknown

	events    map[event][]try  // the oldest try comes first
	runs      map[uint64]bool  // the numbers of the deliveries to requeue for some target
	preferred map[place]uint64 // maps each try that is passed over to the number of the preferred one
}

// event names an event at one target.
type event struct {
	digest [32]byte
	strict bool
	to     string
}

// place names a delivery at one target.
type place struct {
	number uint64
	to     string
}

// try is the state of one delivery of an event at one target.
type try struct {
	place
	id                                string
	stale                             bool // pull does not renew its signature, which is too old for most programs
	selected, waits, accepted, failed bool
	known                             bool // the target has had the event, whatever becomes of another try
	rerun                             bool // a replay without ids has chosen it although the event was accepted, and it has failed
	unfit                             bool // it is too old, or would also go to targets that the hook has got since
}

func newReplay(s Selection, to string, read func() ([]pull.Hook, error)) *replay {
	r := &replay{Selection: s, to: to, events: map[event][]try{}, runs: map[uint64]bool{}, preferred: map[place]uint64{}}
	if read == nil {
		return r
	}
	if hooks, err := read(); err == nil {
		r.hooks = map[string]pull.Hook{}
		for _, hook := range hooks {
			r.hooks[hookhash.Text(hook.ID)] = hook
		}
	}
	return r
}

// read reads the selected deliveries, and the rest of the log if their other tries matter.
func (r *replay) read(ctx context.Context, l *Log) error {
	listed, byID := map[uint64]bool{}, len(r.IDs) > 0
	digests := map[[32]byte]bool{}
	for e, err := range l.List(ctx, r.Selection) {
		if err != nil {
			return err
		}
		hasEvent := e.Event != [32]byte{}
		listed[e.Number] = !byID
		if byID || !hasEvent && slices.ContainsFunc(e.Targets, r.selects) {
			r.runs[e.Number] = true
		}
		if hasEvent && (!byID || l.mayHaveAcceptedTry(e)) {
			digests[e.Event] = true
		}
	}
	if len(digests) == 0 {
		return nil
	}
	for e, err := range l.Journal.Oldest() {
		if err != nil {
			return err
		}
		if digests[e.Event] {
			r.add(&e, listed[e.Number])
		}
	}
	return nil
}

// mayHaveAcceptedTry reports whether the ledger knows an event at a target for another reason than this try.
func (l *Log) mayHaveAcceptedTry(e journal.Entry) bool {
	return slices.ContainsFunc(e.Targets, func(t journal.Target) bool {
		had, err := l.Journal.Had(e.Event, t.To)
		return (had || err != nil) && t.State != journal.Waiting && !t.Again().Known
	})
}

// selects reports whether a replay without ids wants a target of a delivery that it has listed.
func (r *replay) selects(t journal.Target) bool {
	if r.Failed {
		return hasFailed(t) || isFailing(t)
	}
	return !t.Extra && !isWithheld(t)
}

func (r *replay) add(e *journal.Entry, isListed bool) {
	maxAge := r.hooks[e.HookHash].MaxAge
	removed, added := r.changedTargets(e)
	for _, t := range e.Targets {
		key, accepted := r.eventOf(e, t), t.State == journal.Accepted
		r.events[key] = append(r.events[key], try{
			place: place{e.Number, t.To}, selected: isListed && r.selects(t),
			waits: t.State == journal.Waiting, accepted: accepted, failed: hasFailed(t),
			id: e.ID, stale: isStale(e),
			known: accepted || t.Known,
			rerun: hasFailed(t) && t.Known && !t.Chosen,
			unfit: maxAge > 0 && time.Since(e.Received) > maxAge || key.to != t.To && len(added) > len(removed),
		})
	}
}

func isStale(e *journal.Entry) bool {
	return e.Verified == "" && !e.Verbatim && time.Since(e.Received) > signature.Tolerance
}

// freshTry returns the id of a newer try with a fresh signature that was passed over for the stale e. It replaces e if the
// program refuses e. The result is "" if there is none.
func (r *replay) freshTry(e *journal.Entry, t journal.Target) (id string) {
	for _, other := range r.events[r.eventOf(e, t)] {
		if isStale(e) && !other.stale && other.failed && other.number > e.Number && r.preferred[other.place] == e.Number {
			id = other.id
		}
	}
	return id
}

// eventOf returns the event of a try. A target that the hook no longer has counts as the one that has taken its place.
func (r *replay) eventOf(e *journal.Entry, t journal.Target) event {
	key := event{e.Event, r.hooks == nil || r.hooks[e.HookHash].Order == "strict", t.To}
	removed, added := r.changedTargets(e)
	if i := slices.Index(removed, t.To); i >= 0 && i < len(added) {
		key.to = added[i]
	}
	return key
}

// changedTargets compares the targets of a delivery with those that its hook has now.
func (r *replay) changedTargets(e *journal.Entry) (removed, added []string) {
	hook, exists := r.hooks[e.HookHash]
	added = slices.Clone(hook.To)
	if exists && len(added) == 0 {
		added = []string{""}
	}
	for _, t := range e.Targets {
		if i := slices.Index(added, t.To); i >= 0 {
			added = slices.Delete(added, i, i+1)
		} else if !t.Extra {
			removed = append(removed, t.To)
		}
	}
	return removed, added
}

// choose decides which tries run, and returns the numbers of all deliveries that change.
func (r *replay) choose() (numbers []uint64) {
	chosen := map[event][]uint64{}
	for key, tries := range r.events {
		best, found := r.best(tries, key.strict)
		if !found {
			continue
		}
		if r.to != "" { // each original target may prefer a different try, but r.to must get only one
			key.to = r.to
		}
		if best.selected {
			chosen[key] = append(chosen[key], best.number)
		}
		for _, t := range tries {
			if t.number == best.number {
				continue
			}
			r.preferred[t.place] = best.number
			if t.failed && (r.to == "" || r.to == t.to) {
				numbers = append(numbers, t.number)
			}
		}
	}
	for key, candidates := range chosen {
		if key.strict {
			r.runs[slices.Min(candidates)] = true
		} else {
			r.runs[slices.Max(candidates)] = true
		}
	}
	return slices.AppendSeq(numbers, maps.Keys(r.runs))
}

// best returns the preferred try of an event. found is false if none of its tries is selected.
func (r *replay) best(tries []try, strict bool) (best try, found bool) {
	for _, t := range tries {
		if t.selected && (!found || !strict || best.unfit) {
			best, found = t, true
		}
	}
	if i := slices.IndexFunc(tries, func(t try) bool { return t.waits }); i >= 0 {
		return tries[i], found
	}
	if i := slices.IndexFunc(tries, func(t try) bool { return t.accepted }); i >= 0 && r.Failed && !best.rerun {
		return tries[i], found
	}
	return best, found
}
