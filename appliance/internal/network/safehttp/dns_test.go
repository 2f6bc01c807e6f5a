//go:build unix

// These tests of the relay's guard need UDP, which Go cannot use under Wine.

package safehttp_test

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// names is a DNS server that records the names it was asked for.
type names struct {
	known map[string][]string // name -> addresses

	mu    sync.Mutex // guards asked
	asked []string
}

// resolve makes the program use a DNS server that knows these names, until the test
// ends.
func resolve(t testing.TB, known map[string][]string) *names {
	t.Helper()
	n := &names{known: known}
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var g sync.WaitGroup
	g.Go(func() { n.serve(conn) })
	machines := net.DefaultResolver
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "udp", conn.LocalAddr().String())
	}}
	t.Cleanup(func() { net.DefaultResolver = machines; conn.Close(); g.Wait() })
	return n
}

func (n *names) serve(conn net.PacketConn) {
	for {
		packet := make([]byte, 1<<10)
		size, from, err := conn.ReadFrom(packet)
		if err != nil {
			return
		}
		var m dnsmessage.Message
		if m.Unpack(packet[:size]) != nil || len(m.Questions) != 1 {
			continue
		}
		if answer, err := n.answer(m).Pack(); err == nil {
			conn.WriteTo(answer, from)
		}
	}
}

func (n *names) answer(m dnsmessage.Message) *dnsmessage.Message {
	question := m.Questions[0]
	name := strings.TrimSuffix(question.Name.String(), ".")
	n.mu.Lock()
	n.asked = append(n.asked, name)
	n.mu.Unlock()
	a := &dnsmessage.Message{ID: m.ID, Response: true, Authoritative: true, Questions: m.Questions}
	addresses, ok := n.known[name]
	if !ok {
		a.RCode = dnsmessage.RCodeNameError
	}
	for _, text := range addresses {
		ip := netip.MustParseAddr(text)
		head := dnsmessage.ResourceHeader{Name: question.Name, Class: dnsmessage.ClassINET}
		switch {
		case ip.Is4() && question.Type == dnsmessage.TypeA:
			a.Answers = append(a.Answers, dnsmessage.Resource{Header: head, Body: &dnsmessage.AResource{A: ip.As4()}})
		case ip.Is6() && question.Type == dnsmessage.TypeAAAA:
			a.Answers = append(a.Answers, dnsmessage.Resource{Header: head, Body: &dnsmessage.AAAAResource{AAAA: ip.As16()}})
		}
	}
	return a
}

func TestOnionNamesAreNotLookedUpByDNS(t *testing.T) {
	n := resolve(t, nil)
	proxies := map[string]string{"none": "", "not there": porttest.Closed(t), "there": listen(t, func(conn net.Conn) {
		if _, err := socks(conn); err == nil {
			reply(conn, 0xF6)
		}
	})}
	for name, proxy := range proxies {
		c := safehttp.NewCourier(safehttp.Options{Proxy: proxy, Onion: patient})
		for _, host := range []string{onionName, "a.ONION.", "OnIoN", "x." + onionName, "a_b.onion"} {
			for _, scheme := range []string{"http://", "https://"} {
				if _, err := send(t, c, scheme+host); err == nil {
					t.Errorf("proxy %s: %s was reached", name, host)
				} else if _, ok := errors.AsType[*safehttp.Failure](err); !ok && !errors.Is(err, safehttp.ErrEndpoint) {
					t.Errorf("proxy %s: %s: %v", name, host, err)
				}
			}
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.asked) != 0 {
		t.Errorf("the resolver was asked %q", n.asked)
	}
}
