//go:build slow

package e2e

import (
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// nameServer is a DNS server with TXT records and addresses.
type nameServer struct {
	conn      net.PacketConn
	addresses map[string][]netip.Addr // by name, with its last dot

	mu      sync.Mutex // guards records
	records map[string][][]string
}

// startTXTServer starts a name server on loopback, without addresses.
func startTXTServer(t testing.TB) *nameServer {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return serveNames(t, conn, nil)
}

// serveNames answers at conn until the test ends.
func serveNames(t testing.TB, conn net.PacketConn, addresses map[string][]netip.Addr) *nameServer {
	s := &nameServer{conn: conn, addresses: addresses, records: map[string][][]string{}}
	var g sync.WaitGroup
	g.Go(s.serve)
	t.Cleanup(func() { conn.Close(); g.Wait() })
	return s
}

// setting makes a relay ask this server.
func (s *nameServer) setting() string {
	return "HOLDMAIL_OPENPAYLOAD_DNS=" + s.conn.LocalAddr().String()
}

// publish adds one record, which consists of some strings.
func (s *nameServer) publish(name string, parts ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.records[name+"."] = append(s.records[name+"."], parts)
}

func (s *nameServer) serve() {
	for packet := make([]byte, 1500); ; {
		n, from, err := s.conn.ReadFrom(packet)
		if err != nil {
			return
		}
		var query dnsmessage.Message
		if query.Unpack(packet[:n]) != nil || len(query.Questions) != 1 {
			continue
		}
		if answer, err := s.answer(query).Pack(); err == nil {
			s.conn.WriteTo(answer, from)
		}
	}
}

func (s *nameServer) answer(query dnsmessage.Message) *dnsmessage.Message {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := query.Questions[0].Name
	m := &dnsmessage.Message{ID: query.ID, Response: true, Authoritative: true, Questions: query.Questions}
	head := dnsmessage.ResourceHeader{Name: name, Class: dnsmessage.ClassINET}
	key := strings.ToLower(name.String()) // Tor's exits mix the case
	for _, body := range s.find(key, query.Questions[0].Type) {
		m.Answers = append(m.Answers, dnsmessage.Resource{Header: head, Body: body})
	}
	if s.records[key] == nil && s.addresses[key] == nil {
		m.RCode = dnsmessage.RCodeNameError
	}
	return m
}

// find returns the records of one type. The caller holds mu.
func (s *nameServer) find(name string, kind dnsmessage.Type) (found []dnsmessage.ResourceBody) {
	for _, parts := range s.records[name] {
		if kind == dnsmessage.TypeTXT {
			found = append(found, &dnsmessage.TXTResource{TXT: parts})
		}
	}
	for _, a := range s.addresses[name] {
		switch {
		case kind == dnsmessage.TypeA && a.Is4():
			found = append(found, &dnsmessage.AResource{A: a.As4()})
		case kind == dnsmessage.TypeAAAA && a.Is6():
			found = append(found, &dnsmessage.AAAAResource{AAAA: a.As16()})
		}
	}
	return found
}
