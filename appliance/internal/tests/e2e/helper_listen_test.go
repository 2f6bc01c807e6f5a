package e2e

import (
	"net"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// listenTCP is net.Listen for a port that somebody needs again after Close. While another test starts a program, the new
// process has copies of all sockets until it calls exec. After a plain Close, the port would stay open for that long.
func listenTCP(address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	return closingListener{l.(*net.TCPListener)}, nil
}

type closingListener struct{ *net.TCPListener }

// Close stops the socket in each process that has a copy of it.
func (l closingListener) Close() error {
	if raw, err := l.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) { syscall.Shutdown(int(fd), syscall.SHUT_RDWR) })
	}
	return l.TCPListener.Close()
}

func TestAClosedPortIsFreeDespiteACopyOfItsSocket(t *testing.T) {
	t.Parallel()
	address := "127.0.0.1:" + porttest.Reserved(t)
	l, err := listenTCP(address)
	if err != nil {
		t.Fatal(err)
	}
	copied, err := l.(closingListener).File()
	if err != nil {
		t.Fatal(err)
	}
	defer copied.Close()
	l.Close()
	if conn, err := net.Dial("tcp", address); err == nil {
		conn.Close()
		t.Error("the closed port accepts a connection")
	}
	again, err := listenTCP(address)
	if err != nil {
		t.Fatal(err)
	}
	again.Close()
}
