package connlimit

import (
	"context"
	"errors"
)

// maxHandshakes is how many TLS handshakes of one source run at the same time. Others of the source
// wait. A handshake takes a hundred times as much of the processor as a small request, so a flood of
// them would delay the handshakes of other sources.
const maxHandshakes = 8

// handshakes tracks the TLS handshakes of one source.
type handshakes struct {
	running chan struct{} // has an element for each
	users   int           // running and waiting; guarded by the limiter's lock
}

// BeginHandshake waits until a TLS handshake may begin on conn. It returns an error if ctx ends or conn
// is closed before that. The caller must call end after the handshake. conn may be nil.
func (conn *Conn) BeginHandshake(ctx context.Context) (end func(), err error) {
	if conn == nil {
		return func() {}, nil
	}
	source, closed, h := conn.joinHandshakes()
	select {
	case h.running <- struct{}{}:
		return func() { <-h.running; conn.limiter.leaveHandshakes(source) }, nil
	case <-closed:
		err = errors.New("closed for another connection")
	case <-ctx.Done():
		err = ctx.Err()
	}
	conn.limiter.leaveHandshakes(source)
	return nil, err
}

// joinHandshakes returns the handshakes that conn must wait for, and a channel that is closed with conn.
func (conn *Conn) joinHandshakes() (source string, closed <-chan struct{}, h *handshakes) {
	l := conn.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	conn.closed = make(chan struct{})
	if _, open := l.open[conn]; !open {
		close(conn.closed)
	}
	h = l.handshakes[conn.source]
	if h == nil {
		limit := maxHandshakes
		if conn.source == "" {
			limit = l.max // they come from many clients
		}
		h = &handshakes{running: make(chan struct{}, limit)}
		l.handshakes[conn.source] = h
	}
	h.users++
	return conn.source, conn.closed, h
}

func (l *Limiter) leaveHandshakes(source string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.handshakes[source]
	h.users--
	if h.users == 0 {
		delete(l.handshakes, source)
	}
}
