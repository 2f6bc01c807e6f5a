package e2e

import (
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// unservedOnionName has the form of an onion name, but no service.
const unservedOnionName = "p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion"

// startSOCKS starts a proxy that connects every name to service. If service is
// empty, it answers as Tor does for a service that is down. The channel receives
// the names.
func startSOCKS(t testing.TB, service string) (address string, names chan string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	names = make(chan string, 100)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go serveSOCKS(conn, service, names)
		}
	}()
	return l.Addr().String(), names
}

// acceptSOCKS reads the request of a SOCKS5 client, and returns the name or address and the port that it asks for.
func acceptSOCKS(conn net.Conn) (host, port string) {
	read := func(n byte) []byte {
		b := make([]byte, n)
		io.ReadFull(conn, b)
		return b
	}
	if methods := read(read(2)[1]); slices.Contains(methods, 2) {
		conn.Write([]byte{5, 2})
		read(read(2)[1]) // user
		read(read(1)[0]) // password
		conn.Write([]byte{1, 0})
	} else {
		conn.Write([]byte{5, 0})
	}
	switch kind := read(4)[3]; kind {
	case 1:
		host = net.IP(read(net.IPv4len)).String()
	case 4:
		host = net.IP(read(net.IPv6len)).String()
	default:
		host = string(read(read(1)[0]))
	}
	number := read(2)
	return host, strconv.Itoa(int(number[0])<<8 | int(number[1]))
}

func serveSOCKS(conn net.Conn, service string, names chan<- string) {
	defer conn.Close()
	name, _ := acceptSOCKS(conn)
	names <- name
	if service == "" {
		conn.Write([]byte{5, 0xF0, 0, 1, 0, 0, 0, 0, 0, 0})
		return
	}
	onward, err := net.Dial("tcp", service)
	if err != nil {
		return
	}
	defer onward.Close()
	conn.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
	go func() { io.Copy(onward, conn); onward.Close() }()
	io.Copy(conn, onward)
}

func TestDeliverToAnOnionServiceUsesTheProxy(t *testing.T) {
	t.Parallel()
	far := startRelay(t)
	proxy, names := startSOCKS(t, strings.TrimPrefix(far.URL, "http://"))
	near := startRelay(t, "ARCHON_DIDCOMM_TOR_PROXY="+proxy)
	ann, bob := newWallet(t), newWallet(t)
	packed := envelope(700, "x", bob)
	wantType(t, near.deliver(t, ann, "http://"+unservedOnionName+"/didcomm", packed), http.StatusOK)
	if got := <-names; got != unservedOnionName {
		t.Errorf("the proxy was asked for %q", got)
	}
	wantMail(t, far, bob, string(packed))

	down, _ := startSOCKS(t, "")
	cut := startRelay(t, "ARCHON_DIDCOMM_TOR_PROXY="+down)
	said := wantRefusal(t, cut.deliver(t, ann, "http://"+unservedOnionName, packed), http.StatusBadGateway)
	if said != "the onion service cannot be reached: its descriptor was not found, it may be down" {
		t.Errorf("of a service that is down: %q", said)
	}
	eventually(t, time.Minute, func() (bool, string) { // the relay logs after it answers
		return strings.Contains(cut.log.String(), said), cut.log.String()
	})
	if strings.Contains(cut.log.String(), unservedOnionName) {
		t.Errorf("the log contains the name:\n%s", cut.log)
	}
}
