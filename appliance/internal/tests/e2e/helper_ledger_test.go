package e2e

import (
	"crypto/sha256"
	"fmt"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/storage"
)

// fate is what the clients know about a message.
type fate int

const (
	sent  fate = iota // deposited without an answer: it may be there, once
	kept              // the relay accepted it: it must be there
	asked             // removed without an answer: it may be there
	gone              // the relay removed it: it must never come back
	lost              // deposited without an answer, and not found later
)

func (f fate) String() string {
	return [...]string{"posted without an answer", "acknowledged", "asked to be removed", "removed", "never kept"}[f]
}

// sentEnvelope is an envelope as its sender knows it.
type sentEnvelope struct {
	sender, n int // the n-th of a sender that waits for each answer
	size      int64
	to        []wallet
	accepted  bool // the sender has got a 200
}

// entry is one message, the copy of an envelope for one recipient.
type entry struct {
	*sentEnvelope
	fate fate
	id   string // "" until a client has learnt it
}

// messageKey identifies an entry by its owner and the SHA-256 of its bytes.
type messageKey struct {
	did string
	sum [sha256.Size]byte
}

func keyOf[T string | []byte](w wallet, body T) messageKey {
	return messageKey{w.DID, sha256.Sum256([]byte(body))}
}

// ledger records what the clients know about a relay's mail. An audit compares the
// two.
type ledger struct {
	mu      sync.Mutex // guards entries and what they point to
	entries map[messageKey]*entry
}

func newLedger() *ledger { return &ledger{entries: map[messageKey]*entry{}} }

// posting records that a client is about to deposit body.
func (l *ledger) posting(body []byte, sender, n int, to ...wallet) {
	l.mu.Lock()
	defer l.mu.Unlock()
	let := &sentEnvelope{sender: sender, n: n, size: int64(len(body)), to: to}
	for _, w := range to {
		l.entries[keyOf(w, body)] = &entry{sentEnvelope: let}
	}
}

// posted records that the relay accepted body under ids. By then a recipient may
// have fetched the message, or even removed it.
func (l *ledger) posted(body []byte, ids []string, to ...wallet) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(ids) != len(to) {
		return fmt.Errorf("%d ids for %d recipients", len(ids), len(to))
	}
	for i, w := range to {
		e := l.entries[keyOf(w, body)]
		if e.id != "" && e.id != ids[i] {
			return fmt.Errorf("fetched as %s, acknowledged as %s", e.id, ids[i])
		}
		e.id, e.accepted = ids[i], true
		if e.fate == sent {
			e.fate = kept
		}
	}
	return nil
}

// removing records that w is about to remove ms or, if answered is set, that the
// relay has removed them.
func (l *ledger) removing(w wallet, ms []message, answered bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range ms {
		e := l.entries[keyOf(w, m.Message)]
		e.fate = asked
		if answered {
			e.fate = gone
		}
	}
}

// seen checks the messages that w fetched. Each was sent to w with these bytes and
// has its id. None is there twice or after its removal, and the accepted messages of
// one sender are in order. Others have no place in it: Redis can replay the first half of a
// torn write at a later start, and the relay then finds that message as a new one.
func (l *ledger) seen(t testing.TB, w wallet, ms []message) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	there, latest := map[*entry]bool{}, map[int]int{}
	for _, m := range ms {
		e := l.entries[keyOf(w, m.Message)]
		if e == nil {
			t.Errorf("fetched %s, %d bytes that no client sent", m.ID, len(m.Message))
			continue
		}
		if there[e] {
			t.Errorf("envelope %d of sender %d is there twice", e.n, e.sender)
		}
		there[e] = true
		if e.fate == gone || e.fate == lost {
			t.Errorf("envelope %d of sender %d is there, but was %v", e.n, e.sender, e.fate)
		}
		if e.id != "" && e.id != m.ID {
			t.Errorf("envelope %d of sender %d has id %s, was %s", e.n, e.sender, m.ID, e.id)
		}
		e.id = m.ID
		if !e.accepted {
			continue
		}
		if last, ok := latest[e.sender]; ok && last > e.n {
			t.Errorf("envelope %d of sender %d comes after envelope %d", e.n, e.sender, last)
		}
		latest[e.sender] = e.n
	}
}

// audit fetches the mail of all wallets and compares it with the ledger. No other
// client may use the relay meanwhile. Afterwards the ledger knows every fate. The
// result is each wallet's mail, by DID.
func (l *ledger) audit(t testing.TB, r *relay, wallets ...wallet) map[string][]message {
	t.Helper()
	held, there := map[string][]message{}, map[messageKey]bool{}
	for _, w := range wallets {
		ms, err := r.fetch(w)
		if err != nil {
			t.Fatalf("fetching: %v\n%s", err, r.log)
		}
		l.seen(t, w, ms)
		for _, m := range ms {
			there[keyOf(w, m.Message)] = true
		}
		held[w.DID] = ms
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.allOrNone(t, there)
	for p, e := range l.entries {
		e.settle(t, there[p])
	}
	return held
}

// allOrNone checks the envelopes for two recipients whose deposit got no answer:
// both have a message, or neither.
func (l *ledger) allOrNone(t testing.TB, there map[messageKey]bool) {
	t.Helper()
	first := map[*sentEnvelope]bool{}
	for p, e := range l.entries {
		if e.fate != sent {
			continue
		}
		if other, ok := first[e.sentEnvelope]; ok && other != there[p] {
			t.Errorf("envelope %d of sender %d is there for one recipient only", e.n, e.sender)
		}
		first[e.sentEnvelope] = there[p]
	}
}

// settle replaces an unknown fate by what an audit found.
func (e *entry) settle(t testing.TB, there bool) {
	t.Helper()
	switch {
	case there:
		e.fate = kept
	case e.fate == kept:
		t.Errorf("envelope %d of sender %d (%d bytes) was acknowledged and is not there", e.n, e.sender, e.size)
	case e.fate == sent:
		e.fate = lost
	case e.fate == asked:
		e.fate = gone
	}
}

// totals returns the totals that the relay must have according to the ledger.
func (l *ledger) totals() (t storage.Totals) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.entries {
		if e.fate == kept {
			t.Bytes, t.Messages = t.Bytes+e.size, t.Messages+1
		}
	}
	return t
}

// count returns how many messages have the fate f.
func (l *ledger) count(f fate) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.entries {
		if e.fate == f {
			n++
		}
	}
	return n
}
