package journal

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"
)

// Keep is how long the ledger remembers a delivery, unless Limits.MaxAge is over a week: longer than a relay can claim
// that it waited.
const Keep = 8 * 24 * time.Hour

// keepUnverified is how long the ledger remembers a delivery with a bad signature: long enough for a lost acknowledgement.
// Anybody with the URL of a hook can send these, and must not fill its share.
const keepUnverified = time.Hour

const (
	maxIDBytes = 64 // bytes of the longest id of a delivery
	expirySize = 8  // bytes of a time
	markSize   = 8  // bytes for a target
	maxTargets = 8  // how many targets the ledger tells apart

	idValueSize = expirySize + shareSize + expirySize

	// maxLedgerEntryBytes is how many bytes one delivery can take: its id and its digest.
	maxLedgerEntryBytes = (1 + maxIDBytes + idValueSize) + MaxDigests*(1+sha256.Size+expirySize+maxTargets*markSize)
)

// ledger counts the bytes of the tree of ids and digests:
//
//	'i' <id>     -> expiry, the share that pays for the delivery, its time of receipt or 0 if it is unverified
//	'd' <digest> -> expiry, a mark for each target
//	'f'          -> see forgotten
//
// The stored expiry assumes a retention of Keep. Expire adds any extension from Limits.MaxAge, so that a changed limit
// applies to existing entries. The entries of version 1 have neither shares nor marks, and the entries of release 3 and
// earlier have no time of receipt.
type ledger struct {
	bytes     int64
	shares    shares
	forgotten forgotten
}

func idKey(id string) []byte           { return append([]byte{'i'}, id...) }
func digestKey(digest [32]byte) []byte { return append([]byte{'d'}, digest[:]...) }

func expiryValue(at time.Time) []byte {
	return binary.BigEndian.AppendUint64(nil, uint64(at.Add(Keep).UnixMilli()))
}

// expiryOf returns the expiry of an entry in Unix milliseconds, or 0 if the entry is too short.
func expiryOf(value []byte) int64 {
	if len(value) < expirySize {
		return 0
	}
	return int64(binary.BigEndian.Uint64(value))
}

// idValue returns the entry for the id of a delivery.
func idValue(e *Entry, at time.Time) []byte {
	received := max(e.latestDate().UnixMilli(), 1)
	if e.Unverified {
		at = at.Add(keepUnverified - Keep)
		received = 0
	}
	return binary.BigEndian.AppendUint64(append(expiryValue(at), shareOf(e).text()...), uint64(received))
}

// receivedOf returns when the delivery in the entry of an id was received, in Unix milliseconds. It returns 0 if the
// delivery is unverified. For an entry without that time it returns when the entry was written, which is no earlier.
func receivedOf(value []byte) int64 {
	if len(value) != idValueSize {
		return expiryOf(value) - Keep.Milliseconds()
	}
	return int64(binary.BigEndian.Uint64(value[expirySize+shareSize:]))
}

// Seen reports whether the ledger remembers a delivery with this id.
func (j *Journal) Seen(id string) (seen bool, err error) {
	err = j.view(func(t trees) error {
		seen = t.ledger.get(idKey(id)) != nil
		return nil
	})
	return seen, err
}

// Had reports whether a request with this digest waits for a target, or the ledger remembers that the
// target accepted one. A target that the ledger does not know counts as one that had the
// request, so that a repeat does not reach a program whose URL has changed.
func (j *Journal) Had(digest [32]byte, to string) (had bool, err error) {
	err = j.view(func(t trees) error {
		value := t.ledger.get(digestKey(digest))
		had = value != nil && marksOf(value).had(to)
		return nil
	})
	return had, err
}

// record writes an entry of the log into the ledger. Its age counts from at, or from the date of the delivery if that is
// later. The date is ignored if the signature check failed, since anybody may have sent the delivery. before is the entry
// as it was last recorded, or empty.
func (l *ledger) record(t tree, e, before *Entry, at time.Time) {
	if date := e.latestDate(); date.After(at) && !e.Unverified {
		at = date
	}
	if lacksID(t, e) {
		l.set(t, idKey(e.ID), idValue(e, at))
	}
	if e.isRepeat() {
		return
	}
	for _, digest := range e.Digests {
		l.recordDigest(t, digestKey(digest), e.targetsOf(digest), before.targetsOf(digest), at)
	}
}

// lacksID reports whether the entry for the id of a delivery is missing or out of date.
func lacksID(t tree, e *Entry) bool {
	old := t.get(idKey(e.ID))
	lacksReceipt := receivedOf(old) == 0 || len(old) != idValueSize
	isOutdated := lacksReceipt && !e.Unverified
	return old == nil || isOutdated
}

// freshTime is how long an entry of a digest needs no renewal, which would cost the next commit a scattered write.
const freshTime = time.Minute

func (l *ledger) recordDigest(entries tree, key []byte, targets, before []Target, at time.Time) {
	old := entries.get(key)
	m := marksOf(old)
	if old == nil || len(m) > 0 { // otherwise it is of version 1, and every target had the request
		for _, t := range targets {
			// Deliveries of one event share their marks. One that had already failed must not clear a mark that another has set.
			hadFailed := slices.ContainsFunc(before, func(b Target) bool { return b.To == t.To && !b.withholdsRepeats() })
			if !hadFailed || t.withholdsRepeats() || m.index(t.To) < 0 {
				m = m.update(t)
			}
		}
		if !m.any() {
			l.set(entries, key, nil)
			return
		}
	}
	isFresh := at.Add(Keep).Sub(time.UnixMilli(expiryOf(old))).Abs() < freshTime
	if !isFresh || !bytes.Equal(m, marksOf(old)) {
		l.set(entries, key, append(expiryValue(at), m...))
	}
}

// set writes an entry, or removes it if value is nil.
func (l *ledger) set(t tree, key, value []byte) {
	if old := t.get(key); old != nil {
		l.add(key, old, -1)
	}
	if value != nil {
		l.add(key, value, 1)
	}
	t.set(key, value)
}

// add counts an entry that is added, or removed if sign is -1.
func (l *ledger) add(key, value []byte, sign int64) {
	l.bytes += sign * int64(len(key)+len(value))
	if s, ok := parseShare(value); ok && key[0] == 'i' {
		l.shares.change(s.hook, sign*int64(s.bytes))
	}
}

// marks say which targets have had a request. Each has the start of the hash of a target, and
// then 1 if the target accepted the request, or waits for it, or if it was superseded or dropped. They have 0 if the
// target refused the request, or if it was skipped.
type marks []byte

// marksOf returns a copy of the marks in an entry of the ledger, which may be nil.
func marksOf(value []byte) marks {
	return bytes.Clone(value[min(expirySize, len(value)):])
}

// had reports whether a target has had the request. A target without a mark has had it if any
// other has, and so has every target if there are no marks at all.
func (m marks) had(to string) bool {
	if i := m.index(to); i >= 0 {
		return m[i+markSize-1] == 1
	}
	return len(m) == 0 || m.any()
}

// any reports whether any target has had the request.
func (m marks) any() bool {
	for i := markSize - 1; i < len(m); i += markSize {
		if m[i] == 1 {
			return true
		}
	}
	return false
}

// update returns the marks after a change at one target. There is room for maxTargets,
// and the others are left out.
func (m marks) update(t Target) marks {
	i := m.index(t.To)
	if t.State == Repeat || i < 0 && len(m) == maxTargets*markSize {
		return m
	}
	if i < 0 {
		i, m = len(m), append(m, mark(t.To)...)
	}
	m[i+markSize-1] = 0
	if t.withholdsRepeats() {
		m[i+markSize-1] = 1
	}
	return m
}

func (m marks) index(to string) int {
	for i := 0; i+markSize <= len(m); i += markSize {
		if bytes.Equal(m[i:i+markSize-1], mark(to)[:markSize-1]) {
			return i
		}
	}
	return -1
}

func mark(to string) []byte {
	sum := sha256.Sum256([]byte(to))
	return append(sum[:markSize-1:markSize-1], 0)
}

// share is the ledger space that a delivery takes, including its digests, and the hook that is charged for it. It is
// stored in the id's entry.
type share struct{ hook, bytes uint32 }

const shareSize = 4 + 4

func shareOf(e *Entry) share {
	digest := 1 + sha256.Size + expirySize + min(len(e.Targets), maxTargets)*markSize
	return share{hookNumber(e.HookHash), uint32(len(idKey(e.ID)) + idValueSize + len(e.Digests)*digest)}
}

// hookNumber returns a 32-bit hash of a hook. Hooks that collide share one quota.
func hookNumber(hookHash string) uint32 {
	sum := sha256.Sum256([]byte(hookHash))
	return binary.BigEndian.Uint32(sum[:])
}

func (s share) text() []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, s.hook), s.bytes)
}

// parseShare returns the share in an entry of an id.
func parseShare(value []byte) (s share, ok bool) {
	if len(value) < expirySize+shareSize {
		return s, false
	}
	return share{binary.BigEndian.Uint32(value[expirySize:]), binary.BigEndian.Uint32(value[expirySize+4:])}, true
}

// shares counts the bytes of each hook in the ledger or in the log.
type shares map[uint32]int64

func (s shares) change(hook uint32, bytes int64) {
	s[hook] += bytes
	if s[hook] == 0 {
		delete(s, hook)
	}
}
