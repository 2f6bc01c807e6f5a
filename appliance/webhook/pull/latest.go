package pull

import (
	"maps"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// latestHook is the state of a hook with the order "latest". It follows from the log, so it needs no place on the disk.
type latestHook struct {
	line   string               // is that of the hook when the log was read
	byPath map[string]*sequence // by job.lanePath
}

// sequence has the events to one path of a hook.
type sequence struct {
	newest *job   // is the last event that leads, whatever has become of it; nil before the first
	open   []*job // wait or have failed, so that a newer event can supersede them
}

func (h *latestHook) sequence(path string) *sequence {
	if h.byPath[path] == nil {
		h.byPath[path] = &sequence{}
	}
	return h.byPath[path]
}

// leads reports whether an event supersedes older ones: it is genuine, new to its targets, passes the filter, and has gone
// to a target of its hook or will.
func (j *job) leads() bool {
	isRepeat := func(t journal.Target) bool { return t.State == journal.Repeat }
	goes := func(t journal.Target) bool { return !t.Extra && (t.State == journal.Waiting || t.Tries > 0) }
	e := &j.entry
	return e.Trial == "" && !e.Unverified && j.verdict.skip == nil && !j.verdict.challenge &&
		!slices.ContainsFunc(e.Targets, isRepeat) && slices.ContainsFunc(e.Targets, goes)
}

// isOpen reports whether a newer event can supersede an event. One with a wrong signature stays a failure, since its
// remedy is another.
func (j *job) isOpen() bool {
	return !j.entry.Unverified && !j.verdict.challenge && slices.ContainsFunc(j.entry.Targets, isOpenTarget)
}

func isOpenTarget(t journal.Target) bool {
	return !t.Extra && (t.State == journal.Waiting || t.State == journal.SetAside || t.State == journal.Refused && t.Tries > 0)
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
		if h := unread[e.HookHash]; h != nil && (p.jobs[e.ID] == nil || p.jobs[e.ID].excluded) {
			p.addSettled(h.sequence(lanePathOf(e)), &job{entry: e})
		}
	}
	for _, h := range unread {
		for _, s := range h.byPath {
			p.supersede(s)
		}
	}
}

// addSettled adds an event of the log to a sequence. The newest events come first.
func (p *Pull) addSettled(s *sequence, j *job) {
	if s.newest == nil && j.leads() {
		p.judgeKept(j, p.hooks.served[j.entry.HookHash])
		if j.leads() {
			s.newest = j
		}
	}
	if j.isOpen() {
		s.open = append(s.open, j)
	}
}

// forgetSequences removes the sequences that have no event in the log any more. Senders choose the paths.
func (p *Pull) forgetSequences() {
	for _, h := range p.latest {
		maps.DeleteFunc(h.byPath, func(_ string, s *sequence) bool {
			s.open = slices.DeleteFunc(s.open, func(j *job) bool { return p.current(j) == nil })
			return len(s.open) == 0 && (s.newest == nil || p.current(s.newest) == nil)
		})
	}
}

// current returns the job that has the present state of an event, or nil if the event has left the log.
func (p *Pull) current(j *job) *job {
	if here := p.jobs[j.entry.ID]; here != nil {
		return here
	}
	e, err := p.Journal.Find(j.entry.Number)
	if err != nil {
		return nil
	}
	return &job{entry: e, excluded: p.Only != nil}
}

// keepLatest adds a job to its sequence, and supersedes what is outdated then. That may be the job itself.
func (p *Pull) keepLatest(j *job) {
	for i, t := range j.entry.Targets { // the hook may have got a target of an earlier replay
		j.entry.Targets[i].Extra = t.Extra && p.orderOf(laneKey{j.entry.HookHash, t.To}) == ""
	}
	if !j.leads() && !j.isOpen() {
		return
	}
	s := p.latest[j.entry.HookHash].sequence(j.lanePath)
	if s.newest != nil && p.comesLate(j, s.newest) {
		p.supersedeJob(j, s.newest)
	}
	if j.leads() && (s.newest == nil || compareArrival(s.newest, j) <= 0) {
		s.newest = j
	}
	if !slices.ContainsFunc(s.open, func(other *job) bool { return other.entry.ID == j.entry.ID }) {
		s.open = append(s.open, j)
	}
	p.supersede(s)
}

// findNewest reads the sequences of a hook again if its newest event was dropped before its first try.
func (p *Pull) findNewest(changed *job) {
	hash := changed.entry.HookHash
	if h := p.latest[hash]; h == nil || changed.leads() || !h.isNewest(changed) {
		return
	}
	delete(p.latest, hash)
	p.readSequences()
	for _, j := range slices.SortedFunc(maps.Values(p.jobs), compareArrival) {
		if j.entry.HookHash == hash && !j.excluded {
			p.applyRules(j)
		}
	}
}

func (h *latestHook) isNewest(j *job) bool {
	s := h.byPath[j.lanePath]
	return s != nil && s.newest != nil && s.newest.entry.ID == j.entry.ID
}

// lateAfter is how long an event must have waited at the relay before its date counts for more than the order of arrival.
const lateAfter = 24 * time.Hour

// comesLate reports whether an earlier run has fetched a newer event while it left this one at the relay for its age. The
// dates alone do not show that, because a clock can be set back.
func (p *Pull) comesLate(j, newest *job) bool {
	since := p.Now().Sub(newest.entry.Arrived)
	return j.entry.Number == 0 && j.waited > lateAfter && !newest.fetched &&
		j.entry.Received.Before(newest.entry.Received) && 0 <= since && since < j.waited
}

// supersede withholds the open events that are older than the newest one.
func (p *Pull) supersede(s *sequence) {
	if s.newest == nil {
		return
	}
	s.open = slices.DeleteFunc(s.open, func(j *job) bool {
		j = p.current(j)
		if j != nil && !j.excluded && j.isOpen() && compareArrival(j, s.newest) < 0 {
			p.supersedeJob(j, s.newest)
		}
		return j == nil || !j.isOpen()
	})
}

// supersedeJob withholds an event from the targets that do not have it now, and counts it for the newest one. An event that
// the owner has chosen gets its try, and then gives way only to an event that waits.
func (p *Pull) supersedeJob(j, newest *job) {
	newest = p.jobs[newest.entry.ID] // nil if it is settled
	superseded := false
	for i := range j.entry.Targets {
		t := &j.entry.Targets[i]
		var next *journal.Target
		if newest != nil && !newest.attempt(t.To).running {
			next = newest.target(t.To)
		}
		if !isOpenTarget(*t) || j.attempt(t.To).running || t.Chosen && (t.Tries == 0 || next == nil) {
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
		p.Log.Debug("delivery superseded by a newer one", "id", j.entry.ID, "hook", j.entry.Hook)
		if p.jobs[j.entry.ID] == nil {
			p.addJob(j) // until it is saved
		}
		p.saveWithheld(j)
	}
}

// replacesOne reports whether a new job would take the place of one that waits for all of its targets, and so needs no
// room of its own.
func (p *Pull) replacesOne(j *job) bool {
	h := p.latest[j.entry.HookHash]
	if h == nil || !j.leads() {
		return false
	}
	s := h.byPath[lanePathOf(j.entry)]
	return s != nil && slices.ContainsFunc(s.open, func(old *job) bool {
		old = p.jobs[old.entry.ID]
		return old != nil && old.entry.Waits() && !old.isRunning()
	})
}

// mayReplace reports whether an event waits here that a newer one could take the place of.
func (p *Pull) mayReplace() bool {
	for hash := range p.latest {
		if p.rooms[hash].jobs > 0 {
			return true
		}
	}
	return false
}

// maxGathering is how long a hook with the order "latest" waits for the end of a backlog.
const maxGathering = 30 * time.Second

// gather keeps the events of a hook with the order "latest" from its targets while the relay may have newer ones.
func (p *Pull) gather(hookHash string) {
	if _, gathers := p.gathering[hookHash]; gathers || p.Relay == nil || p.latest[hookHash] == nil {
		return
	}
	p.gathering[hookHash] = time.Now()
	p.after(p.pauses.gathering, func() {
		if since, gathers := p.gathering[hookHash]; gathers && time.Since(since) >= p.pauses.gathering {
			delete(p.gathering, hookHash)
			p.queueAll()
		}
	})
}

// isUrgent reports whether the sender of a delivery waits for the answer, so that no backlog follows it. Relays that share
// Redis call each recent delivery live, but a sender waits only if this computer was polling when it came.
func (p *Pull) isUrgent(s *sealed) bool {
	waited, _ := s.waited()
	return s.Live && !p.polls.since.IsZero() && waited <= p.polls.asked.Sub(p.polls.since)
}

// noteAttention notes since when a sender may be waiting, after a poll that could take as long as wait. If it took longer,
// the computer has slept. A full batch is a backlog, however recent it is.
func (p *Pull) noteAttention(asked time.Time, wait time.Duration, deliveries int) {
	p.polls.asked = asked
	switch between := asked.Add(-time.Second); { // a sender also waits between two polls
	case time.Since(asked) > wait+maxTick, deliveries == maxBatch:
		p.polls.since = time.Time{}
	case p.polls.since.IsZero():
		p.polls.since = asked
	case p.polls.since.Before(between):
		p.polls.since = between
	}
}

// endGathering lets the newest events go: the relay has no more backlog, or cannot be reached.
func (p *Pull) endGathering() {
	if len(p.gathering) > 0 {
		clear(p.gathering)
		p.queueAll()
	}
}
