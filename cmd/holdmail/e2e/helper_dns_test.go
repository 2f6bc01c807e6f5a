//go:build slow

package e2e

import (
	"net"
	"sync"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// txtServer is a DNS server on loopback that has only TXT records.
type txtServer struct {
	conn net.PacketConn

	mu      sync.Mutex // guards records
	records map[string][][]string
}

func startTXTServer(t testing.TB) *txtServer {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &txtServer{conn: conn, records: map[string][][]string{}}
	var g sync.WaitGroup
	g.Go(s.serve)
	t.Cleanup(func() { conn.Close(); g.Wait() })
	return s
}

// setting makes a relay ask this server.
func (s *txtServer) setting() string {
	return "HOLDMAIL_OPENPAYLOAD_DNS=" + s.conn.LocalAddr().String()
}

// publish adds one record, which consists of some strings.
func (s *txtServer) publish(name string, parts ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.records[name+"."] = append(s.records[name+"."], parts)
}

func (s *txtServer) serve() {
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

func (s *txtServer) answer(query dnsmessage.Message) *dnsmessage.Message {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := query.Questions[0].Name
	m := &dnsmessage.Message{Header: dnsmessage.Header{ID: query.ID, Response: true, Authoritative: true}, Questions: query.Questions}
	for _, parts := range s.records[name.String()] {
		head := dnsmessage.ResourceHeader{Name: name, Class: dnsmessage.ClassINET}
		m.Answers = append(m.Answers, dnsmessage.Resource{Header: head, Body: &dnsmessage.TXTResource{TXT: parts}})
	}
	if m.Answers == nil {
		m.RCode = dnsmessage.RCodeNameError
	}
	return m
}
