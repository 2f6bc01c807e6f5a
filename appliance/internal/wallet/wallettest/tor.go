package wallettest

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// StartTor returns the address of a SOCKS proxy that leads every call to a handler.
func StartTor(t *testing.T, to http.Handler) string {
	tor := httptest.NewUnstartedServer(to)
	tor.Listener = socksListener{tor.Listener}
	tor.Start()
	t.Cleanup(tor.Close)
	return tor.Listener.Addr().String()
}

// socksListener returns each connection after its SOCKS5 handshake.
type socksListener struct{ net.Listener }

func (l socksListener) Accept() (net.Conn, error) {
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
	conn.Write([]byte{5, 0})
	read(read(5)[4] + 2) // the name and the port
	conn.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
	return conn, nil
}

// NamedRelays returns the address of a SOCKS proxy, behind which the relay at each host gives itself a name.
func NamedRelays(t *testing.T, names map[string]string) string {
	return StartTor(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"challenge":%q,"audience":%q,"endpoint":%[2]q}`, strings.Repeat("c", 43), names[r.Host])
	}))
}
