package history

import (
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
	log   *Log
	to    string
	hooks map[string]pull.Hook // the keys are hashes of hooks; nil if the hooks are unknown

	events    map[event][]try  // the oldest try comes first
	markers   map[[32]byte]int // counts the deliveries of each event for which try.marks holds
	runs      map[uint64]bool  // the numbers of the deliveries to requeue for some target
	preferred map[place]uint64 // maps each try that is passed over to the number of the preferred one, or to 0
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

// try is the state of one delivery of an event at one target.
type try struct {
	place
	id                                string
	ran                               time.Time // the end of its last attempt, or zero
	stale                             bool      // pull does not renew its signature, which is too old for most programs
	selected, waits, accepted, failed bool
	known                             bool // the target has had the event, whatever becomes of another try
	inLedger                          bool // it has failed, and the ledger has its event
	marks                             bool // mayMark holds for some target of its delivery
	unfit                             bool // it is too old, or would also go to targets that the hook has got since
}

func newReplay(l *Log, s Selection, to string) *replay {
	r := &replay{Selection: s, log: l, to: to, events: map[event][]try{}, markers: map[[32]byte]int{}, runs: map[uint64]bool{}, preferred: map[place]uint64{}}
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

// read reads the selected deliveries, and the rest of the log if their other tries matter.
func (r *replay) read() error {
	listed, byID := map[uint64]bool{}, len(r.IDs) > 0
	digests := map[[32]byte]bool{}
	for e, err := range r.log.list(r.Selection) {
		if err != nil {
			return err
		}
		hasEvent := e.Event != [32]byte{}
		listed[e.Number] = !byID
		if byID || !hasEvent && slices.ContainsFunc(e.Targets, r.selects) {
			r.runs[e.Number] = true
		}
		if hasEvent && (!byID || r.mayHaveAcceptedTry(&e)) {
			digests[e.Event] = true
		}
	}
	return r.readTries(digests, listed)
}

// readTries reads all tries of the events with these digests.
func (r *replay) readTries(digests map[[32]byte]bool, listed map[uint64]bool) error {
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

// mayHaveAcceptedTry reports whether a target may have had an event although this try does not show it.
func (r *replay) mayHaveAcceptedTry(e *journal.Entry) bool {
	seemsNew := func(t journal.Target) bool { return t.State != journal.Waiting && !t.Again().Known }
	return (r.to != "" || slices.ContainsFunc(e.Targets, seemsNew)) && r.log.mayBeKnown(e)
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
	marks := slices.ContainsFunc(e.Targets, mayMark)
	if marks {
		r.markers[e.Event]++
	}
	removed, added := r.changedTargets(e)
	for _, t := range e.Targets {
		key, accepted := r.eventOf(e, t), t.State == journal.Accepted
		tooOld := maxAge > 0 && time.Since(e.Received) > maxAge
		reachesNewTargets := key.to != t.To && len(added) > len(removed)
		var ran time.Time
		if t.Tries > 0 { // otherwise LastTry may be from before a replay
			ran = t.LastTry
		}
		r.events[key] = append(r.events[key], try{
			place: place{e.Number, t.To}, selected: isListed && r.selects(t),
			waits: t.State == journal.Waiting, accepted: accepted, failed: hasFailed(t),
			id: e.ID, ran: ran, stale: isStale(e),
			known:    accepted || t.Known,
			inLedger: hasFailed(t) && r.log.isInLedger(e, t, key.to),
			marks:    marks,
			unfit:    tooOld || reachesNewTargets,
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
		if t.State == journal.Repeat && len(removed) > len(added) { // a retry that has taken over keeps the target that withheld it
			removed = slices.DeleteFunc(removed, func(to string) bool { return to == t.To })
		}
	}
	return removed, added
}

// choose decides which tries run, and returns the numbers of all deliveries that change.
func (r *replay) choose() (numbers []uint64) {
	chosen := map[event][]uint64{}
	for key, tries := range r.events {
		best, found := r.best(key)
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
			isMadeUp := t.failed && best.accepted // within one delivery, by the target that has replaced t's
			if t.number == best.number && !isMadeUp {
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

// best returns the preferred try of an event, or the zero try if nothing is owed and the log has no accepted one. found is
// false if none of the tries is selected.
func (r *replay) best(key event) (best try, found bool) {
	tries, o := r.events[key], r.outcomeOf(key)
	for _, t := range tries {
		found = found || t.selected
		mayRun := t.selected && !o.waits && (!r.Failed || o.owes(t))
		if mayRun && (!best.selected || !key.strict || best.unfit) {
			best = t
		}
	}
	if best.selected {
		return best, found
	}
	if i := slices.IndexFunc(tries, func(t try) bool { return t.waits || o.owes(t) }); i >= 0 {
		return tries[i], found
	}
	if i := slices.IndexFunc(tries, func(t try) bool { return t.accepted }); i >= 0 {
		return tries[i], found
	}
	return try{}, found
}
