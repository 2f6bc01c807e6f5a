package pull_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// socksRequest is what a client of a SOCKS5 proxy wants.
type socksRequest struct {
	to       string // name and port
	password string // Tor uses another circuit for another one
}

// startSocks starts a SOCKS5 proxy (RFC 1928) that connects every client to server.
func startSocks(t testing.TB, server string) (address string, requests chan socksRequest) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	requests = make(chan socksRequest, 16)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				if r, err := readRequest(conn); err == nil {
					requests <- r
					connect(conn, server)
				}
			}()
		}
	}()
	return l.Addr().String(), requests
}

// readRequest takes any password (RFC 1929), as Tor does.
func readRequest(conn net.Conn) (r socksRequest, err error) {
	if _, err := readField(conn, 1); err != nil { // the version, and the methods of authentication
		return r, err
	}
	conn.Write([]byte{5, 2})
	if _, err := readField(conn, 1); err != nil { // the version, and the user
		return r, err
	}
	if r.password, err = readField(conn, 0); err != nil {
		return r, err
	}
	conn.Write([]byte{1, 0})
	name, err := readField(conn, 4)
	if err != nil {
		return r, err
	}
	port := make([]byte, 2)
	_, err = io.ReadFull(conn, port)
	r.to = fmt.Sprintf("%s:%d", name, binary.BigEndian.Uint16(port))
	return r, err
}

// readField skips some bytes, and then reads a length and a text.
func readField(conn net.Conn, skip int) (string, error) {
	head := make([]byte, skip+1)
	if _, err := io.ReadFull(conn, head); err != nil {
		return "", err
	}
	text := make([]byte, head[skip])
	_, err := io.ReadFull(conn, text)
	return string(text), err
}

func connect(conn net.Conn, address string) {
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	conn.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
	go func() {
		io.Copy(server, conn)
		server.Close()
	}()
	io.Copy(conn, server)
}

func TestOnionServiceIsCalledThroughTheProxy(t *testing.T) {
	h := newHome(t)
	proxy, requests := startSocks(t, strings.TrimPrefix(h.relay.url, "http://"))
	h.relay.add(h.seal("d1", h.now, post("x")))
	p, l := h.newPull(h.handler)
	defer l.Close()
	onion := strings.Repeat("a", 56) + ".onion"
	r, err := pull.NewRelay("http://"+onion, h.key.Token(), proxy)
	if err != nil {
		t.Fatal(err)
	}
	p.Relay, p.Once = r, true
	if err := p.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	h.expect("d1", "d1")
	if got, want := <-requests, onion+":80"; got.to != want {
		t.Errorf("the proxy connected to %s, want %s", got.to, want)
	}
}

func TestEachNewConnectionUsesANewCircuitOfTor(t *testing.T) {
	h := newHome(t)
	proxy, requests := startSocks(t, strings.TrimPrefix(h.relay.url, "http://"))
	r, err := pull.NewRelay("http://"+strings.Repeat("a", 56)+".onion", h.key.Token(), proxy)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		r.RenewConnections(0)
		if _, err := r.Status(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if first, second := <-requests, <-requests; first.password == second.password {
		t.Errorf("two connections have the password %q; want another for each", first.password)
	}
}

func TestTheTimeInWhichTorConnectsIsNotIdle(t *testing.T) {
	h := newHome(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if conn, err := l.Accept(); err == nil {
			defer conn.Close()
			readRequest(conn)
			time.Sleep(1200 * time.Millisecond) // longer than a call may be idle
			connect(conn, strings.TrimPrefix(h.relay.url, "http://"))
		}
	}()
	r, err := pull.NewRelay("http://"+strings.Repeat("a", 56)+".onion", h.key.Token(), l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	r.ShortTimeouts(nil)
	if _, err := r.Status(t.Context()); err != nil {
		t.Error(err)
	}
}
