package appliance

import (
	"io"
	"net"
	"sync"
	"testing"
)

func TestOnlyASOCKSProxyCountsAsOne(t *testing.T) {
	for answer, want := range map[string]bool{"\x05\x00": true, "\x05\xff": false, "HTTP/1.1 400": false, "": false} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		var g sync.WaitGroup
		g.Go(func() {
			if conn, err := l.Accept(); err == nil {
				_, _ = io.CopyN(io.Discard, conn, 3)
				_, _ = io.WriteString(conn, answer)
				conn.Close()
			}
		})
		if err := checkSOCKS(t.Context(), l.Addr().String()); (err == nil) != want {
			t.Errorf("for the answer %q: %v, want a proxy = %v", answer, err, want)
		}
		l.Close()
		g.Wait()
	}
}
