// Package connlimit limits how many connections are open, how slow they may be, and what a client can
// make the server hold before a handler runs.
//
// A slow client is served for as long as bytes move and connections are free. The package does not
// know what a request asks for.
package connlimit

import (
	"math"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// Limiter caps the number of open connections. At the cap, a new one replaces another:
//
//  1. Normally the one that has been idle longest or, if none has been idle for two seconds, the
//     slowest one that is waiting for its client, and has done so for membudget.Grace in all.
//  2. If a source has more than eight connections, then one of the source with the most, at any age.
//     New connections of that source replace its own as in 1, or are refused.
//
// A connection that waits for something else, such as mail, stays open, and that time does not
// count for its speed. If no connection can be closed, a new one waits, and later ones wait in the
// kernel's backlog. But a connection above the limit of its source or listener is refused at once,
// so that it does not block the others.
type Limiter struct {
	max      int
	sourceOf func(net.Addr) string // "" if the address identifies no source

	mu         sync.Mutex // guards the rest, and the state of each Conn
	open       map[*Conn]struct{}
	used       quota.Usage            // connections, by source and by listener
	handshakes map[string]*handshakes // the handshakes of each source
	changed    *sync.Cond             // signals that a connection was closed, became idle, or may now be closed
}

// New returns a Limiter for max connections, of which each source may use a quarter. A
// connection for whose address sourceOf returns "" counts towards no source.
func New(max int, sourceOf func(net.Addr) string) *Limiter {
	l := &Limiter{max: max, sourceOf: sourceOf, open: map[*Conn]struct{}{}, used: quota.Usage{}, handshakes: map[string]*handshakes{}}
	l.changed = sync.NewCond(&l.mu)
	return l
}

// SourceShare returns the limit of one source: a quarter of all connections.
func (l *Limiter) SourceShare(name string) quota.Limit {
	return quota.Limit{Name: name, Max: int64(max(l.max/4, 1))}
}

// ListenerShare returns the limit of a listener that may not use all connections: half of them.
func (l *Limiter) ListenerShare(name string) quota.Limit {
	return quota.Limit{Name: name, Max: int64(max(l.max/2, 1))}
}

// Announced returns the name of the client at an address that a PROXY header announces. It is "" for
// one that shares its address with others. It never refuses a connection.
func (l *Limiter) Announced(client net.Addr) (name string, ok bool) { return l.sourceOf(client), true }

// admit waits until conn may be open. It reports false if conn is above one of its limits, or
// if the listener was closed while conn had to wait.
func (l *Limiter) admit(conn *Conn, closed *bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, limit := range conn.limits {
		if !l.makeSpace(limit) {
			return false
		}
	}
	for len(l.open) >= l.max {
		largest := l.largestSource(conn.source)
		if largest != "" && largest == conn.source {
			if !l.evict(largest) {
				return false
			}
			break
		}
		// A young connection of the largest source is not spared: an attacker with several sources could
		// keep all connections young.
		if largest != "" && l.closeOne(largest, 0, 0) || l.evict("") {
			break
		}
		if *closed {
			return false
		}
		wake := time.AfterFunc(idleGrace/4, l.changed.Broadcast)
		l.changed.Wait()
		wake.Stop()
	}
	conn.idleSince = time.Now()
	l.open[conn] = struct{}{}
	l.used.Add(1, conn.limits...)
	return true
}

// CountTo counts conn towards a source that is known only after the connection was accepted. An
// earlier source no longer counts it, and "" is no source. It reports false if the source is at its
// limit, or if conn has been closed. conn may be nil.
func (conn *Conn) CountTo(source string) bool {
	if conn == nil {
		return true
	}
	l := conn.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, open := l.open[conn]; !open {
		return false
	}
	if source == conn.source {
		return true
	}
	if source != "" && !l.makeSpace(l.SourceShare(source)) {
		return false
	}
	l.used.Add(-1, conn.limits...)
	conn.setSource(source)
	l.used.Add(1, conn.limits...)
	return true
}

// setSource replaces the limit of the source that conn counts towards. The caller updates the usage.
func (conn *Conn) setSource(source string) {
	old := conn.source
	conn.limits = slices.DeleteFunc(slices.Clone(conn.limits), func(l quota.Limit) bool { return old != "" && l.Name == old })
	conn.source = source
	if source != "" {
		conn.limits = append(conn.limits, conn.limiter.SourceShare(source))
	}
}

// makeSpace reports whether one more connection fits below limit. If necessary it closes one.
func (l *Limiter) makeSpace(limit quota.Limit) bool {
	return l.used.Allows(1, limit) || l.evict(limit.Name)
}

// remove stops counting conn. It does nothing if conn is not counted.
func (l *Limiter) remove(conn *Conn) {
	if _, open := l.open[conn]; !open {
		return
	}
	delete(l.open, conn)
	if conn.closed != nil {
		close(conn.closed)
	}
	l.used.Add(-1, conn.limits...)
	if conn.http2 != nil {
		l.endHTTP2(conn.http2)
	}
	l.changed.Broadcast()
}

const (
	// idleGrace is how long a connection may be idle before it can be closed for another.
	idleGrace = 2 * time.Second

	// fairShare is how many connections a source may have without being treated as the largest
	// one. A browser opens six.
	fairShare = 8
)

// largestSource returns the source with the most connections if they are more than fairShare, and ""
// otherwise. The source of the new connection, which may be "", wins a tie.
func (l *Limiter) largestSource(ofNew string) (largest string) {
	open := map[string]int{}
	for conn := range l.open {
		open[conn.source]++
	}
	delete(open, "")
	count := fairShare
	if open[ofNew] > count {
		largest, count = ofNew, open[ofNew]
	}
	for source, n := range open {
		if n > count {
			largest, count = source, n
		}
	}
	return largest
}

// evict closes one connection that counts towards the limit of that name, or any if the name is
// "". It reports false if no connection may be closed.
func (l *Limiter) evict(limit string) bool {
	return l.closeOne(limit, idleGrace, membudget.Grace)
}

// closeOne closes the connection that has been idle longest, at least for idle, or else the slowest
// of those that have waited for their clients for at least waited.
func (l *Limiter) closeOne(limit string, idle, waited time.Duration) bool {
	conn := l.longestIdle(limit, idle)
	if conn == nil {
		conn = l.slowest(limit, waited)
	}
	if conn == nil {
		return false
	}
	l.remove(conn)
	_ = conn.socketConn.Close() // the server notices at its next read or write
	return true
}

// longestIdle returns the connection that has been idle longest, or nil if none has been idle
// for the grace.
func (l *Limiter) longestIdle(limit string, grace time.Duration) (longest *Conn) {
	for conn := range l.open {
		if conn.busy() || !conn.countsTowards(limit) {
			continue
		}
		if longest == nil || conn.idleSince.Before(longest.idleSince) {
			longest = conn
		}
	}
	if longest == nil || time.Since(longest.idleSince) < grace {
		return nil
	}
	return longest
}

// slowest returns the slowest connection that is waiting for its client, or nil if no such
// connection has waited for the grace, in all.
func (l *Limiter) slowest(limit string, grace time.Duration) (slowest *Conn) {
	least := math.Inf(1)
	for conn := range l.open {
		waited, waiting := conn.waits.read()
		if !conn.busy() || !waiting || waited < grace || !conn.countsTowards(limit) {
			continue
		}
		if speed := conn.speed(waited); slowest == nil || speed < least {
			slowest, least = conn, speed
		}
	}
	return slowest
}
