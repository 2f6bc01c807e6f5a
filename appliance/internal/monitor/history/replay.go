package history

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// replay chooses which deliveries to requeue. An event has several deliveries if its sender has resent it.
// docs/dev/home.md has the rules.
type replay struct {
	Selection
	log   *Log
	to    string
	hooks map[string]pull.Hook // the keys are hashes of hooks; nil if the hooks are unknown

	events    map[event][]delivery // the oldest delivery comes first
	runs      map[uint64]bool      // the numbers of the deliveries to requeue for some target
	preferred map[place]uint64     // maps each delivery that is passed over to the number of the preferred one
	replaced  map[place]uint64     // is like preferred, for failures that yield at any target unless their delivery runs
	accepted  map[[32]byte][]place // has the hook's own targets that have accepted each event with a digest
	named     []journal.Entry      // the deliveries of a replay by id
}

// event names an event at one target.
type event struct {
	digest [32]byte
	number uint64 // set only for a delivery without a digest, which is an event by itself
	strict bool
	to     string
}

// place names a delivery at one target.
type place struct {
	number uint64
	to     string
}

// delivery is the state of a delivery at one target.
type delivery struct {
	place
	id                                string
	ran                               time.Time // the end of its last try, or zero
	stale                             bool      // pull does not renew its signature, which is too old for most programs
	selected, waits, accepted, failed bool
	known                             bool // the target has had the event, whatever becomes of another delivery
	unfit                             bool // it is too old, or would also go to targets that the hook has got since
}

func newReplay(l *Log, s Selection, to string) *replay {
	r := &replay{
		Selection: s, log: l, to: to, events: map[event][]delivery{}, runs: map[uint64]bool{},
		preferred: map[place]uint64{}, replaced: map[place]uint64{}, accepted: map[[32]byte][]place{},
	}
	if l.Hooks == nil {
		return r
	}
	if hooks, err := l.Hooks(); err == nil {
		r.hooks = map[string]pull.Hook{}
		for _, hook := range hooks {
			r.hooks[hookhash.Text(hook.ID)] = hook
		}
	}
	return r
}

func (r *replay) isByID() bool { return len(r.IDs) > 0 }

// read reads the selected deliveries, and the other deliveries of their events.
func (r *replay) read() error {
	listed, digests := map[uint64]bool{}, map[[32]byte]bool{}
	for e, err := range r.log.list(r.Selection) {
		if err != nil {
			return err
		}
		hasEvent := e.Event != [32]byte{}
		if hasEvent {
			digests[e.Event] = true
		}
		switch {
		case r.isByID():
			r.named = append(r.named, e)
			if !hasEvent {
				r.add(&e, false)
			}
		case hasEvent:
			listed[e.Number] = true
		case r.Failed:
			r.add(&e, true)
		case slices.ContainsFunc(e.Targets, r.selects):
			r.runs[e.Number] = true
		}
	}
	return r.readEvents(digests, listed)
}

// readEvents reads all deliveries of the events with these digests.
func (r *replay) readEvents(digests map[[32]byte]bool, listed map[uint64]bool) error {
	if len(digests) == 0 {
		return nil
	}
	for e, err := range r.log.Journal.OfEvents(maps.Keys(digests)) {
		if err != nil {
			return err
		}
		r.add(&e, listed[e.Number])
	}
	return nil
}

// selects reports whether a replay without ids wants a target of a delivery that it has listed.
func (r *replay) selects(t journal.Target) bool {
	if r.Failed {
		return t.Failed() || isFailing(t)
	}
	return !t.Extra && !isWithheld(t)
}

func (r *replay) add(e *journal.Entry, isListed bool) {
	maxAge := r.hooks[e.HookHash].MaxAge
	removed, added := r.changedTargets(e)
	for _, t := range e.Targets {
		key, accepted := r.eventOf(e, t), t.State == journal.Accepted
		tooOld := maxAge > 0 && time.Since(e.Received) > maxAge
		reachesNewTargets := key.to != t.To && len(added) > len(removed)
		var ran time.Time
		if t.Tries > 0 { // otherwise LastTry may be from before a replay
			ran = t.LastTry
		}
		if accepted && !t.Extra && e.Event != [32]byte{} {
			r.accepted[e.Event] = append(r.accepted[e.Event], place{e.Number, t.To})
		}
		r.events[key] = append(r.events[key], delivery{
			place: place{e.Number, t.To}, selected: isListed && r.selects(t),
			waits: t.State == journal.Waiting, accepted: accepted, failed: t.Failed(),
			id: e.ID, ran: ran, stale: isStale(e),
			known: accepted || t.Known,
			unfit: tooOld || reachesNewTargets,
		})
	}
}

func isStale(e *journal.Entry) bool {
	return e.Verified == "" && !e.Verbatim && time.Since(e.Received) > signature.Tolerance
}

// freshResend returns the id of a resend with a fresh signature that was passed over for the stale e. It replaces e if the
// program refuses e. The result is "" if there is none.
func (r *replay) freshResend(e *journal.Entry, t journal.Target) (id string) {
	for _, other := range r.events[r.eventOf(e, t)] {
		isFresher := other.number > e.Number && isStale(e) && !other.stale
		passedOver := other.failed && cmp.Or(r.preferred[other.place], r.replaced[other.place]) == e.Number
		if isFresher && passedOver {
			id = other.id
		}
	}
	return id
}

// eventOf returns the event of a delivery. A target that the hook no longer has counts as the one that has taken its place.
func (r *replay) eventOf(e *journal.Entry, t journal.Target) event {
	key := event{digest: e.Event, strict: r.hooks == nil || r.hooks[e.HookHash].Order == "strict", to: t.To}
	if e.Event == [32]byte{} {
		key.number = e.Number
	}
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
		if t.Extra { // the owner may have replayed to the target that replaces another
			continue
		}
		if i := slices.Index(added, t.To); i >= 0 {
			added = slices.Delete(added, i, i+1)
		} else {
			removed = append(removed, t.To)
		}
	}
	for _, t := range e.Targets {
		if t.State == journal.Repeat && len(removed) > len(added) { // a resend that has taken over keeps the target that withheld it
			removed = slices.DeleteFunc(removed, func(to string) bool { return to == t.To })
		}
	}
	r.pairChosen(e, removed, added)
	return removed, added
}

// pairChosen reorders changed targets, so that the new one which the owner has named in a replay takes the place of the only
// old one that has failed.
func (r *replay) pairChosen(e *journal.Entry, removed, added []string) {
	failed := slices.DeleteFunc(slices.Clone(e.Targets), func(t journal.Target) bool { return !t.Failed() || !slices.Contains(removed, t.To) })
	chosen := slices.IndexFunc(added, func(to string) bool { return (to == r.to && to != "") || hasTarget(e, to) })
	if len(failed) == 1 && chosen >= 0 {
		old := slices.Index(removed, failed[0].To)
		removed[0], removed[old] = removed[old], removed[0]
		added[0], added[chosen] = added[chosen], added[0]
	}
}

// chooseNamed is like choose for a replay by id.
func (r *replay) chooseNamed() (numbers []uint64) {
	running := map[event]uint64{}
	for _, e := range r.named {
		targets := []journal.Target{{To: r.to}}
		if r.to == "" {
			targets = slices.DeleteFunc(slices.Clone(e.Targets), func(t journal.Target) bool { return r.isExtra(&e, t) || r.leavesOut(&e, t) })
		}
		for _, t := range targets {
			running[r.eventOf(&e, t)] = e.Number
		}
		if len(targets) > 0 || !r.Owed {
			r.runs[e.Number] = true
		}
	}
	for key, number := range running {
		numbers = append(numbers, r.replace(key, number)...)
	}
	return slices.AppendSeq(numbers, maps.Keys(r.runs))
}

// isExtra is like t.Extra, but a replay by id takes a failure at a present target of the hook for one at its own target.
func (r *replay) isExtra(e *journal.Entry, t journal.Target) bool {
	isOwnFailure := r.isByID() && t.Failed() && slices.Contains(r.hooks[e.HookHash].To, t.To)
	return t.Extra && !isOwnFailure
}

// replace lets one delivery take the place of the failures of its event, and returns their numbers.
func (r *replay) replace(key event, by uint64) (numbers []uint64) {
	for _, d := range r.events[key] {
		if d.failed {
			r.replaced[d.place] = by
			numbers = append(numbers, d.number)
		}
	}
	return numbers
}

// choose decides which deliveries run, and returns the numbers of all deliveries that change.
func (r *replay) choose() (numbers []uint64) {
	chosen := map[event][]uint64{}
	for key, deliveries := range r.events {
		best, found := r.best(key)
		if !found {
			continue
		}
		if r.to != "" && key.to == r.to && best.selected { // r.to may have taken the place of their target
			numbers = append(numbers, r.replace(key, best.number)...)
		}
		isElsewhere := r.to != "" && key.to != r.to
		if isElsewhere { // each original target may prefer a different delivery, but r.to must get only one
			key.to = r.to
		}
		wouldRepeat := r.Failed && isElsewhere && r.outcomeOf(key).accepted != 0
		if best.selected && !wouldRepeat {
			chosen[key] = append(chosen[key], best.number)
		}
		for _, d := range deliveries {
			isMadeUp := d.failed && best.accepted // within one delivery, by the target that has replaced d's
			if d.number == best.number && !isMadeUp {
				continue
			}
			r.preferred[d.place] = best.number
			if d.failed && (r.to == "" || r.to == d.to) {
				numbers = append(numbers, d.number)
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

// best returns the preferred delivery of an event, or the one that makes up for its failures. found is false if none of the
// deliveries is selected.
func (r *replay) best(key event) (best delivery, found bool) {
	deliveries, o := r.events[key], r.outcomeOf(key)
	for _, d := range deliveries {
		found = found || d.selected
		mayRun := d.selected && o.waiting == 0 && (!r.Failed || o.owes(d))
		olderComesFirst := key.strict && best.selected && !best.unfit
		if mayRun && !olderComesFirst {
			best = d
		}
	}
	if best.selected {
		return best, found
	}
	if i := slices.IndexFunc(deliveries, func(d delivery) bool { return d.waits || o.owes(d) }); i >= 0 {
		return deliveries[i], found
	}
	if i := slices.IndexFunc(deliveries, func(d delivery) bool { return d.accepted }); i >= 0 {
		return deliveries[i], found
	}
	return delivery{number: o.known}, found
}
