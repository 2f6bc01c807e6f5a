package outgoing

import (
	"context"
	"io"
	"net"
	"net/url"
	"testing"
	"testing/synctest"
)

// lateContext holds up each caller of Err until the context has ended, as a busy machine may do.
type lateContext struct{ context.Context }

func (c lateContext) Err() error {
	<-c.Done()
	return c.Context.Err()
}

// grantConnection plays a SOCKS proxy without a login, and returns the host that it is asked for.
func grantConnection(conn net.Conn) string {
	head := make([]byte, 5)
	io.ReadFull(conn, head[:2])
	io.ReadFull(conn, make([]byte, head[1]))
	conn.Write([]byte{5, 0})
	io.ReadFull(conn, head)
	rest := make([]byte, int(head[4])+2)
	io.ReadFull(conn, rest)
	conn.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
	return string(rest[:head[4]])
}

func TestAConnectionThroughTorOutlivesItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, tor := net.Pipe()
		defer conn.Close()
		go func() {
			grantConnection(tor)
			io.Copy(io.Discard, tor)
		}()
		ctx, cancel := context.WithCancel(t.Context())
		err := handshake(lateContext{ctx}, conn, &url.URL{Host: "127.0.0.1:1"}, "relay.invalid:443")
		cancel()
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if _, err := conn.Write([]byte("GET")); err != nil {
			t.Errorf("writing after the handshake: %v, want an open connection", err)
		}
	})
}
