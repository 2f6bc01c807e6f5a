package connlimit

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"
)

// connectTCP returns both ends of a TCP connection to a listener with the given timeout.
func connectTCP(t testing.TB, timeout time.Duration) (server *socketConn, client net.Conn) {
	t.Helper()
	inner, err := Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := EndStalled(inner, timeout)
	defer l.Close()
	client, err = net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	if err := client.(*net.TCPConn).SetReadBuffer(32 << 10); err != nil {
		t.Fatal(err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { accepted.Close() })
	return accepted.(*socketConn), client
}

func TestAWriteToASlowReaderMayTakeLongerThanTheTimeout(t *testing.T) {
	t.Parallel()
	const (
		bytes, size = 4 << 20, 128 << 10
		every       = 100 * time.Millisecond // the write then takes 3.2 seconds
		timeout     = 2 * time.Second
	)
	server, client := connectTCP(t, timeout)
	read := make(chan error, 1)
	go func() { read <- readSlowly(client, bytes, size, every) }()

	start := time.Now()
	n, err := server.Write(make([]byte, bytes))
	if took := time.Since(start); took < timeout {
		t.Errorf("the write took %v, want more than %v: the reader is too fast for this test", took, timeout)
	}
	if n != bytes || err != nil {
		t.Errorf("Write = %d, %v; want all %d bytes", n, err, bytes)
	}
	server.Close() // this ends the reader even if bytes are missing
	if err := <-read; err != nil {
		t.Errorf("reading: %v", err)
	}
}

// scriptedConn is a connection whose writes all last until the deadline. For each of them it says how
// many bytes the kernel accepts, and how many the peer acknowledges. After that both are 0.
type scriptedConn struct {
	net.Conn
	deadline     time.Time
	accepted     []int
	acknowledged []int
	unsent       int // bytes that the peer has not acknowledged
}

func (c *scriptedConn) SetWriteDeadline(t time.Time) error { c.deadline = t; return nil }

func (c *scriptedConn) Write(p []byte) (int, error) {
	time.Sleep(time.Until(c.deadline))
	n := min(len(p), next(&c.accepted))
	c.unsent += n - next(&c.acknowledged)
	if n == len(p) {
		return n, nil
	}
	return n, os.ErrDeadlineExceeded
}

// next removes the first number from a script and returns it, or 0 at the end.
func next(script *[]int) (n int) {
	if len(*script) > 0 {
		n, *script = (*script)[0], (*script)[1:]
	}
	return n
}

func TestAWriteFailsAfterTheTimeoutWithoutProgress(t *testing.T) {
	const timeout = 4 * time.Second // a write is checked every second
	for _, tt := range []struct {
		name                   string
		accepted, acknowledged []int
		written                int
		after                  time.Duration
		err                    error
	}{
		{"all accepted at once", []int{10}, nil, 10, 1 * time.Second, nil},
		{"no byte", nil, nil, 0, 4 * time.Second, os.ErrDeadlineExceeded},
		{"one byte just before the timeout", []int{0, 0, 0, 1}, nil, 1, 8 * time.Second, os.ErrDeadlineExceeded},
		{"slow to the end", []int{0, 0, 3, 0, 0, 0, 3, 0, 0, 4}, nil, 10, 10 * time.Second, nil},
		{"acknowledgements only", nil, []int{5, 0, 0, 5}, 0, 8 * time.Second, os.ErrDeadlineExceeded},
		{"acknowledgements, then all accepted", []int{0, 0, 0, 0, 0, 10}, []int{0, 0, 5}, 10, 6 * time.Second, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				scripted := &scriptedConn{accepted: tt.accepted, acknowledged: tt.acknowledged, unsent: 100}
				conn := stallConn{scripted, timeout, func() int { return scripted.unsent }}
				start := time.Now()
				n, err := conn.Write(make([]byte, 10))
				if took := time.Since(start); n != tt.written || err != tt.err || took != tt.after {
					t.Errorf("Write = %d, %v after %s; want %d, %v after %s", n, err, took, tt.written, tt.err, tt.after)
				}
			})
		})
	}
}

func TestAWriteFailsIfThePeerReadsNothing(t *testing.T) {
	t.Parallel()
	const timeout = 100 * time.Millisecond
	server, _ := connectTCP(t, timeout)
	start := time.Now()
	n, err := server.Write(make([]byte, 8<<20))
	if took := time.Since(start); !errors.Is(err, os.ErrDeadlineExceeded) || n == 8<<20 || took < timeout {
		t.Errorf("Write = %d, %v after %v; want %v after %v", n, err, took, os.ErrDeadlineExceeded, timeout)
	}
}

func TestClosingTheConnectionEndsAWriteThatWaits(t *testing.T) {
	t.Parallel()
	server, client := connectTCP(t, time.Hour)
	wrote := make(chan error, 1)
	go func() {
		_, err := server.Write(make([]byte, 8<<20))
		wrote <- err
	}()
	if _, err := io.ReadFull(client, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	server.Close()
	if err := <-wrote; !errors.Is(err, net.ErrClosed) {
		t.Errorf("Write = %v, want %v", err, net.ErrClosed)
	}
}

func TestAnAcceptedConnectionBuffersLittleAndCanHalfClose(t *testing.T) {
	t.Parallel()
	server, client := connectTCP(t, time.Minute)
	raw, err := server.socket.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var unsent int
	if err := raw.Control(func(fd uintptr) {
		unsent, _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT)
	}); err != nil || unsent != maxUnsent {
		t.Errorf("the kernel buffers %d unsent bytes (%v), want %d", unsent, err, maxUnsent)
	}
	if _, ok := any(server).(io.ReaderFrom); ok {
		t.Error("the connection has ReadFrom, which would bypass the timeout of Write")
	}
	if err := server.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("after CloseWrite the client reads %v, want %v", err, io.EOF)
	}
}
