package dispatch

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/storage"
)

const (
	// IndexBytes is how much memory the index of one outbox takes at most. That is enough for about 60,000 copies.
	IndexBytes = 8 << 20
	// staleFor is how long an index that may have missed changes is used. It is then made again, if no report does that first.
	staleFor = 10 * time.Minute
)

// index has what runners and reports need to know about the oldest notes of an outbox, as far as there is room. It reads
// each note once, and again when it has changed. It is safe for concurrent use.
//
// It is only a cache. Workers read a note before they send its envelope, and a runner discards the index at its start and
// every scanInterval.
type index struct {
	service  *Service
	notes    Notes
	maxBytes int

	discarded atomic.Bool

	mu      sync.Mutex      // guards changed
	changed map[string]bool // ids of notes that workers may have changed

	inUse    chan struct{} // has an element while somebody uses the rest
	restarts int64         // the store had restarted so often at the last update
	indexed
}

// indexed is the content of an index.
type indexed struct {
	backlogs     []*backlog // the oldest first
	byKey        map[queueKey]*backlog
	bytes        int
	lastPosition uint32 // the newest note has this position
	last         string // id of the newest note that was read
	full         bool   // there are further notes, which have no room

	made    time.Time
	version string        // the store has given this version of its notes
	stale   bool          // it may lack second notes, and changes that no worker of this relay has made
	age     time.Duration // the store was so old at ageAt
	ageAt   time.Time
}

func (s *Service) newIndexes() (all []*index) {
	for _, o := range s.outboxes() {
		all = append(all, &index{service: s, notes: o.Notes, maxBytes: IndexBytes, changed: map[string]bool{}, inUse: make(chan struct{}, 1)})
	}
	return all
}

// discardIndexes makes the next scan or report read all notes.
func (s *Service) discardIndexes() {
	for _, x := range s.indexes() {
		x.discard()
	}
}

// discard makes the next use read all notes.
func (x *index) discard() { x.discarded.Store(true) }

// markChanged makes the next use read a note again.
func (x *index) markChanged(id string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.changed[id] = true
}

// takeChanged returns the ids that markChanged was given, and forgets them.
func (x *index) takeChanged() map[string]bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	ids := x.changed
	x.changed = map[string]bool{}
	return ids
}

// use brings the index up to date, and calls f. With exact, the index has the changes of everybody. Otherwise it may lack
// those that no worker of this relay has made. After an error, f has got only the oldest notes, or was not called.
func (x *index) use(ctx context.Context, exact bool, f func(*indexed)) error {
	select {
	case x.inUse <- struct{}{}:
		defer func() { <-x.inUse }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := x.update(ctx, exact); err != nil {
		return err
	}
	err := x.readNew(ctx)
	if errors.Is(err, storage.ErrInvalidID) { // the store is a new one
		x.clear()
		err = x.readNew(ctx)
	}
	f(&x.indexed)
	return err
}

// clear removes all notes from the index.
func (x *indexed) clear() {
	*x = indexed{byKey: map[queueKey]*backlog{}, made: time.Now(), version: x.version, age: x.age, ageAt: x.ageAt}
}

// update applies the changes to the notes that the index has.
func (x *index) update(ctx context.Context, exact bool) error {
	changes, err := x.changes(ctx)
	if err != nil {
		return err
	}
	if restarts := x.service.restarts(); restarts != x.restarts { // new changes may have the numbers of lost ones
		x.restarts = restarts
		x.discard()
	}
	before, touched, kept := x.age, x.takeChanged(), time.Since(x.made)
	x.version, x.stale, x.age, x.ageAt = changes.Version, x.stale || !changes.Complete, changes.Age, time.Now()
	again := x.removeChanged(changes, touched, before)
	if x.discarded.Swap(false) || kept > scanInterval || x.stale && (exact || kept > staleFor) {
		x.clear()
		return nil
	}
	// A caller that gives up must not cost the whole index.
	if err = x.reread(context.WithoutCancel(ctx), again); err != nil {
		x.clear()
	}
	return err
}

// changes returns what the store knows about the changes since the last update.
func (x *index) changes(ctx context.Context) (storage.NoteChanges, error) {
	if notes, ok := x.notes.(Changes); ok {
		return notes.NoteChanges(ctx, x.version)
	}
	return storage.NoteChanges{Age: time.Since(x.service.started)}, nil
}

// now returns the age of the store.
func (x *indexed) now() time.Duration { return x.age + time.Since(x.ageAt) }

// removeChanged removes the entries of notes that have changed or expired since the store had the age before. exists
// has the ids of further notes that may have changed. It returns the positions of those that must be read again, by
// their ids.
func (x *index) removeChanged(c storage.NoteChanges, exists map[string]bool, before time.Duration) map[string]uint32 {
	for _, id := range c.Replaced {
		exists[id] = true
	}
	for _, id := range c.Removed {
		exists[id] = false
	}
	again := map[string]uint32{}
	gone := func(e entry) bool {
		still, changed := exists[e.id]
		if !changed && e.rotates && (e.expires-before)/rotationTime != (e.expires-x.age)/rotationTime {
			still, changed = true, true
		}
		if still {
			again[e.id] = e.position
		}
		return changed || e.expires <= x.age
	}
	for _, b := range x.backlogs {
		if b.deadLetters && len(exists) > 0 && slices.ContainsFunc(b.entries, func(e entry) bool { return exists[e.id] }) {
			x.stale = true // it may be a second note, which Noted does not return
		}
		if len(exists) > 0 || b.mostUrgent.rotates || b.mostUrgent.expires <= x.age {
			x.bytes -= b.remove(gone) * entryBytes
		}
	}
	x.backlogs = slices.DeleteFunc(x.backlogs, func(b *backlog) bool {
		if len(b.entries) == 0 {
			delete(x.byKey, b.key)
			x.bytes -= b.ownBytes()
		}
		return len(b.entries) == 0
	})
	if len(x.backlogs) == 0 { // a map never shrinks
		x.backlogs, x.byKey = nil, map[queueKey]*backlog{}
	}
	return again
}

// reread adds the entries of notes that had these positions. If they do not fit, it empties the index.
func (x *index) reread(ctx context.Context, positions map[string]uint32) error {
	for id, position := range positions {
		n, err := x.notes.Noted(ctx, id)
		if err == nil {
			x.add(n, position)
		} else if !errors.Is(err, storage.ErrGone) {
			return err
		}
		if x.bytes > x.maxBytes {
			x.clear()
			break
		}
	}
	return nil
}

// readNew adds the notes behind the last one. It leaves a sixteenth of the room to notes that get more targets.
func (x *index) readNew(ctx context.Context) error {
	for n, err := range x.notes.Notes(ctx, x.last) {
		if err != nil {
			return err
		}
		x.full = n.ID != x.last && x.bytes >= x.maxBytes-x.maxBytes/16
		if x.full { // an envelope may have two notes
			return nil
		}
		x.lastPosition++
		x.add(n, x.lastPosition)
		x.last = n.ID
	}
	x.full = false
	return nil
}

// add adds the entries of a note.
func (x *index) add(n storage.NotedEnvelope, position uint32) {
	j, ok := x.service.jobOf(n)
	if !ok {
		return
	}
	for empty, e := range x.service.entriesOf(n, j, x.now()) {
		b := x.byKey[empty.key]
		if b == nil {
			b = empty
			x.backlogs, x.byKey[b.key] = append(x.backlogs, b), b
			x.bytes += b.ownBytes()
		}
		e.position = position
		b.add(e)
		x.bytes += entryBytes
	}
}

// jobOf returns the job in a note. If that cannot be read, it logs so, and ok is false.
func (s *Service) jobOf(n storage.NotedEnvelope) (j job, ok bool) {
	j, err := parseJob(n.Note)
	if err != nil {
		s.Log.Error("an envelope cannot be sent on, and stays in the outbox until it expires", "cause", err)
	}
	return j, err == nil
}

// backlogsOf yields each entry of a note in a backlog of its own, for notes that are in no index. The entries expire as if
// index.now were zero.
func (s *Service) backlogsOf(n storage.NotedEnvelope, j job) iter.Seq[*backlog] {
	return func(yield func(*backlog) bool) {
		for b, e := range s.entriesOf(n, j, 0) {
			b.add(e)
			if !yield(b) {
				return
			}
		}
	}
}

// entry is what an index keeps of a note, for one target that the envelope waits for, or of a dead letter.
type entry struct {
	id             string
	receivedMicros int64         // counted from 1970
	expires        time.Duration // the clock is index.now
	size           int64
	position       uint32 // the notes are numbered in the order of their arrival
	waitRule
}

// rotatesTargets reports whether other targets are due after rotationTime.
func (j job) rotatesTargets() bool {
	now, next := j.due(0), j.due(rotationTime)
	return slices.ContainsFunc(next, func(i int) bool { return !slices.Contains(now, i) })
}

// backlog has the envelopes of one mailbox that wait for one target, or its dead letters with one reason.
type backlog struct {
	key         queueKey
	deadLetters bool
	text        string // the name of the target, or the reason
	failureKey  string // names the target's failureRecord
	listed      bool   // the owner was on the relay's list when the index was made

	entries []entry // the oldest comes first
	// mostUrgent has the oldest arrival, the first expiry, the smallest size and the shortest wait of the entries. Its time
	// for an action is the earliest that any of them can have.
	mostUrgent   entry
	newestMicros int64 // when the newest entry arrived
}

// entriesOf yields the entries of a note, each with an empty backlog of the kind that it belongs in. now is the value of
// index.now.
func (s *Service) entriesOf(n storage.NotedEnvelope, j job, now time.Duration) iter.Seq2[*backlog, entry] {
	return func(yield func(*backlog, entry) bool) {
		e := entry{id: n.ID, receivedMicros: n.Received.UnixMicro(), expires: now + n.Left, size: n.Size}
		listed := s.failures.isListed(j.Mailbox)
		if j.Plan == nil {
			key := queueKey{mailbox: maphash.String(s.seed, j.Mailbox), target: maphash.String(s.seed, j.Failure)}
			yield(&backlog{key: key, deadLetters: true, text: j.Failure, listed: listed}, e)
			return
		}
		for _, i := range j.due(n.Left) {
			e.waitRule = j.waitRuleFor(i)
			e.rotates = e.timedOut && j.rotatesTargets()
			name := j.Plan.Targets[i].name()
			if !yield(&backlog{key: s.keyFor(j, i), text: name, failureKey: failureKey(j.Mailbox, name), listed: listed}, e) {
				return
			}
		}
	}
}

// add adds an entry at its position.
func (b *backlog) add(e entry) {
	i, _ := slices.BinarySearchFunc(b.entries, e.position, func(e entry, position uint32) int { return cmp.Compare(e.position, position) })
	if len(b.entries) == 0 {
		b.mostUrgent, b.newestMicros = e, e.receivedMicros
	}
	b.entries = slices.Insert(b.entries, i, e)
	b.include(e)
}

// include makes mostUrgent and newestMicros take account of an entry.
func (b *backlog) include(e entry) {
	w := &b.mostUrgent
	w.receivedMicros, b.newestMicros = min(w.receivedMicros, e.receivedMicros), max(b.newestMicros, e.receivedMicros)
	w.expires, w.size, w.untried = min(w.expires, e.expires), min(w.size, e.size), max(w.untried, e.untried)
	w.timedOut, w.canTimeOut, w.rotates = w.timedOut || e.timedOut, w.canTimeOut || e.canTimeOut, w.rotates || e.rotates
	w.undelivered, w.skipWhen = w.undelivered || e.undelivered, max(w.skipWhen, e.skipWhen)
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
	b.mostUrgent, b.newestMicros = b.entries[0], b.entries[0].receivedMicros
	for _, e := range b.entries {
		b.include(e)
	}
	return before - left
}

// entryBytes is how much memory an entry takes at most, with its id.
const entryBytes = 136

// ownBytes returns how much memory b takes without its entries.
func (b *backlog) ownBytes() int { return 352 + len(b.text) + len(b.failureKey) }
