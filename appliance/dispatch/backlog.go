package dispatch

import (
	"cmp"
	"hash/maphash"
	"iter"
	"slices"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// entry is what an index keeps of a note, for one target that the envelope waits for, or of a dead letter.
type entry struct {
	id       string
	received int64         // in microseconds since 1970
	expires  time.Duration // as index.now has it
	size     int64
	place    uint32 // of the note, in the order of arrival
	patience
}

// takesTurns reports whether other targets are due after a turn.
func (j job) takesTurns() bool {
	now, next := j.due(0), j.due(turn)
	return slices.ContainsFunc(next, func(i int) bool { return !slices.Contains(now, i) })
}

// backlog has the envelopes of one mailbox that wait for one target, or its dead letters with one reason.
type backlog struct {
	key     queueKey
	dead    bool
	text    string // the name of the target, or the reason
	trouble string // key of the target's troubles
	listed  bool   // the owner was on the relay's list when the index was made

	entries []entry // in the order of arrival
	// worst has the oldest arrival, the first expiry, the smallest size and the least patience of the entries. Its time
	// for an action is the earliest that any of them can have.
	worst  entry
	newest int64 // arrival
}

// entriesOf yields the entries of a note, each with an empty backlog of the kind that it belongs in. now is as index.now
// has it.
func (s *Service) entriesOf(n storage.NotedEnvelope, j job, now time.Duration) iter.Seq2[*backlog, entry] {
	return func(yield func(*backlog, entry) bool) {
		e := entry{id: n.ID, received: n.Received.UnixMicro(), expires: now + n.Left, size: n.Size}
		listed := s.troubles.isListed(j.Mailbox)
		if j.Plan == nil {
			key := queueKey{mailbox: maphash.String(s.seed, j.Mailbox), target: maphash.String(s.seed, j.Failure)}
			yield(&backlog{key: key, dead: true, text: j.Failure, listed: listed}, e)
			return
		}
		for _, i := range j.due(n.Left) {
			e.patience = j.patienceWith(i)
			e.turns = e.late && j.takesTurns()
			name := j.Plan.Targets[i].name()
			if !yield(&backlog{key: s.keyFor(j, i), text: name, trouble: troubleKey(j.Mailbox, name), listed: listed}, e) {
				return
			}
		}
	}
}

// add adds an entry at its place.
func (b *backlog) add(e entry) {
	i, _ := slices.BinarySearchFunc(b.entries, e.place, func(e entry, place uint32) int { return cmp.Compare(e.place, place) })
	if len(b.entries) == 0 {
		b.worst, b.newest = e, e.received
	}
	b.entries = slices.Insert(b.entries, i, e)
	b.include(e)
}

// include makes worst and newest take account of an entry.
func (b *backlog) include(e entry) {
	w := &b.worst
	w.received, b.newest = min(w.received, e.received), max(b.newest, e.received)
	w.expires, w.size, w.untried = min(w.expires, e.expires), min(w.size, e.size), max(w.untried, e.untried)
	w.late, w.canBeLate, w.turns = w.late || e.late, w.canBeLate || e.canBeLate, w.turns || e.turns
	w.stranded, w.haste = w.stranded || e.stranded, max(w.haste, e.haste)
}

// remove removes the entries for which gone returns true, and returns how many.
func (b *backlog) remove(gone func(entry) bool) int {
	before := len(b.entries)
	b.entries = slices.DeleteFunc(b.entries, gone)
	left := len(b.entries)
	if left == before || left == 0 {
		return before - left
	}
	if cap(b.entries) > left+left/2 {
		b.entries = slices.Clone(b.entries)
	}
	b.worst, b.newest = b.entries[0], b.entries[0].received
	for _, e := range b.entries {
		b.include(e)
	}
	return before - left
}

// entryBytes is how much memory an entry takes at most, with its id.
const entryBytes = 136

// ownBytes returns how much memory b takes without its entries.
func (b *backlog) ownBytes() int { return 352 + len(b.text) + len(b.trouble) }
