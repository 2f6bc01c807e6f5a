package journal

import (
	"bytes"
	"crypto/sha256"
)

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
	if t.Known || t.State == Waiting || t.State == Accepted || t.State == Superseded || t.State == Dropped {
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
