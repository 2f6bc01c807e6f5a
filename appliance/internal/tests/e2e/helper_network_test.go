//go:build slow

package e2e

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"
)

// network is two machines with a cable between them, as network namespaces: that of
// the relay, and that of clients with many addresses. Both end with the test.
type network struct{ relay, clients string }

// networks counts the networks of this process, which need different names.
var networks atomic.Int32

func newNetwork(t testing.TB) network {
	t.Helper()
	id := fmt.Sprintf("%d-%d", os.Getpid(), networks.Add(1))
	n := network{"holdmail-r-" + id, "holdmail-c-" + id}
	for _, name := range []string{n.relay, n.clients} {
		mustIP(t, "netns", "add", name)
		t.Cleanup(func() { mustIP(t, "netns", "delete", name) })
		mustIP(t, "-n", name, "link", "set", "lo", "up")
	}
	mustIP(t, "link", "add", "cable", "netns", n.relay, "type", "veth", "peer", "name", "cable", "netns", n.clients)
	mustIP(t, "-n", n.relay, "link", "set", "cable", "up")
	mustIP(t, "-n", n.clients, "link", "set", "cable", "up")
	return n
}

func mustIP(t testing.TB, args ...string) {
	t.Helper()
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		t.Fatalf("ip %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// address gives a machine an address.
func address(t testing.TB, machine, cidr string) {
	t.Helper()
	args := []string{"-n", machine, "address", "add", cidr, "dev", "cable"}
	if strings.Contains(cidr, ":") {
		args = append(args, "nodad") // or it would not be there for a second
	}
	mustIP(t, args...)
}

// enter calls open on the clients' machine. A network namespace belongs to a thread, and
// a socket to the namespace that it was made in.
func (n network) enter(open func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread() // it must not end: a relay that it started would be killed
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer home.Close()
	machine, err := os.Open(filepath.Join("/var/run/netns", n.clients))
	if err != nil {
		return err
	}
	defer machine.Close()
	if err := unix.Setns(int(machine.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("entering %s: %w", n.clients, err)
	}
	defer func() {
		if err := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); err != nil {
			panic(fmt.Sprintf("a thread is lost in %s: %v", n.clients, err))
		}
	}()
	return open()
}

// dial connects from one address of the clients' machine.
func (n network) dial(ctx context.Context, from, to string) (conn net.Conn, err error) {
	err = n.enter(func() (err error) {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
		conn, err = dialer.DialContext(ctx, "tcp", to)
		return err
	})
	return conn, err
}

// listen listens on an address of the clients' machine until the test ends.
func (n network) listen(t testing.TB, address string) (l net.Listener) {
	t.Helper()
	err := n.enter(func() (err error) {
		l, err = listenTCP(address)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// client returns an HTTP client with one address of the clients' machine.
func (n network) client(from string) *http.Client {
	return &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, to string) (conn net.Conn, err error) {
			done := make(chan struct{})
			go func() {
				defer close(done)
				conn, err = n.dial(ctx, from, to)
			}()
			<-done
			return conn, err
		},
	}}
}
