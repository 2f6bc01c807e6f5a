package sending

import (
	"io"
	"net"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// loginListener returns each connection after a SOCKS5 handshake with a login, by which Tor chooses the circuit.
type loginListener struct {
	net.Listener

	mu     sync.Mutex // guards logins
	logins []string   // of each connection
}

func (l *loginListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	read := func(n byte) []byte {
		b := make([]byte, n)
		io.ReadFull(conn, b)
		return b
	}
	read(read(2)[1]) // the methods
	conn.Write([]byte{5, 2})
	user := read(read(2)[1])
	password := read(read(1)[0])
	conn.Write([]byte{1, 0})
	read(read(5)[4] + 2) // the name and the port
	conn.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})

	l.mu.Lock()
	defer l.mu.Unlock()
	if len(password) > 0 { // otherwise the client has hung up
		l.logins = append(l.logins, string(user)+":"+string(password))
	}
	return conn, nil
}

// count returns the numbers of connections and of different logins so far.
func (l *loginListener) count() (connections, circuits int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.logins), len(slices.Compact(slices.Sorted(slices.Values(l.logins))))
}

func TestEachAnonymousUploadUsesOneCircuitOfItsOwn(t *testing.T) {
	u := newUploadingAtOnce(t, 1)
	tor := httptest.NewUnstartedServer(u.formRelay)
	logins := &loginListener{Listener: tor.Listener}
	tor.Listener = logins
	tor.Start()
	t.Cleanup(tor.Close)
	u.url = "http://p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion/didcomm"
	u.owner = wallettest.NewAddress(t, u.url)
	u.To, u.Socks, u.Anonymous, u.Again = string(u.owner.DID()), logins.Addr().String(), true, true

	for upload := 1; upload <= 2; upload++ {
		var posts atomic.Int32
		var two sync.WaitGroup
		two.Add(2)
		u.answerWith(func(q request) answer {
			if q.kind != 'p' {
				return answer{}
			}
			if n := posts.Add(1); n == 2 || n == 3 { // the first confirmation allows two posts, which then need two connections
				two.Done()
				two.Wait()
			}
			return answer{}
		})
		d := draftWith("hi", 16*partBytes)
		wallettest.WantError(t, u.send(t, d), "")
		u.wantWhole(t, d)
		if connections, circuits := logins.count(); connections < 2*upload || circuits != upload {
			t.Errorf("%d uploads have made %d connections on %d circuits, want several connections and one circuit for each", upload, connections, circuits)
		}
	}
}
