// Package live pushes envelopes to recipients that are connected by WebSocket.
//
// It stores nothing, and does not know who may connect.
package live

import (
	"context"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// Hub has the sessions of all recipients. It is safe for concurrent use.
type Hub struct {
	max     int
	closed  context.Context
	close   context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex                     // guards the rest, and sending to the queues of sessions
	sessions map[string]map[string]*session // by box and key
	usage    quota.Usage
}

// NewHub returns a Hub for at most max sessions.
func NewHub(max int) *Hub {
	h := &Hub{max: max, sessions: map[string]map[string]*session{}, usage: quota.Usage{}}
	h.closed, h.close = context.WithCancel(context.Background())
	return h
}

// Max returns how many sessions there may be.
func (h *Hub) Max() int { return h.max }

// Close ends all sessions and waits for them.
func (h *Hub) Close() {
	h.mu.Lock()
	h.close()
	h.mu.Unlock()
	h.running.Wait()
}

// Envelope is something to push.
type Envelope struct {
	// Open returns the bytes, once for each session.
	Open func(context.Context) (io.Reader, error)
	// Received is called for each client that confirms the envelope.
	Received func()
	// Done is called when all sessions have finished with the envelope.
	Done func()
}

// push is an envelope in the queues of some sessions.
type push struct {
	Envelope
	waiting atomic.Int32 // sessions
}

func (p *push) finish() {
	if p.waiting.Add(-1) == 0 {
		p.Done()
	}
}

// Push queues an envelope for the sessions of a recipient, except those that are far behind. It does not block. It
// reports whether there was a session; otherwise e.Done is not called.
func (h *Hub) Push(box string, e Envelope) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	ready := slices.DeleteFunc(slices.Collect(maps.Values(h.sessions[box])), func(s *session) bool { return len(s.queue) == cap(s.queue) })
	p := &push{Envelope: e}
	p.waiting.Store(int32(len(ready)))
	for _, s := range ready {
		s.queue <- p
	}
	return len(ready) > 0
}

// Has reports whether a recipient has a session.
func (h *Hub) Has(box string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.sessions[box]) > 0
}

// maxPerBox is how many sessions one recipient may have.
const maxPerBox = 10

// admit counts a session towards its limits until release is called.
func (h *Hub) admit(c Client) (release func(), err error) {
	limits := append([]quota.Limit{{Name: "all", Max: int64(h.max)}, {Name: "box " + c.Box, Max: maxPerBox}}, c.Limits...)
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.closed.Err() != nil:
		return nil, openpayload.Unavailable.Errorf("this relay is stopping")
	case !h.usage.Allows(1, limits...):
		return nil, openpayload.RateLimited.Errorf("too many live connections")
	}
	h.usage.Add(1, limits...)
	h.running.Add(1)
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.usage.Add(-1, limits...)
		h.running.Done()
	}, nil
}

// join lets a session get envelopes, in place of an older one with the same key.
func (h *Hub) join(s *session) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sessions[s.Box] == nil {
		h.sessions[s.Box] = map[string]*session{}
	}
	if old := h.sessions[s.Box][s.Key]; old != nil {
		old.end()
	}
	h.sessions[s.Box][s.Key] = s
}

// leave undoes join, and gives up the envelopes that the session has not sent.
func (h *Hub) leave(s *session) {
	h.mu.Lock()
	if h.sessions[s.Box][s.Key] == s {
		delete(h.sessions[s.Box], s.Key)
	}
	if len(h.sessions[s.Box]) == 0 {
		delete(h.sessions, s.Box)
	}
	h.mu.Unlock()
	close(s.queue)
	for p := range s.queue {
		p.finish()
	}
}
