package mailbox

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/ratelimit/quota"
)

// Waiters registers the calls of Service.Await that are blocked, and limits their number.
// It is safe for concurrent use. A nil *Waiters refuses all calls.
type Waiters struct {
	max    int
	bursts chan struct{} // buffers one signal
	closed chan struct{} // closed by Close
	peers  Peers         // nil for a single relay

	mu        sync.Mutex // guards the rest
	byMailbox map[string]map[*waiter]struct{}
	count     int
	usage     quota.Usage
	sinceLast int // calls since the last burst was reported
	isClosed  bool
}

// NewWaiters returns a Waiters that admits up to max calls at the same time.
func NewWaiters(max int) *Waiters {
	return &Waiters{
		max:       max,
		bursts:    make(chan struct{}, 1),
		closed:    make(chan struct{}),
		byMailbox: map[string]map[*waiter]struct{}{},
		usage:     quota.Usage{},
	}
}

// burstCalls is the number of calls after which Bursts reports.
const burstCalls = 64

// Bursts returns a channel that receives a value after every 64 calls that were admitted,
// whether or not they are still blocked.
func (w *Waiters) Bursts() <-chan struct{} { return w.bursts }

// Max returns the number of calls that may be blocked at the same time.
func (w *Waiters) Max() int { return w.max }

// waiter is one blocked call.
type waiter struct {
	mailbox string
	limits  []quota.Limit
	woken   chan struct{} // buffers one signal; a second one would add nothing
}

// add registers a call that waits for mail in the mailbox. It returns nil if the cap or
// one of the limits is reached, or after Close.
func (w *Waiters) add(mailbox string, limits []quota.Limit) *waiter {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.isClosed || w.count >= w.max || !w.usage.Allows(1, limits...) {
		return nil
	}
	one := &waiter{mailbox, limits, make(chan struct{}, 1)}
	if w.byMailbox[mailbox] == nil {
		w.byMailbox[mailbox] = map[*waiter]struct{}{}
	}
	w.byMailbox[mailbox][one] = struct{}{}
	w.count++
	w.usage.Add(1, limits...)
	w.sinceLast++
	if w.sinceLast == burstCalls {
		w.sinceLast = 0
		signal(w.bursts)
	}
	return one
}

// remove undoes add. It must be called once.
func (w *Waiters) remove(one *waiter) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.byMailbox[one.mailbox], one)
	if len(w.byMailbox[one.mailbox]) == 0 {
		delete(w.byMailbox, one.mailbox)
	}
	w.count--
	w.usage.Add(-1, one.limits...)
}

// Wake makes the calls that wait at these mailboxes look for mail again, at all relays.
func (w *Waiters) Wake(mailboxes []string) {
	if w == nil {
		return
	}
	w.wake(mailboxes)
	w.wakePeers(mailboxes)
}

// wake wakes the calls that wait at this relay.
func (w *Waiters) wake(mailboxes []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, mailbox := range mailboxes {
		for one := range w.byMailbox[mailbox] {
			signal(one.woken)
		}
	}
}

// signal sends to c, unless an earlier signal has not been received yet.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Close makes all blocked calls return, and later ones return at once. It may be called
// more than once.
func (w *Waiters) Close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.isClosed {
		w.isClosed = true
		close(w.closed)
	}
}

// Peers sends messages to the other relays that share the Store. Messages can be lost.
type Peers interface {
	// Tell sends a message soon, and does not block.
	Tell(topic string, text []byte)
	// Hear makes f get the messages of a topic that other relays send, one after the other.
	Hear(topic string, f func(text []byte))
}

// States tells whether mailboxes have changed.
type States interface {
	// States returns a text for each mailbox, which changes when mail arrives there. It is never empty.
	States(ctx context.Context, mailboxes []string) ([]string, error)
}

const (
	// topic identifies the messages between relays. A message is a JSON array of mailboxes with new mail.
	topic = "mail"
	// checkInterval is how often Watch looks for mail that no message has announced.
	checkInterval = 3 * time.Second
)

// Share connects w to the other relays that share the Store. Call it before Wake.
func (w *Waiters) Share(p Peers) {
	w.peers = p
	p.Hear(topic, func(text []byte) {
		var mailboxes []string
		if json.Unmarshal(text, &mailboxes) == nil {
			w.wake(mailboxes)
		}
	})
}

// wakePeers wakes the calls that wait at the other relays.
func (w *Waiters) wakePeers(mailboxes []string) {
	if w.peers == nil {
		return
	}
	if text, err := json.Marshal(mailboxes); err == nil { // names are strings
		w.peers.Tell(topic, text)
	}
}

// Watch wakes the calls at mailboxes that have changed in the Store, until ctx ends. It finds the mail of other
// programs, and mail that a lost message was about.
func (w *Waiters) Watch(ctx context.Context, s States) {
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	known := map[string]string{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			known = w.check(ctx, s, known)
		}
	}
}

// check wakes the calls at mailboxes with another state than the known one, and returns the new states. A
// mailbox without a known state may have changed since its call looked.
func (w *Waiters) check(ctx context.Context, s States, known map[string]string) map[string]string {
	states, changed := map[string]string{}, []string(nil)
	for some := range slices.Chunk(w.mailboxes(), 500) {
		found, err := s.States(ctx, some)
		if err != nil {
			return nil // the next check wakes all calls
		}
		for i, mailbox := range some {
			states[mailbox] = found[i]
			if known[mailbox] != found[i] {
				changed = append(changed, mailbox)
			}
		}
	}
	w.wake(changed)
	return states
}

// mailboxes returns those at which calls wait.
func (w *Waiters) mailboxes() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Keys(w.byMailbox))
}
