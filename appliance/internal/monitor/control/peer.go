package control

import (
	"net"
	"net/http"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// peerListener gives each connection the number of its client's user as its remote address.
type peerListener struct{ net.Listener }

// Accept implements net.Listener.
func (l peerListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return peerConn{conn, userOf(conn)}, nil
}

type peerConn struct {
	net.Conn
	peer peer
}

// RemoteAddr implements net.Conn.
func (c peerConn) RemoteAddr() net.Addr { return c.peer }

// peer is the number of a user, or "" if it is not known.
type peer string

// Network implements net.Addr.
func (peer) Network() string { return "unix" }

// String implements net.Addr.
func (p peer) String() string { return string(p) }

func userOf(conn net.Conn) (user peer) {
	socket, ok := conn.(*net.UnixConn)
	if !ok {
		return ""
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return ""
	}
	_ = raw.Control(func(fd uintptr) { // fails if the client has gone
		if c, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
			user = peer(strconv.FormatUint(uint64(c.Uid), 10))
		}
	})
	return user
}

// forOwner answers only root and the user of the relay. The members of the socket's group may see figures,
// but no mail.
func forOwner(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !isOwner(r) {
			http.Error(w, "only root and the user of the relay can do this", http.StatusForbidden)
			return
		}
		next(w, r)
	}
}

func isOwner(r *http.Request) bool {
	return r.RemoteAddr == "0" || r.RemoteAddr == strconv.Itoa(os.Geteuid())
}
