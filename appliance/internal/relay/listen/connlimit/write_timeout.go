package connlimit

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// StallTimeout is how long a connection may stand still, without a byte moving.
	StallTimeout = 30 * time.Second

	maxUnsent     = 128 << 10 // bytes that the kernel buffers for a peer before a write waits
	checksPerWait = 4         // how often a waiting write is checked within the timeout
)

// Listen listens on a TCP address. The listener is for EndStalled.
func Listen(ctx context.Context, address string) (net.Listener, error) {
	config := net.ListenConfig{
		// Accepted connections inherit this option. Without it the kernel buffers megabytes for
		// each slow reader.
		Control: func(_, _ string, raw syscall.RawConn) error {
			var set error
			err := raw.Control(func(fd uintptr) {
				set = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent)
			})
			return errors.Join(err, set)
		},
		KeepAlive: -1, // EndStalled sets it
	}
	config.SetMultipathTCP(false) // its sockets support neither the option nor SIOCOUTQ
	return config.Listen(ctx, "tcp", address)
}

// EndStalled returns a listener for the connections of inner, which must be TCP or Unix. They may
// be as slow as they like, but fail after the timeout if no byte moves.
func EndStalled(inner net.Listener, timeout time.Duration) net.Listener {
	return stallListener{inner, timeout}
}

// keepAlive finds clients that have gone without a word, within two minutes.
func keepAlive() net.KeepAliveConfig {
	return net.KeepAliveConfig{Enable: true, Idle: time.Minute, Interval: 15 * time.Second, Count: 4}
}

type stallListener struct {
	net.Listener
	timeout time.Duration
}

// Accept waits for the next connection.
func (l stallListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	s := conn.(socket)
	raw, err := s.SyscallConn()
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetKeepAliveConfig(keepAlive()) // the stall timeout works without it
	}
	return &socketConn{stallConn{s, l.timeout, func() int { return unacknowledged(raw) }}, s}, nil
}

// unacknowledged returns how many written bytes the peer has not acknowledged.
func unacknowledged(raw syscall.RawConn) (bytes int) {
	_ = raw.Control(func(fd uintptr) { // fails on a closed connection, as the next write does
		bytes, _ = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ)
	})
	return bytes
}

// stallConn is a connection whose writes may take any time while the peer accepts bytes, and
// fail once it has accepted none for the timeout. It has no ReadFrom, which would bypass Write.
type stallConn struct {
	net.Conn
	timeout        time.Duration
	unacknowledged func() (bytes int)
}

// Write returns once the kernel has all of p, or the peer stalls. It sets the write deadline.
func (c stallConn) Write(p []byte) (written int, err error) {
	moved := time.Now()
	for {
		before := c.unacknowledged()
		if err := c.SetWriteDeadline(time.Now().Add(c.timeout / checksPerWait)); err != nil {
			return written, err
		}
		n, err := c.Conn.Write(p[written:])
		written += n
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return written, err
		}
		// On a lossy link the peer may acknowledge retransmitted bytes for a long time before
		// the kernel accepts more, so acknowledgements count as well.
		if n > 0 || c.unacknowledged() < before {
			moved = time.Now()
		} else if time.Since(moved) >= c.timeout {
			return written, err
		}
	}
}

// socket is a TCP or Unix connection.
type socket interface {
	net.Conn
	syscall.Conn
	CloseWrite() error
}

// socketConn is a stallConn with CloseWrite.
type socketConn struct {
	stallConn
	socket socket
}

// CloseWrite closes the writing side. The server does so first after a refusal, so that the client
// can read the refusal before the connection is reset.
func (c *socketConn) CloseWrite() error { return c.socket.CloseWrite() }
