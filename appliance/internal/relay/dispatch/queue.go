package dispatch

import (
	"hash/maphash"
	"slices"
	"sync"
	"time"
)

// queueKey names the envelopes for one mailbox that go to one target. A key without a mailbox stands for
// all envelopes for the target. The fields are keyed hashes, because DIDs are too long to keep many.
type queueKey struct {
	mailbox, target uint64
	lowPriority     bool // the envelopes wait apart from the others, as plan.hasLowPriority decides
}

func (s *Service) keyOf(mailbox string, to service) queueKey {
	return queueKey{mailbox: maphash.String(s.seed, mailbox), target: maphash.Comparable(s.seed, to)}
}

// keyFor returns the key of the queue in which a job waits for the target with the index i.
func (s *Service) keyFor(j job, i int) queueKey {
	key := s.keyOf(j.Mailbox, j.Plan.Targets[i].service)
	key.lowPriority = j.Plan.hasLowPriority(i)
	return key
}

// allMailboxes returns the key for all envelopes for the target.
func (k queueKey) allMailboxes() queueKey { return queueKey{target: k.target} }

// health is how the target of a queue has done before. Those that took the last envelope come first.
type health int

const (
	reliable health = iota
	unknown
	failing
)

// limit returns how many of n places may be in use when a target of this health gets another one. Targets
// that hang can therefore not keep envelopes from those that work.
func (s health) limit(n int) int { return n - int(s)*n/4 }

// queue has the ids of envelopes for one mailbox that go to one target, the oldest first. A worker sends
// them one after the other, which keeps their order.
type queue struct {
	key     queueKey
	outbox  *outboxState
	health  health // the target had this health when the queue was made
	scan    int    // number of the scan that made the queue
	partial bool   // there are more envelopes, so that no newer one may be added

	// The worker sets these.
	sent      bool      // the target has taken an envelope
	needsScan bool      // an envelope belongs in another queue now
	stopped   bool      // an envelope must wait
	retryAt   time.Time // when it can go on

	mu    sync.Mutex // guards the rest
	ids   []string
	ended bool
}

// add adds the newest envelope. It reports false if the queue is full, or has ended.
func (q *queue) add(id string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.ended || len(q.ids) >= maxQueued {
		return false
	}
	q.ids = append(q.ids, id)
	return true
}

// next returns the oldest envelope and removes it. Without one, ok is false, and the queue has ended.
func (q *queue) next() (id string, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.ids) == 0 {
		q.ended = true
		return "", false
	}
	id, q.ids = q.ids[0], q.ids[1:]
	return id, true
}

// peek returns the oldest envelope that was not tried. If that envelope is not known, it returns another one after each
// failure.
// It reports false if the queue is empty.
func (q *queue) peek(after delay) (id string, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.ids) == 0 {
		return "", false
	}
	i := slices.IndexFunc(q.ids, func(id string) bool { return !after.tried.has(id) })
	if i < 0 || after.tried.overflowed() {
		i = after.tries % len(q.ids)
	}
	return q.ids[i], true
}
