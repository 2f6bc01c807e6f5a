package plan

import (
	"maps"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// latestHook is the state of a hook with the order "latest". It is rebuilt from the log, and never saved.
type latestHook struct {
	line   string               // the line of the hook when the log was read
	byPath map[string]*sequence // the keys are values of pending.orderPath
}

// sequence has the events to one path of a hook.
type sequence struct {
	// newest has the last event that supersedes older ones, whatever has become of it, for each value of pending.visit.
	newest map[string]*pending
	open   []*pending // these wait or have failed, so that a newer event can supersede them
}

// newestFor returns the last of the events that could supersede d, or nil.
func (s *sequence) newestFor(d *pending) *pending {
	event, visit := s.newest[""], s.newest[d.visit()]
	if event == nil || visit != nil && compareArrival(event, visit) < 0 {
		return visit
	}
	return event
}

func (h *latestHook) sequence(path string) *sequence {
	if h.byPath[path] == nil {
		h.byPath[path] = &sequence{newest: map[string]*pending{}}
	}
	return h.byPath[path]
}

// supersedesOlder reports whether an event supersedes older ones: it is genuine, new to its targets, passes the filter, and has gone
// to a target of its hook or will.
func (d *pending) supersedesOlder() bool {
	withheldOnArrival := func(t journal.Target) bool { return t.State == journal.Repeat && !t.Marked }
	goes := func(t journal.Target) bool { return !t.Extra && (t.State == journal.Waiting || t.Tries > 0) }
	e := &d.entry
	return e.Trial == "" && !e.Unverified && d.filtered.Skip == nil && !d.filtered.Challenge &&
		!slices.ContainsFunc(e.Targets, withheldOnArrival) && slices.ContainsFunc(e.Targets, goes)
}

// isOpen reports whether a newer event can supersede an event. One with a wrong signature stays a failure, since the owner
// may need to correct the secret.
func (d *pending) isOpen() bool {
	return !d.entry.Unverified && !d.filtered.Challenge && slices.ContainsFunc(d.entry.Targets, isOpenTarget)
}

func isOpenTarget(t journal.Target) bool {
	refusedByTarget := t.State == journal.Refused && t.Tries > 0
	return !t.Extra && (t.State == journal.Waiting || t.State == journal.SetAside || refusedByTarget)
}

// readSequences reads the settled events of the hooks that have the order "latest", and are new or changed.
func (p *Plan) readSequences() {
	known, unread := p.latest, map[string]*latestHook{}
	p.latest = map[string]*latestHook{}
	for hash, hook := range p.rules {
		if hook.Order != Latest {
			continue
		}
		p.latest[hash] = known[hash]
		if known[hash] == nil || known[hash].line != hook.Line {
			p.latest[hash] = &latestHook{line: hook.Line, byPath: map[string]*sequence{}}
			unread[hash] = p.latest[hash]
		}
	}
	if len(unread) == 0 {
		return
	}
	for e, err := range p.History.Newest() {
		if err != nil {
			p.fail(err)
			return
		}
		if h := unread[e.HookHash]; h != nil && (p.pending[e.ID] == nil || p.pending[e.ID].excluded) {
			p.addSettled(h.sequence(orderPathOf(e)), &pending{entry: e})
		}
	}
	for _, hash := range slices.Sorted(maps.Keys(unread)) {
		for _, path := range slices.Sorted(maps.Keys(unread[hash].byPath)) {
			p.supersede(unread[hash].byPath[path])
		}
	}
}

// addSettled adds an event of the log to a sequence. The caller adds events from newest to oldest.
func (p *Plan) addSettled(s *sequence, d *pending) {
	if s.newest[d.visit()] == nil && d.supersedesOlder() {
		p.filter(d)
		if d.supersedesOlder() {
			s.newest[d.visit()] = d
		}
	}
	if d.isOpen() {
		s.open = append(s.open, d)
	}
}

// forgetSequences removes the sequences that have no event in the log any more. Senders choose the paths, so the map could
// otherwise grow without bound.
func (p *Plan) forgetSequences() {
	for _, h := range p.latest {
		maps.DeleteFunc(h.byPath, func(_ string, s *sequence) bool {
			s.open = slices.DeleteFunc(s.open, func(d *pending) bool { return p.current(d) == nil })
			isLogged := func(d *pending) bool { return p.current(d) != nil }
			return len(s.open) == 0 && !slices.ContainsFunc(slices.Collect(maps.Values(s.newest)), isLogged)
		})
	}
}

// current returns an event in its present state, or nil if the event has left the log.
func (p *Plan) current(d *pending) *pending {
	if here := p.pending[d.entry.ID]; here != nil {
		return here
	}
	e, err := p.History.Find(d.entry.Number)
	if err != nil {
		return nil
	}
	return &pending{entry: e, excluded: p.Only != nil}
}

// keepLatest adds a delivery to its sequence, and supersedes what is outdated then. That may be the delivery itself.
func (p *Plan) keepLatest(d *pending) {
	for i, t := range d.entry.Targets { // a target added by a replay may since have become one of the hook's targets
		d.entry.Targets[i].Extra = t.Extra && p.orderOf(queueKey{d.entry.HookHash, t.To}) == ""
	}
	if !d.supersedesOlder() && !d.isOpen() {
		return
	}
	s := p.latest[d.entry.HookHash].sequence(d.orderPath)
	if newest := s.newestFor(d); newest != nil && p.comesLate(d, newest) {
		p.supersedeOne(d, newest)
	}
	if newest := s.newest[d.visit()]; d.supersedesOlder() && (newest == nil || compareArrival(newest, d) <= 0) {
		s.newest[d.visit()] = d
	}
	if !slices.ContainsFunc(s.open, func(other *pending) bool { return other.entry.ID == d.entry.ID }) {
		s.open = append(s.open, d)
	}
	p.supersede(s)
}

// findNewest reads the sequences of a hook again if its newest event was dropped before its first try.
func (p *Plan) findNewest(changed *pending) {
	hash := changed.entry.HookHash
	if h := p.latest[hash]; h == nil || changed.supersedesOlder() || !h.isNewest(changed) {
		return
	}
	delete(p.latest, hash)
	p.readSequences()
	for _, d := range slices.SortedFunc(maps.Values(p.pending), compareArrival) {
		if d.entry.HookHash == hash && !d.excluded {
			p.applyRules(d)
		}
	}
}

func (h *latestHook) isNewest(d *pending) bool {
	s := h.byPath[d.orderPath]
	return s != nil && s.newest[d.visit()] != nil && s.newest[d.visit()].entry.ID == d.entry.ID
}

// lateAfter is how long an event must have waited at the relay before its date counts for more than the order of arrival.
const lateAfter = 24 * time.Hour

// comesLate reports whether an earlier run has fetched a newer event while it left this one at the relay for its age. The
// dates alone do not show that, because a clock can be set back.
func (p *Plan) comesLate(d, newest *pending) bool {
	since := p.now.Wall.Sub(newest.entry.Arrived)
	return d.entry.Number == 0 && d.waited > lateAfter && !newest.fetched &&
		d.entry.Received.Before(newest.entry.Received) && 0 <= since && since < d.waited
}

// supersede withholds the open events that are older than the newest one.
func (p *Plan) supersede(s *sequence) {
	if len(s.newest) == 0 {
		return
	}
	s.open = slices.DeleteFunc(s.open, func(d *pending) bool {
		d = p.current(d)
		if d == nil {
			return true
		}
		if newest := s.newestFor(d); newest != nil && !d.excluded && d.isOpen() && compareArrival(d, newest) < 0 {
			p.supersedeOne(d, newest)
		}
		return !d.isOpen()
	})
}

// supersedeOne marks d as superseded at each open target where it is not running. Where both were waiting and newest is
// not running, it adds to newest's Superseded count. An event replayed by id gets one try first, and is then
// superseded only by a waiting event.
func (p *Plan) supersedeOne(d, newest *pending) {
	newest = p.pending[newest.entry.ID] // nil if it is settled
	superseded := false
	for i := range d.entry.Targets {
		t := &d.entry.Targets[i]
		var next *journal.Target
		if newest != nil && !newest.isRunningAt(t.To) {
			next = newest.target(t.To)
		}
		keptForOwner := t.Chosen && (t.Tries == 0 || next == nil)
		waited := t.State == journal.Waiting
		if !isOpenTarget(*t) || keptForOwner || !p.withhold(d, t, journal.Superseded, withheldText("a newer event has taken its place", *t)) {
			continue
		}
		if next != nil && waited {
			next.Superseded += t.Superseded + 1
			p.save(newest)
		}
		t.Superseded, superseded = 0, true
	}
	if superseded {
		p.notify(Debug, d, "delivery superseded by a newer one")
	}
}

// replacesOne reports whether a new delivery would take the place of one that waits for all of its targets, and so needs no
// room of its own.
func (p *Plan) replacesOne(d *pending) bool {
	h := p.latest[d.entry.HookHash]
	if h == nil || !d.supersedesOlder() {
		return false
	}
	s := h.byPath[orderPathOf(d.entry)]
	return s != nil && slices.ContainsFunc(s.open, func(old *pending) bool {
		old = p.pending[old.entry.ID]
		return old != nil && old.entry.Waits() && !old.isRunning() && (d.visit() == "" || d.visit() == old.visit())
	})
}

// MayReplace reports whether an event waits here that a newer one could take the place of.
func (p *Plan) MayReplace() bool {
	for hash := range p.latest {
		if p.usage[hash].deliveries > 0 {
			return true
		}
	}
	return false
}

// gather delays the events of a hook with the order "latest" while the relay may have newer ones, for up to Config.Gathering.
func (p *Plan) gather(hookHash string) {
	if _, gathers := p.gathering[hookHash]; !gathers && p.Gathering > 0 && p.latest[hookHash] != nil {
		p.gathering[hookHash] = p.now.Awake + p.Gathering
	}
}

// Gathers reports whether events wait for the end of a backlog.
func (p *Plan) Gathers() bool { return len(p.gathering) > 0 }

// BacklogEnded releases the events that wait for the end of a backlog: the relay has no more backlog, or cannot be reached.
func (p *Plan) BacklogEnded() {
	if len(p.gathering) > 0 {
		clear(p.gathering)
		p.scheduleAll()
	}
}
