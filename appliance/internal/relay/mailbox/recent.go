package mailbox

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/holdmail/holdmail/storage"
)

const (
	// repeatWindow is how long a repeated envelope gets the id of the first one, unless that expires
	// earlier.
	repeatWindow = 10 * time.Minute

	// maxRecent is how many messages are remembered for that, in about 5 MB of memory.
	maxRecent = 20_000

	// maxOutcomeWait is how long a repeat waits for the outcome of a deposit whose sender has got an error.
	maxOutcomeWait = 3 * time.Second
)

// Recent remembers the messages of the last ten minutes. A sender that repeats an envelope gets the
// same ids again, and nothing is stored a second time. This also holds after a recipient has removed
// its message: otherwise a sender could find out when the message was read.
//
// Recent forgets everything at a restart, what the store may have lost, and the oldest messages when it is
// full. A repeated envelope is then stored again, which does no harm. It is safe for concurrent use. A nil
// Recent remembers nothing.
//
// Relays that share a store tell each other what they have stored. An envelope that is repeated at another relay
// is stored again if the message has not arrived there yet.
type Recent struct {
	// Stored, if not nil, is called with a text for Hear of the other relays. It must not block.
	Stored func(text []byte)
	// LostBefore, if not nil, is called for a repeat, and returns the time before which stored messages may be lost. Its
	// error refuses the repeat.
	LostBefore func(context.Context) (time.Time, error)

	now         func() time.Time
	shortestTTL time.Duration

	mu       sync.Mutex // guards messages
	messages *simplelru.LRU[recentKey, recentMessage]
}

// recentKey is a hash of an envelope and of all that is done with it for one mailbox.
//
// An attacker who has the envelope may otherwise deposit it first with other labels, so that the policy of
// the recipient sends it to fewer relays. The sender's own deposit would then change nothing. It also lets
// two relays that send an envelope on to each other both store what the other sends.
type recentKey [sha256.Size]byte

func recentKeyOf(digest [sha256.Size]byte, c copies) recentKey {
	h := sha256.New()
	h.Write(digest[:])
	for _, name := range c.names {
		h.Write([]byte(name + "\n"))
	}
	h.Write(c.job)
	h.Write(c.deadLetter)
	h.Write(c.epoch)
	return recentKey(h.Sum(nil))
}

type recentMessage struct {
	id      string
	at      time.Time     // when it was deposited
	ttl     time.Duration // it expires this long after that
	delay   time.Duration // storing it took this long
	storing *attempt      // nil once the message is stored
}

// attempt is a deposit that is storing messages.
type attempt struct {
	answered chan struct{} // closed when its sender has an answer
	err      error         // the answer was this error
	ended    chan struct{} // closed when its outcome is known, which may be after the answer
}

// await returns nil once the outcome is known. If that takes longer than the answer, it returns the same answer.
func (a *attempt) await(ctx context.Context) error {
	select {
	case <-a.answered:
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case <-a.ended:
		return nil
	case <-time.After(maxOutcomeWait):
		return a.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// storeFunc stores copies, and returns an id for each, or "". It may return ids together with an error.
type storeFunc func(ctx context.Context, missing []copies) (ids []string, err error)

// isCurrent reports whether a repeat of a message still gets its id.
func (m *Recent) isCurrent(known recentMessage, now time.Time) bool {
	age := now.Sub(known.at)
	return age < min(m.shortestTTL, known.ttl) && (known.storing != nil || age < known.delay+repeatWindow)
}

// lastsAsLongAs reports whether m stays about as long as c would. An attacker could otherwise deposit an envelope
// first, with a short time to live, and the sender's own deposit would be lost. The time of a true repeat
// differs a little.
func (m recentMessage) lastsAsLongAs(c copies, now time.Time) bool {
	left := m.ttl - now.Sub(m.at)
	return m.ttl >= c.ttl/10*9 && left >= c.ttl/2
}

// NewRecent returns an empty Recent for messages that expire after ttl at the earliest. An envelope that
// is repeated after that must be stored, because the first one is gone.
func NewRecent(ttl time.Duration) *Recent {
	messages, err := simplelru.NewLRU[recentKey, recentMessage](maxRecent, nil)
	if err != nil {
		panic(err) // maxRecent is below one
	}
	return &Recent{now: time.Now, shortestTTL: ttl, messages: messages}
}

// deposit returns an id for each mailbox, in their order. It calls store with the copies for those that
// have not received the same envelope within the window, unless there are none. Like store, it may
// return an error although some copies are stored: it remembers those that have an id.
//
// While another deposit stores the same envelope, deposit waits for its end: no sender gets an id
// before the message is on the disk. Copies that are stored after deposit has returned an error are remembered too: store
// runs within storage.FollowThrough.
func (m *Recent) deposit(ctx context.Context, envelope []byte, all []copies, store storeFunc) ([]string, error) {
	if m == nil {
		return storage.FollowThrough(ctx, func(ctx context.Context) ([]string, error) { return store(ctx, all) })
	}
	keys := make([]recentKey, len(all))
	digest := sha256.Sum256(envelope)
	for i, c := range all {
		keys[i] = recentKeyOf(digest, c)
	}
	return m.depositKeys(ctx, keys, all, store)
}

// depositUnknown is like deposit, but does nothing if it remembers the envelope for this mailbox. A failure of store
// would make it forget that.
func (m *Recent) depositUnknown(ctx context.Context, envelope []byte, c copies, store storeFunc) ([]string, error) {
	if m == nil {
		return m.deposit(ctx, envelope, []copies{c}, store)
	}
	key := recentKeyOf(sha256.Sum256(envelope), c)
	m.mu.Lock()
	known := m.messages.Contains(key)
	m.mu.Unlock()
	if known {
		return nil, nil
	}
	return m.depositKeys(ctx, []recentKey{key}, []copies{c}, store)
}

// depositKeys is deposit with the key of each of the copies.
func (m *Recent) depositKeys(ctx context.Context, keys []recentKey, all []copies, store storeFunc) ([]string, error) {
	own := &attempt{answered: make(chan struct{}), ended: make(chan struct{})}
	ids, err := m.claimInTurn(ctx, keys, all, own)
	if err != nil {
		return nil, err
	}
	var missing []copies
	for i, id := range ids {
		if id == "" {
			missing = append(missing, all[i])
		}
	}
	if len(missing) == 0 {
		return ids, nil
	}
	defer close(own.answered) // no other deposit may wait for ever, even after a panic
	result, err := storage.FollowThrough(ctx, func(ctx context.Context) (_ []string, err error) {
		defer close(own.ended)
		defer func() { m.tellPeers(m.finish(keys, ids, own, err)) }()
		stored, err := store(ctx, missing)
		for i := range ids {
			if ids[i] == "" && len(stored) > 0 {
				ids[i], stored = stored[0], stored[1:]
			}
		}
		if err != nil {
			return nil, err
		}
		return ids, nil
	})
	own.err = err
	return result, err
}

// claimInTurn is like claim, but waits for the other attempts.
func (m *Recent) claimInTurn(ctx context.Context, keys []recentKey, all []copies, own *attempt) ([]string, error) {
	for {
		var lost time.Time
		if m.LostBefore != nil && slices.ContainsFunc(keys, m.isFinished) {
			var err error
			if lost, err = m.LostBefore(ctx); err != nil {
				return nil, err
			}
		}
		ids, other := m.claim(keys, all, own, lost)
		if other == nil {
			return ids, nil
		}
		if err := other.await(ctx); err != nil {
			return nil, err
		}
	}
}

func (m *Recent) isFinished(key recentKey) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	known, ok := m.messages.Peek(key)
	return ok && known.storing == nil
}

// claim returns the id of each message, or "" for those that the attempt own must store. If another attempt is storing
// one of the messages, claim claims none and returns that attempt. Messages that were stored before lost do not count.
func (m *Recent) claim(keys []recentKey, all []copies, own *attempt, lost time.Time) (ids []string, other *attempt) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.now()
	ids = make([]string, len(keys))
	for i, key := range keys {
		known, ok := m.messages.Peek(key)
		if !ok || !m.isCurrent(known, now) || !known.lastsAsLongAs(all[i], now) {
			continue
		}
		if known.storing != nil {
			return nil, known.storing
		}
		if !known.at.Add(known.delay).Before(lost) {
			ids[i] = known.id
		}
	}
	for i, key := range keys {
		if ids[i] == "" {
			m.messages.Add(key, recentMessage{at: now, ttl: all[i].ttl, storing: own})
		}
	}
	return ids, nil
}

// finish enters the ids of the messages that a deposit has stored, and returns these messages. It forgets those
// without an id. err is the error of the deposit.
func (m *Recent) finish(keys []recentKey, ids []string, own *attempt, err error) (stored []remoteMessage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, key := range keys {
		switch claimed, ok := m.messages.Peek(key); {
		case !ok || claimed.storing != own:
		case ids[i] == "":
			m.messages.Remove(key)
		case m.LostBefore != nil && errors.Is(err, storage.ErrUnavailable):
			// The outage may have lost this copy, so it counts as stored at the start of the deposit.
			m.messages.Add(key, recentMessage{id: ids[i], at: claimed.at, ttl: claimed.ttl})
		default:
			m.messages.Add(key, recentMessage{id: ids[i], at: claimed.at, ttl: claimed.ttl, delay: m.now().Sub(claimed.at)})
			stored = append(stored, remoteMessage{key[:], ids[i], claimed.ttl})
		}
	}
	return stored
}

// remoteMessage is what a relay tells the others about a message that it has stored.
type remoteMessage struct {
	Key []byte        `json:"key"`
	ID  string        `json:"id"`
	TTL time.Duration `json:"ttl"`
}

// tellPeers tells the other relays what this one has stored.
func (m *Recent) tellPeers(stored []remoteMessage) {
	if m.Stored == nil || len(stored) == 0 {
		return
	}
	text, err := json.Marshal(stored)
	if err != nil {
		panic(err) // the fields always marshal
	}
	m.Stored(text)
}

// Hear remembers messages that another relay has stored. The text comes from that relay's Stored.
func (m *Recent) Hear(text []byte) {
	var stored []remoteMessage
	if json.Unmarshal(text, &stored) != nil {
		return // another version has sent it
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.now()
	for _, s := range stored {
		if len(s.Key) != len(recentKey{}) {
			continue
		}
		key := recentKey(s.Key)
		if known, ok := m.messages.Peek(key); ok && (known.storing != nil || m.isCurrent(known, now)) {
			continue // this relay has stored the same message, or is doing so
		}
		m.messages.Add(key, recentMessage{id: s.ID, at: now, ttl: s.TTL})
	}
}
