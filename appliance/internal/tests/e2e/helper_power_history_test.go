//go:build slow

package e2e

import (
	"math"
	"sync"
	"testing"
)

// history is what the clients of a relay know about its mail, and since when. Times are positions in
// the record of the relay's disk.
type history struct {
	now func() int

	mu    sync.Mutex // guards items and what they point to
	items map[messageKey]*item
}

// item is a message or a webhook delivery.
type item struct {
	name             string
	arrival, removal change
}

// change is a request that changes the mail: when it was sent, and when it was answered.
type change struct{ sent, answered int }

const never = math.MaxInt

func newHistory(now func() int) *history {
	return &history{now: now, items: map[messageKey]*item{}}
}

// sending records that a client is about to send an item.
func (h *history) sending(name string, keys ...messageKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, k := range keys {
		h.items[k] = &item{name, change{h.now(), never}, change{never, never}}
	}
}

// accepted records that the relay has accepted an item.
func (h *history) accepted(keys ...messageKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, k := range keys {
		h.items[k].arrival.answered = h.now()
	}
}

// removing records that a client is about to remove items.
func (h *history) removing(keys ...messageKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, k := range keys {
		h.items[k].removal.sent = h.now()
	}
}

// removed records that the relay has removed items.
func (h *history) removed(keys ...messageKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, k := range keys {
		h.items[k].removal.answered = h.now()
	}
}

// countAccepted returns how many items the relay has accepted.
func (h *history) countAccepted() (n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, i := range h.items {
		if i.arrival.answered != never {
			n++
		}
	}
	return n
}

// compare checks what a relay has after a power cut.
func (h *history) compare(t testing.TB, cut int, found []messageKey) {
	t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	there := map[messageKey]bool{}
	for _, k := range found {
		i := h.items[k]
		switch {
		case i == nil:
			t.Errorf("the relay has something for %s that nobody sent", k.did)
		case there[k]:
			t.Errorf("%s is there twice", i.name)
		case i.arrival.sent >= cut:
			t.Errorf("%s is there before it was sent", i.name)
		case i.removal.answered <= cut:
			t.Errorf("%s is there again after it was removed", i.name)
		}
		there[k] = true
	}
	for k, i := range h.items {
		if i.arrival.answered <= cut && i.removal.sent >= cut && !there[k] {
			t.Errorf("%s was accepted and is lost", i.name)
		}
	}
}
