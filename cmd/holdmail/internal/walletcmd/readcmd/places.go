package readcmd

import (
	"sync"
	"time"
)

// placeLife is how long fetches begin at a place, before one reads the whole mailbox again. A relay that was restored
// from a backup may file new mail before that place.
const placeLife = time.Hour

// place is where the next fetch from a mailbox begins.
type place struct {
	after string    // the id of a message, or "" for the start
	since time.Time // of the last fetch from the start
}

// places has a place for each mailbox. A nil one remembers nothing.
type places struct {
	mu        sync.Mutex // guards all below
	ofMailbox map[string]place
	expired   time.Time // places from before it are not used
}

// take returns the place of a mailbox if resume is set, and else its start. It forgets the place, so the fetch after a
// failure begins at the start.
func (p *places) take(mailbox string, resume bool, now time.Time) place {
	start := place{since: now}
	if p == nil {
		return start
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	last, ok := p.ofMailbox[mailbox]
	delete(p.ofMailbox, mailbox)
	if !ok || !resume || now.Sub(last.since) > placeLife || last.since.Before(p.expired) {
		return start
	}
	return last
}

// put remembers a place, unless it is the start.
func (p *places) put(mailbox string, next place) {
	if p == nil || next.after == "" {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ofMailbox == nil {
		p.ofMailbox = map[string]place{}
	}
	p.ofMailbox[mailbox] = next
}

// expire makes the next fetches begin at the start, because a message that has stayed there may now be one to remove.
func (p *places) expire(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expired = now
}

// isEmpty reports whether no fetch has left a message at a relay.
func (p *places) isEmpty() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.ofMailbox) == 0
}
