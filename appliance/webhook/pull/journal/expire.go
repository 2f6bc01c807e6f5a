package journal

import (
	"bytes"
	"iter"
	"maps"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/appliance/internal/hookage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// roomParts says how much of a full log Save empties at once: 1/roomParts of it. It then has
// room for a while, and need not look for settled deliveries each time.
const roomParts = 64

// Expire removes the entries of the ledger that are a day older than MaxAge and at least eight days old,
// and the settled deliveries that have been in the log for too long. now must not come from a clock that
// may have jumped ahead.
func (j *Journal) Expire(now time.Time) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := j.commitRecent(); err != nil {
		return err
	}
	var old, entries [][]byte
	err := j.view(func(tx *bbolt.Tx) error {
		for key, h := range settled(boltfile.TreeOf(tx, logTree)) {
			if now.Sub(h.arrived) >= j.limits.LogAge {
				old = append(old, bytes.Clone(key))
			}
		}
		entries = expired(boltfile.TreeOf(tx, ledgerTree), now, max(j.MaxAge()-hookage.Default, 0))
		return nil
	})
	if err != nil || len(old)+len(entries) == 0 {
		return err
	}
	return j.change(func(t trees) error {
		if err := j.ledger.forget(t.ledger, entries, now); err != nil {
			return err
		}
		return j.remove(t, old)
	})
}

// expired returns the keys of the ledger that are expired at now. Entries last longer than their expiry says,
// except for the entries of unverified deliveries.
func expired(ledger boltfile.Tree, now time.Time, longer time.Duration) (keys [][]byte) {
	c := ledger.Cursor()
	for key, value := c.First(); key != nil; key, value = c.Next() {
		at := now.Add(-longer)
		if key[0] == 'i' && receivedOf(value) == 0 {
			at = now
		}
		if expiryOf(value) <= at.UnixMilli() && string(key) != forgottenKey {
			keys = append(keys, bytes.Clone(key))
		}
	}
	return keys
}

// settled yields the keys and heads of the deliveries that do not wait, oldest first.
func settled(log boltfile.Tree) iter.Seq2[[]byte, head] {
	return func(yield func([]byte, head) bool) {
		c := log.Cursor()
		for key, record := c.First(); key != nil; key, record = c.Next() {
			if h := parseHead(record); !h.waits && !yield(key, h) {
				return
			}
		}
	}
}

// makeRoom removes the oldest settled deliveries if the log is too large. It begins with the hooks
// that take more than an equal part, so that a flood of one leaves the deliveries of the others.
func (j *Journal) makeRoom(t trees) error {
	if j.log.bytes <= j.limits.LogBytes {
		return nil
	}
	max := j.limits.LogBytes - j.limits.LogBytes/roomParts
	if err := j.removeOldest(t, max, max/int64(len(j.log.shares.bytes))); err != nil {
		return err
	}
	return j.removeOldest(t, max, 0)
}

// removeOldest removes the oldest settled deliveries until the log has at most max bytes. It leaves the deliveries of
// hooks that take at most part.
func (j *Journal) removeOldest(t trees, max, part int64) error {
	total, taken := j.log.bytes, maps.Clone(j.log.shares.bytes)
	var oldest [][]byte
	for key, h := range settled(t.log) {
		if total <= max {
			break
		}
		if taken[h.hook] > part {
			total, taken[h.hook] = total-h.bytes, taken[h.hook]-h.bytes
			oldest = append(oldest, bytes.Clone(key))
		}
	}
	return j.remove(t, oldest)
}

// remove removes deliveries from the log. The ledger keeps their ids and digests.
func (j *Journal) remove(t trees, keys [][]byte) error {
	for _, key := range keys {
		j.log.subtract(parseHead(t.log.Get(key)))
		if err := t.log.Delete(key); err != nil {
			return err
		}
		if err := t.requests.Delete(key); err != nil {
			return err
		}
	}
	return nil
}
