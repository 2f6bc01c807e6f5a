package journal

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// forgotten says up to which time of receipt the ledger may have forgotten deliveries, in Unix milliseconds.
//
// Its ledger entry is an expiry of 0, followed by both fields. An older release, which expires entries without updating
// this one, therefore deletes it too, so it is never stale.
type forgotten struct {
	newest int64 // the latest receipt that was recorded as forgotten, or 0
	bound  int64 // an upper bound for what earlier releases forgot unrecorded; 0 if none has used the file
}

const (
	forgottenKey  = "f"
	forgottenSize = 3 * expirySize

	// clockUnsetMillis is a Unix time before the first release: 2025. An earlier clock was never set.
	clockUnsetMillis = 1735689600000
)

// Forgotten returns a time of receipt up to which the ledger may have forgotten deliveries. A delivery of that time or
// before could be a replay. here and there are the time by the clocks of this computer and of the relay.
//
// Earlier releases did not record what they expired. Such deliveries are older than every remaining entry, and were at
// least eight days old at the first call of Forgotten. Forgotten saves that bound, and lowers it if the clocks turn out to
// have been ahead.
func (j *Journal) Forgotten(here, there time.Time) time.Time {
	j.mu.Lock()
	defer j.mu.Unlock()
	// One clock that is behind, or a relay that lies, must not lower the result permanently.
	now := max(here.UnixMilli(), there.UnixMilli())
	f := &j.ledger.forgotten
	if bound := now - Keep.Milliseconds(); now > clockUnsetMillis && bound < f.bound {
		f.bound = bound
		_ = j.change(committed, func(t trees) error { // after an error the file has a later bound, which is safe
			t.ledger.set([]byte(forgottenKey), f.text())
			return nil
		})
	}
	usual := here.Add(-Keep).UnixMilli()
	if f.newest > now { // both clocks were ahead; the time would block all real deliveries
		return time.UnixMilli(usual)
	}
	return time.UnixMilli(max(f.newest, min(f.bound, usual)))
}

// Since returns the time from which the ledger has known all deliveries: a week before its creation, because pull accepted
// deliveries of that age then. An older delivery may have been handed over with another journal.
func (j *Journal) Since() time.Time { return j.since }

// loadSince loads j.since. It saves a new value if the file has none, or if the saved one came from a clock that was ahead.
func (j *Journal) loadSince(head boltfile.Tree, now time.Time) error {
	j.since = now.AddDate(1000, 0, 0) // unknown
	if saved := head.Get(sinceKey); len(saved) == expirySize {
		j.since = time.UnixMilli(expiryOf(saved))
	}
	began := now.Add(-hookage.Default)
	if now.UnixMilli() < clockUnsetMillis || !began.Before(j.since) {
		return nil
	}
	j.since = began
	return head.Put(sinceKey, binary.BigEndian.AppendUint64(nil, uint64(began.UnixMilli())))
}

// forget removes entries, and advances forgotten.newest to their latest time of receipt. It also overwrites a value that
// lies in the future.
func (l *ledger) forget(t tree, keys [][]byte, now time.Time) {
	var newest int64
	for _, key := range keys {
		if key[0] == 'i' {
			newest = max(newest, receivedOf(t.get(key)))
		}
		l.set(t, key, nil)
	}
	f := &l.forgotten
	replacesFuture := newest > 0 && f.newest > now.UnixMilli()
	if newest > f.newest || replacesFuture {
		f.newest = newest
		t.set([]byte(forgottenKey), f.text())
	}
}

// loadForgotten reads the entry at forgottenKey, and writes it if the file has none.
func (l *ledger) loadForgotten(tree boltfile.Tree, isNew bool) error {
	if value := tree.Get([]byte(forgottenKey)); len(value) == forgottenSize {
		l.forgotten = forgotten{int64(binary.BigEndian.Uint64(value[expirySize:])), int64(binary.BigEndian.Uint64(value[2*expirySize:]))}
		return nil
	}
	if !isNew {
		l.forgotten.bound = oldestEntry(tree)
	}
	return tree.Put([]byte(forgottenKey), l.forgotten.text())
}

// oldestEntry returns the earliest expiry of any id, minus Keep, or math.MaxInt64 if the ledger has no id. That bounds
// what the ledger has forgotten: entries expire in this order, and none is dated before its delivery was received.
func oldestEntry(tree boltfile.Tree) int64 {
	oldest := int64(math.MaxInt64)
	c := tree.Cursor()
	for key, value := c.First(); key != nil; key, value = c.Next() {
		if key[0] == 'i' && len(value) >= expirySize {
			oldest = min(oldest, expiryOf(value)-Keep.Milliseconds())
		}
	}
	return oldest
}

func (f forgotten) text() []byte {
	value := binary.BigEndian.AppendUint64(make([]byte, expirySize), uint64(f.newest))
	return binary.BigEndian.AppendUint64(value, uint64(f.bound))
}
