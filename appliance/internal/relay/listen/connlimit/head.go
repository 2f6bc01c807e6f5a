package connlimit

import (
	"crypto/tls"
	"io"
	"net"
	"runtime"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/footprint"
)

const (
	maxHeaders = footprint.MaxHeaders

	// maxAnnounced limits the bytes in which a request announces the names of its trailers. The server
	// makes a map of them, and the relay ignores it.
	maxAnnounced = 256

	// serverBuffer is the size of the buffer through which net/http reads.
	serverBuffer = 4 << 10

	// maxAhead limits how many bytes the server buffers behind the request that it reads.
	maxAhead = 512

	// maxUnread is how many more bytes of a refused request are read.
	maxUnread = 64 << 10
)

// LimitHeads returns a connection that an HTTP/1 server may read from. It refuses a request with more
// than maxHeaders header lines, or a long list of trailers, as soon as they have arrived. The server
// limits only their size in bytes, but parsed headers of a few bytes take thirty times as much memory,
// which a client could fill without ever ending the request.
//
// conn carries plain text, so it is a *tls.Conn for HTTPS.
func LimitHeads(conn net.Conn) net.Conn {
	head := &headConn{Conn: conn, reading: true}
	if secure, ok := conn.(*tls.Conn); ok {
		return secureHeadConn{head, secure}
	}
	return head
}

// headConn counts the lines of each request's head.
type headConn struct {
	net.Conn
	reading bool // a head is expected or incomplete
	lines   int  // complete lines of the head
	begun   bool // the current line has a character

	matched   int // characters of announcement that the current header begins with; -1 for another one
	announced int // bytes that follow it, in all headers of the head
}

// announcement begins the header that announces trailers.
const announcement = "trailer:"

// Read returns io.EOF after it has refused a request.
func (c *headConn) Read(p []byte) (int, error) {
	// While a handler runs, the server waits for one byte, to notice that the client has gone. This
	// needs a goroutine for each connection, whose stack must stay small.
	if len(p) == 1 {
		return c.Conn.Read(p)
	}
	return c.readPart(p)
}

func (c *headConn) readPart(p []byte) (int, error) {
	// The server reads heads through a buffer. What it buffers beyond the end of a request belongs
	// to the head of the next one, and is not counted.
	if len(p) <= serverBuffer {
		p = p[:min(len(p), maxAhead)]
		// A client that sends requests without a pause would keep a processor for 10 ms at a time. With
		// some hundred such connections, others would wait for seconds.
		runtime.Gosched()
	}
	n, err := c.Conn.Read(p)
	if c.reading && !c.count(p[:n]) {
		c.refuse()
		return 0, io.EOF
	}
	return n, err
}

// count reports whether the head may go on after part.
func (c *headConn) count(part []byte) bool {
	for _, b := range part {
		switch {
		case b == '\r':
		case b != '\n':
			if !c.countAnnounced(b) {
				return false
			}
			c.begun = true
		case c.begun:
			c.begun = false
			c.lines++
			if c.lines > 1+maxHeaders { // the first is the request line
				return false
			}
		case c.lines > 0: // an empty line ends the head
			c.reading = false
			return true
		}
	}
	return true
}

// countAnnounced reports whether the head may go on after b, the next character of a line.
func (c *headConn) countAnnounced(b byte) bool {
	continues := b == ' ' || b == '\t' // at the beginning of a line: the header of the line before
	if !c.begun && !continues {
		c.matched = 0
	}
	switch {
	case c.matched == len(announcement):
		c.announced++
	case c.matched >= 0 && b|0x20 == announcement[c.matched]|0x20:
		c.matched++
	default:
		c.matched = -1
	}
	return c.announced <= maxAnnounced
}

// expectHead begins to count the lines of the next head, or stops counting.
func (c *headConn) expectHead(next bool) {
	c.reading, c.lines, c.begun, c.matched, c.announced = next, 0, false, 0, 0
}

// refuse answers the request, and reads what the client is still sending, since otherwise the
// connection would be reset before the client has read the answer.
func (c *headConn) refuse() {
	const answer = "HTTP/1.1 431 Request Header Fields Too Large\r\nConnection: close\r\nContent-Type: application/json\r\n\r\n" +
		`{"error":"too many headers"}`
	if _, err := io.WriteString(c.Conn, answer); err != nil || c.CloseWrite() != nil || c.SetReadDeadline(time.Now().Add(unreadTimeout)) != nil {
		return
	}
	_, _ = io.CopyN(io.Discard, c.Conn, maxUnread)
}

// CloseWrite closes the writing side.
func (c *headConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// NetConn returns the connection inside.
func (c *headConn) NetConn() net.Conn { return c.Conn }

// secureHeadConn also tells the server about TLS.
type secureHeadConn struct {
	*headConn
	secure *tls.Conn
}

// ConnectionState returns the state of the TLS connection.
func (c secureHeadConn) ConnectionState() tls.ConnectionState { return c.secure.ConnectionState() }
