// Package porttest holds TCP ports for tests, so that no other server gets a port that a test expects to be closed.
// It does not know what connects to them.
//
// A port is held by one end of an open connection. A socket that is only bound would do on Linux, but macOS leaves
// connections to it unanswered.
package porttest

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
)

// maxAttempts limits the search for a port.
const maxAttempts = 100

// Closed returns an address on 127.0.0.1 that refuses connections until the test ends.
func Closed(t testing.TB) string {
	t.Helper()
	return "127.0.0.1:" + ClosedPort(t)
}

// ClosedPort returns a port that refuses connections on 127.0.0.1 and ::1 until the test ends.
func ClosedPort(t testing.TB) string {
	t.Helper()
	for range maxAttempts {
		if port := ClosedIPv4Port(t, "127.0.0.1"); holdOnIPv6(t, port) {
			return strconv.Itoa(port)
		}
	}
	t.Fatal("no port is free on both 127.0.0.1 and ::1")
	return ""
}

// ClosedIPv4Port returns a port that refuses connections on one loopback address until the test ends.
func ClosedIPv4Port(t testing.TB, ip string) int {
	t.Helper()
	l := listen(t)
	defer l.Close()
	port, err := connect(t, &net.TCPAddr{IP: net.ParseIP(ip)}, l)
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// Listen returns a listener on 127.0.0.1 whose port stays held after Close, until the test ends. The test may listen on
// that port again. The same port on ::1 is closed.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	for range maxAttempts {
		l := listen(t)
		if _, err := connect(t, nil, l); err != nil {
			t.Fatal(err)
		}
		if holdOnIPv6(t, l.Addr().(*net.TCPAddr).Port) {
			return l
		}
	}
	t.Fatal("no port is free on both 127.0.0.1 and ::1")
	return nil
}

// NewUnstartedServer is [httptest.NewUnstartedServer] with a listener from [Listen].
func NewUnstartedServer(t testing.TB, h http.Handler) *httptest.Server {
	t.Helper()
	return &httptest.Server{Listener: Listen(t), Config: &http.Server{Handler: h}}
}

// NewServer is [httptest.NewServer] with a listener from [Listen].
func NewServer(t testing.TB, h http.Handler) *httptest.Server {
	t.Helper()
	s := NewUnstartedServer(t, h)
	s.Start()
	return s
}

func listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// holdOnIPv6 holds a port on ::1, to which "localhost" also leads. It returns false if the port is in use there.
func holdOnIPv6(t testing.TB, port int) bool {
	l, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		return true // the machine lacks IPv6
	}
	defer l.Close()
	_, err = connect(t, &net.TCPAddr{IP: net.IPv6loopback, Port: port}, l)
	return err == nil
}

// connect keeps a connection to l open until the test ends, and returns the client's port.
func connect(t testing.TB, from *net.TCPAddr, l net.Listener) (port int, err error) {
	client, err := net.DialTCP("tcp", from, l.Addr().(*net.TCPAddr))
	if err != nil {
		return 0, err
	}
	t.Cleanup(func() { client.Close() })
	server, err := l.Accept()
	if err != nil {
		return 0, err
	}
	t.Cleanup(func() { server.Close() })
	return client.LocalAddr().(*net.TCPAddr).Port, nil
}
