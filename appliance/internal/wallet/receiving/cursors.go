package receiving

import (
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// cursorLifetime is how long fetches begin at a cursor, before one reads the whole mailbox again. A relay that was restored
// from a backup may file new mail before that cursor.
const cursorLifetime = time.Hour

// cursor is where the next fetch from a mailbox begins.
type cursor struct {
	after string    // the id of a message, or "" for the start
	since time.Time // when the last fetch from the start began
	// isUnmarked means that the relay has not been told yet that the parts before the cursor are saved.
	isUnmarked bool
	// unsaved is what is left before the cursor, if the disk had no room for that list.
	unsaved *inbox.Left
}

// cursors has a cursor for each mailbox. A nil one remembers nothing.
type cursors struct {
	mu        sync.Mutex // guards all below
	ofMailbox map[string]cursor
	expired   time.Time // cursors from before this time are not used
}

// take returns the cursor of a mailbox if resume is set, and else its start. It forgets the cursor, so the fetch after a
// failure begins at the start.
func (p *cursors) take(mailbox string, resume bool, now time.Time) cursor {
	start := cursor{since: now}
	if p == nil {
		return start
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	last, ok := p.ofMailbox[mailbox]
	delete(p.ofMailbox, mailbox)
	if !ok || !resume || now.Sub(last.since) > cursorLifetime || last.since.Before(p.expired) {
		return start
	}
	return last
}

// put remembers a cursor, unless it is the start.
func (p *cursors) put(mailbox string, next cursor) {
	if p == nil || next.after == "" {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ofMailbox == nil {
		p.ofMailbox = map[string]cursor{}
	}
	p.ofMailbox[mailbox] = next
}

// expire makes the next fetches begin at the start, because a message that has stayed there may now be one to remove.
func (p *cursors) expire(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expired = now
}

// isEmpty reports whether no fetch has left a message at a relay.
func (p *cursors) isEmpty() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.ofMailbox) == 0
}
