package connlimit

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheHandshakesOfOneSourceWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := "a"
		limiter := New(100, func(net.Addr) string { return source })
		pipes := newPipeListener()
		l := limiter.Limit(pipes)
		accept := func() *Conn {
			pipes.dial(t)
			conn, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			return conn.(*Conn)
		}
		begin := func(conn *Conn) (end func(), err error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return conn.BeginHandshake(ctx)
		}
		var ends []func()
		for range maxHandshakes {
			end, err := begin(accept())
			if err != nil {
				t.Fatal(err)
			}
			ends = append(ends, end)
		}
		if _, err := begin(accept()); err == nil {
			t.Error("a handshake above the limit begins")
		}
		closed := accept()
		time.AfterFunc(time.Second/2, func() { _ = closed.Close() })
		start := time.Now()
		if _, err := begin(closed); err == nil || time.Since(start) != time.Second/2 {
			t.Errorf("on a connection that is closed after half a second: %v after %v", err, time.Since(start))
		}
		time.AfterFunc(time.Second/2, ends[0])
		end, err := begin(accept())
		if err != nil {
			t.Fatalf("after another has ended: %v", err)
		}
		ends[0] = end

		source = "b"
		end, err = begin(accept())
		if err != nil {
			t.Fatalf("of another source: %v", err)
		}
		for _, end := range append(ends, end) {
			end()
		}
		if len(limiter.handshakes) != 0 {
			t.Errorf("%d sources are left", len(limiter.handshakes))
		}
	})
}
