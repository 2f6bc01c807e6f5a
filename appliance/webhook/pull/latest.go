package pull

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
	return e.Trial == "" && !e.Unverified && d.filtered.skip == nil && !d.filtered.challenge &&
		!slices.ContainsFunc(e.Targets, withheldOnArrival) && slices.ContainsFunc(e.Targets, goes)
}

// isOpen reports whether a newer event can supersede an event. One with a wrong signature stays a failure, since the owner
// may need to correct the secret.
func (d *pending) isOpen() bool {
	return !d.entry.Unverified && !d.filtered.challenge && slices.ContainsFunc(d.entry.Targets, isOpenTarget)
}

func isOpenTarget(t journal.Target) bool {
	refusedByTarget := t.State == journal.Refused && t.Tries > 0
	return !t.Extra && (t.State == journal.Waiting || t.State == journal.SetAside || refusedByTarget)
}

// readSequences reads the settled events of the hooks that have the order "latest", and are new or changed.
func (p *Pull) readSequences() {
	known, unread := p.latest, map[string]*latestHook{}
	p.latest = map[string]*latestHook{}
	for hash, hook := range p.hooks.served {
		if hook.Order != latest {
			continue
		}
		p.latest[hash] = known[hash]
		if known[hash] == nil || known[hash].line != hook.Line() {
			p.latest[hash] = &latestHook{line: hook.Line(), byPath: map[string]*sequence{}}
			unread[hash] = p.latest[hash]
		}
	}
	if len(unread) == 0 {
		return
	}
	for e, err := range p.Journal.Newest() {
		if err != nil {
			p.fail(err)
			return
		}
		if h := unread[e.HookHash]; h != nil && (p.pending[e.ID] == nil || p.pending[e.ID].excluded) {
			p.addSettled(h.sequence(orderPathOf(e)), &pending{entry: e})
		}
	}
	for _, h := range unread {
		for _, s := range h.byPath {
			p.supersede(s)
		}
	}
}

// addSettled adds an event of the log to a sequence. The caller adds events from newest to oldest.
func (p *Pull) addSettled(s *sequence, d *pending) {
	if s.newest[d.visit()] == nil && d.supersedesOlder() {
		p.runFilterOnSaved(d, p.hooks.served[d.entry.HookHash])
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
func (p *Pull) forgetSequences() {
	for _, h := range p.latest {
		maps.DeleteFunc(h.byPath, func(_ string, s *sequence) bool {
			s.open = slices.DeleteFunc(s.open, func(d *pending) bool { return p.current(d) == nil })
			isLogged := func(d *pending) bool { return p.current(d) != nil }
			return len(s.open) == 0 && !slices.ContainsFunc(slices.Collect(maps.Values(s.newest)), isLogged)
		})
	}
}

// current returns an event in its present state, or nil if the event has left the log.
func (p *Pull) current(d *pending) *pending {
	if here := p.pending[d.entry.ID]; here != nil {
		return here
	}
	e, err := p.Journal.Find(d.entry.Number)
	if err != nil {
		return nil
	}
	return &pending{entry: e, excluded: p.Only != nil}
}

// keepLatest adds a delivery to its sequence, and supersedes what is outdated then. That may be the delivery itself.
func (p *Pull) keepLatest(d *pending) {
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
func (p *Pull) findNewest(changed *pending) {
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
func (p *Pull) comesLate(d, newest *pending) bool {
	since := p.Now().Sub(newest.entry.Arrived)
	return d.entry.Number == 0 && d.waited > lateAfter && !newest.fetched &&
		d.entry.Received.Before(newest.entry.Received) && 0 <= since && since < d.waited
}

// supersede withholds the open events that are older than the newest one.
func (p *Pull) supersede(s *sequence) {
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
func (p *Pull) supersedeOne(d, newest *pending) {
	newest = p.pending[newest.entry.ID] // nil if it is settled
	superseded := false
	for i := range d.entry.Targets {
		t := &d.entry.Targets[i]
		var next *journal.Target
		if newest != nil && !newest.progress(t.To).running {
			next = newest.target(t.To)
		}
		keptForOwner := t.Chosen && (t.Tries == 0 || next == nil)
		if !isOpenTarget(*t) || d.progress(t.To).running || keptForOwner {
			continue
		}
		if next != nil && t.State == journal.Waiting {
			next.Superseded += t.Superseded + 1
			p.save(newest, func() {})
		}
		t.State, t.Error, t.NextTry, t.Superseded = journal.Superseded, withheldText("a newer event has taken its place", *t), time.Time{}, 0
		superseded = true
	}
	if superseded {
		p.Log.Debug("delivery superseded by a newer one", "id", d.entry.ID, "hook", d.entry.Hook)
		if p.pending[d.entry.ID] == nil {
			p.addPending(d) // it is pending until it is saved
		}
		p.saveWithheld(d)
	}
}

// replacesOne reports whether a new delivery would take the place of one that waits for all of its targets, and so needs no
// room of its own.
func (p *Pull) replacesOne(d *pending) bool {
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

// mayReplace reports whether an event waits here that a newer one could take the place of.
func (p *Pull) mayReplace() bool {
	for hash := range p.latest {
		if p.usage[hash].deliveries > 0 {
			return true
		}
	}
	return false
}

// maxGathering is how long a hook with the order "latest" waits for the end of a backlog.
const maxGathering = 30 * time.Second

// gather delays the events of a hook with the order "latest" while the relay may have newer ones, for up to maxGathering.
func (p *Pull) gather(hookHash string) {
	if _, gathers := p.gathering[hookHash]; gathers || p.Relay == nil || p.latest[hookHash] == nil {
		return
	}
	p.gathering[hookHash] = time.Now()
	p.after(p.pauses.gathering, func() {
		if since, gathers := p.gathering[hookHash]; gathers && time.Since(since) >= p.pauses.gathering {
			delete(p.gathering, hookHash)
			p.scheduleAll()
		}
	})
}

// isUrgent reports whether a delivery's sender is waiting for the response, which implies that no backlog follows. Relays
// that share Redis mark every recent delivery as live, but a sender waits only if this computer was polling when its
// request arrived.
func (p *Pull) isUrgent(s *sealed) bool {
	waited, _ := s.waited()
	return s.Live && !p.polls.waitingSince.IsZero() && waited <= p.polls.asked.Sub(p.polls.waitingSince)
}

// updateWaitingSince updates polls.waitingSince after a poll that began at asked, with the timeout wait. It clears the
// time if the poll overran, which means that the computer slept, or if the batch was full, which means a backlog.
func (p *Pull) updateWaitingSince(asked time.Time, wait time.Duration, deliveries int) {
	p.polls.asked = asked
	switch between := asked.Add(-time.Second); { // a sender also waits between two polls
	case time.Since(asked) > wait+maxTick, deliveries == p.polls.max:
		p.polls.waitingSince = time.Time{}
	case p.polls.waitingSince.IsZero():
		p.polls.waitingSince = asked
	case p.polls.waitingSince.Before(between):
		p.polls.waitingSince = between
	}
}

// endGathering releases the events that gather has delayed: the relay has no more backlog, or cannot be reached.
func (p *Pull) endGathering() {
	if len(p.gathering) > 0 {
		clear(p.gathering)
		p.scheduleAll()
	}
}
