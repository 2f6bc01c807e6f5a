package pull_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// answerPolls replaces the relay with one that answers polls with next.
func (h *home) answerPolls(next http.HandlerFunc) {
	h.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/relay/v1/status":
			fmt.Fprintf(w, `{"keyId":%q}`, h.key.Setup().KeyID())
		case "/relay/v1/next":
			next(w, r)
		}
	}))
	h.Cleanup(s.Close)
	h.relay.url = s.URL
}

func TestASingleRunEndsWithAnErrorIfTheRelayGoesAwayBeforeAnAcknowledgement(t *testing.T) {
	h := newHome(t)
	d := h.seal("d1", h.now, post("a"))
	d.Live = true
	h.relay.add(d)
	h.handler.answer = func(pull.Delivery) (webhook.Response, error) {
		h.relay.set(func() { h.relay.down = true })
		return webhook.Response{Status: 200}, nil
	}
	if err := h.pullOnce(); err == nil {
		t.Error("the run ends without an error")
	}
	h.relay.set(func() { h.relay.down = false })
	h.mustPullOnce()
	h.expect("d1", "d1")
}

// A compromised relay, or another server, may send such answers.
func TestMalformedBatchesAreRefused(t *testing.T) {
	item := `{"id":"d1","hook":"` + hookHash("secret-id") + `","receivedAt":1760000000000,"sealed":"AAAA"}`
	for name, answer := range map[string]string{
		"an empty body":       ``,
		"a page":              `<html>`,
		"a list":              `[]`,
		"half a batch":        `{"deliveries":[` + item,
		"not a list":          `{"deliveries":{}}`,
		"a number among them": `{"deliveries":[` + item + `,1]}`,
		"malformed base64":    `{"deliveries":[{"id":"d1","sealed":"?"}]}`,
		"no id":               `{"deliveries":[{"sealed":"AAAA"}]}`,
		"a long id":           `{"deliveries":[{"id":"` + strings.Repeat("x", 65) + `"}]}`,
		"an id with a comma":  `{"deliveries":[{"id":"d1,d2"}]}`,
		"a line break in one": `{"deliveries":[{"id":"d1\nX: y"}]}`,
		"too many deliveries": `{"deliveries":[` + strings.Repeat(item+",", 16) + item + `]}`,
		"a name without end":  `{"` + strings.Repeat("x", 1<<20),
	} {
		t.Run(name, func(t *testing.T) {
			h := newHome(t)
			h.answerPolls(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, answer) })
			if err := h.pullOnce(); err == nil || len(err.Error()) > 1000 {
				t.Errorf("Run: %.2000v, want a short error", err)
			}
			if ids := h.handler.deliveredIDs(); len(ids) != 0 {
				t.Errorf("delivered %v", ids)
			}
		})
	}
}

func FuzzReadDeliveries(f *testing.F) {
	f.Add([]byte(`{"x":[1],"deliveries":[{"id":"d1","hook":"h","receivedAt":1760000000000,"sealed":"AAAA","live":true},{"id":"d2"}]}`))
	f.Fuzz(func(t *testing.T, answer []byte) {
		ids, err := pull.ReadDeliveries(bytes.NewReader(answer), 2)
		if err != nil {
			return
		}
		if len(ids) > 2 {
			t.Errorf("%d deliveries, want at most 2", len(ids))
		}
		for _, id := range ids {
			if id == "" || len(id) > 64 || strings.ContainsFunc(id, func(c rune) bool { return c <= ' ' || c > '~' || c == ',' }) {
				t.Errorf("accepted the id %q", id)
			}
		}
	})
}

// A small delivery takes more memory than bytes on the wire, so millions would fill the memory.
func TestReadingStopsAfterTheRequestedNumberOfDeliveries(t *testing.T) {
	const total = 90 << 20
	h := newHome(t)
	var sent atomic.Int64
	h.answerPolls(func(w http.ResponseWriter, _ *http.Request) {
		many := strings.Repeat(`{"id":"d"},`, 10000)
		io.WriteString(w, `{"deliveries":[`)
		for sent.Load() < total {
			n, err := io.WriteString(w, many)
			if sent.Add(int64(n)); err != nil {
				return
			}
		}
	})
	if err := h.pullOnce(); err == nil || !strings.Contains(err.Error(), "more deliveries than requested") {
		t.Errorf("Run: %v, want an error about too many deliveries", err)
	}
	if n := sent.Load(); n > total/2 {
		t.Errorf("%d bytes were read", n)
	}
}

func TestErrorsDoNotContainTheToken(t *testing.T) {
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusBadGateway)
		r.Write(w)
	}))
	defer echo.Close()
	r, err := pull.NewRelay(echo.URL, "hunter2", "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Status(t.Context()); err == nil || strings.Contains(err.Error(), "hunter2") || !strings.Contains(err.Error(), "502") {
		t.Errorf("Status: %v, want 502 without the token", err)
	}
}

// slowTransport returns an answer whose pieces arrive one by one after a pause.
type slowTransport struct {
	pieces []string
	pause  time.Duration
}

func (s *slowTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: 200, Header: http.Header{}, Body: &slowBody{r.Context(), s}}, nil
}

type slowBody struct {
	ctx context.Context
	*slowTransport
}

func (b *slowBody) Read(p []byte) (int, error) {
	select {
	case <-time.After(b.pause):
	case <-b.ctx.Done():
		return 0, b.ctx.Err()
	}
	if len(b.pieces) == 0 {
		return 0, io.EOF
	}
	n := copy(p, b.pieces[0])
	b.pieces = b.pieces[1:]
	return n, nil
}

func (b *slowBody) Close() error { return nil }

func TestSlowDeliveriesDoNotTimeOut(t *testing.T) {
	const answer = `{"deliveries":[]}`
	trickle := strings.SplitAfter(answer, "")
	slow := append(slices.Repeat([]string{strings.Repeat(" ", 512)}, 1000), answer) // 1.1 KiB per second
	for _, tt := range []struct {
		name   string
		pieces []string
		pause  time.Duration
		poll   bool // false means a status call
		want   string
	}{
		{"deliveries that keep arriving", slow, 450 * time.Millisecond, true, ""},
		{"deliveries that trickle", trickle, 3 * time.Second, true, "does not answer"},
		{"deliveries that stop", trickle, 31 * time.Second, true, "does not answer"},
		{"a status that never ends", slow, 450 * time.Millisecond, false, "does not answer"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, err := pull.NewRelay("https://relay.example", "token", "")
				if err != nil {
					t.Fatal(err)
				}
				r.SetTransport(&slowTransport{pieces: slices.Clone(tt.pieces), pause: tt.pause})
				if tt.poll {
					err = r.Next(t.Context())
				} else {
					_, err = r.Status(t.Context())
				}
				if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)) {
					t.Errorf("%v, want an error with %q", err, tt.want)
				}
			})
		})
	}
}

func TestAllCallsUseOneConnection(t *testing.T) {
	var connections atomic.Int64
	relay := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.(http.Flusher).Flush() // this makes the answer chunked
		io.WriteString(w, `{"deliveries":[]}`+"\n")
	}))
	relay.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		if s == http.StateNew {
			connections.Add(1)
		}
	}
	relay.Start()
	defer relay.Close()
	r, err := pull.NewRelay(relay.URL, "token", "")
	if err != nil {
		t.Fatal(err)
	}
	for range 5 {
		_, errStatus := r.Status(t.Context())
		if err := errors.Join(errStatus, r.Next(t.Context()), r.Acknowledge(t.Context(), "d1")); err != nil {
			t.Fatal(err)
		}
	}
	if n := connections.Load(); n != 1 {
		t.Errorf("%d connections, want 1", n)
	}
}

func TestURLsOfRelays(t *testing.T) {
	for _, tt := range []struct {
		address, socks string
		ok             bool
	}{
		{"https://relay.example", "", true},
		{"https://relay.example/", "127.0.0.1:9050", true},
		{"http://localhost:4236", "", true},
		{"http://127.0.0.1:4236", "", true},
		{"http://[::1]:4236", "", true},
		{"http://abc.onion", "127.0.0.1:9050", true},
		{"http://abc.onion", "", false},
		{"https://abc.onion", "", false},
		{"https://ABC.Onion", "", false},
		{"https://abc.onion.", "", false},
		{"http://ABC.ONION.", "127.0.0.1:9050", true},
		{"http://relay.example", "", false},
		{"http://relay.example", "127.0.0.1:9050", false},
		{"http://localhost.example", "", false},
		{"http://192.168.1.2:4236", "", false},
		{"https://user:word@relay.example", "", false},
		{"https://relay.example?token=x", "", false},
		{"https://relay.example", "9050", false},
		{"", "", false},
	} {
		if _, err := pull.NewRelay(tt.address, "t", tt.socks); (err == nil) != tt.ok {
			t.Errorf("NewRelay(%q, socks %q): %v, want it accepted: %v", tt.address, tt.socks, err, tt.ok)
		}
	}
}

func TestRelayDoesNotFollowRedirects(t *testing.T) {
	var calls int
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { calls++ }))
	defer other.Close()
	relay := httptest.NewServer(http.RedirectHandler(other.URL, http.StatusTemporaryRedirect))
	defer relay.Close()
	r, err := pull.NewRelay(relay.URL, "t", "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Status(t.Context()); err == nil || calls != 0 {
		t.Errorf("Status: %v, with %d calls to the other server; want an error and 0", err, calls)
	}
}

func TestDeliveriesKeepTheirOrderWhenAPollBreaks(t *testing.T) {
	h := newHome(t)
	h.relay.add(h.seal("d1", h.now, post("opened")))
	var broken atomic.Bool
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/relay/v1/hooks":
			h.relay.expireLeases()
		case r.URL.Path == "/relay/v1/next" && !broken.Swap(true):
			h.relay.ServeHTTP(httptest.NewRecorder(), r)
			h.relay.add(h.seal("d2", h.now, post("closed")))
			panic(http.ErrAbortHandler)
		}
		h.relay.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	h.relay.url = front.URL
	h.run(h.handler)
	eventually(t, "both deliveries", func() bool { return len(h.handler.deliveredIDs()) == 2 })
	h.expectHanded("d1 d2")
}

// relayAt starts a relay whose status has the number depth. A poll sends to polled, and then waits
// for release.
func relayAt(t testing.TB, depth int64, polled chan<- bool, release <-chan bool) *httptest.Server {
	t.Helper()
	relay := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/relay/v1/next" {
			polled <- true
			<-release
			io.WriteString(w, `{"deliveries":[]}`)
			return
		}
		fmt.Fprintf(w, `{"depth":%d}`, depth)
	}))
	relay.EnableHTTP2 = true
	relay.StartTLS()
	t.Cleanup(relay.Close)
	return relay
}

// The relay moves during a long poll. Its old address still answers, as that of a machine that was
// replaced and not switched off.
func TestNewConnectionsFollowARelayThatHasMoved(t *testing.T) {
	for _, tt := range []struct {
		age  time.Duration
		want int64 // depth at the new or the old address
	}{{time.Hour, 1}, {0, 2}} {
		t.Run(tt.age.String(), func(t *testing.T) {
			polled, release := make(chan bool, 1), make(chan bool)
			old, moved := relayAt(t, 1, polled, release), relayAt(t, 2, polled, release)
			var n network
			n.lead(old)
			r, err := pull.NewRelay("https://"+n.listen(t), "token", "")
			if err != nil {
				t.Fatal(err)
			}
			r.Trust(old.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs)
			answered := make(chan error, 1)
			go func() { answered <- r.Next(t.Context()) }()
			<-polled
			n.lead(moved)
			r.RenewConnections(tt.age)
			if s, err := r.Status(t.Context()); err != nil || s.Depth != tt.want {
				t.Errorf("the relay has %d deliveries, %v; want %d", s.Depth, err, tt.want)
			}
			close(release)
			if err := <-answered; err != nil {
				t.Errorf("the long poll at the old address: %v", err)
			}
		})
	}
}

// The machine at the new address may not know the hooks yet.
func TestPullRegistersItsHooksWhereTheRelayHasMoved(t *testing.T) {
	h := newHome(t)
	old, moved := h.relay, newRelay(t, h.key.Setup())
	var n network
	n.server.Store(strings.TrimPrefix(old.url, "http://"))
	p, j := h.newPull(h.handler)
	defer j.Close()
	r, err := pull.NewRelay("http://"+n.listen(t), h.key.Token(), "")
	if err != nil {
		t.Fatal(err)
	}
	p.Relay = r
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- p.Run(ctx) }()
	registered := func(r *relay) func() bool {
		return func() bool { return inspect(r, func() int { return r.registrations }) > 0 }
	}
	eventually(t, "the relay knows the hooks", registered(old))

	n.server.Store(strings.TrimPrefix(moved.url, "http://"))
	r.SetConnectionAge(0)
	eventually(t, "the relay knows the hooks at its new address", registered(moved))
	r.SetConnectionAge(time.Hour)
	moved.add(h.seal("d1", h.now, post("x")))
	eventually(t, "a delivery comes from there", func() bool { return len(moved.ackedIDs()) == 1 })
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// network forwards connections to a server. After loseConnections it drops all data of the
// connections that it has, as if the computer had slept while a router forgot them.
type network struct {
	server atomic.Value // host:port, for new connections
	opened atomic.Int64 // connections so far
	lost   atomic.Int64 // how many of them are lost, counted from the first
}

// lead makes new connections lead to a server.
func (n *network) lead(to *httptest.Server) { n.server.Store(to.Listener.Addr().String()) }

func (n *network) loseConnections() { n.lost.Store(n.opened.Load()) }

// listen returns the address for clients.
func (n *network) listen(t testing.TB) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go n.forward(conn, n.opened.Add(1))
		}
	}()
	return l.Addr().String()
}

func (n *network) forward(conn net.Conn, number int64) {
	defer conn.Close()
	server, err := net.Dial("tcp", n.server.Load().(string))
	if err != nil {
		return
	}
	defer server.Close()
	go n.copy(server, conn, number)
	n.copy(conn, server, number)
}

// copy copies data until the connection is lost, and then drops it.
func (n *network) copy(to io.Writer, from io.Reader, number int64) {
	b := make([]byte, 4096)
	for {
		read, err := from.Read(b)
		if err != nil {
			return
		}
		if number <= n.lost.Load() {
			continue
		}
		if _, err := to.Write(b[:read]); err != nil {
			return
		}
	}
}

func TestRelayIsCalledOverANewConnectionAfterASleep(t *testing.T) {
	for _, version := range []int{1, 2} {
		t.Run(fmt.Sprint("HTTP/", version), func(t *testing.T) {
			relay := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.ProtoMajor != version {
					t.Errorf("called with HTTP/%d", r.ProtoMajor)
				}
				io.WriteString(w, `{}`)
			}))
			relay.EnableHTTP2 = version == 2
			relay.StartTLS()
			defer relay.Close()
			var n network
			n.lead(relay)
			r, err := pull.NewRelay("https://"+n.listen(t), "token", "")
			if err != nil {
				t.Fatal(err)
			}
			r.ShortTimeouts(relay.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs)
			answers := func() bool {
				_, err := r.Status(t.Context())
				return err == nil
			}
			eventually(t, "the relay answers", answers)
			n.loseConnections()
			eventually(t, "the relay answers again", answers)
			if n.opened.Load() == n.lost.Load() {
				t.Error("the second answer came over a lost connection")
			}
		})
	}
}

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

func TestConchsOwnRelayIsNamed(t *testing.T) {
	for name, status := range map[string]int{"Conch relay": http.StatusUnauthorized, "another page": http.StatusUnauthorized, "": http.StatusOK} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/" {
				fmt.Fprint(w, name)
				return
			}
			w.WriteHeader(status)
			fmt.Fprint(w, `{"protocol":1,"keyId":"a","maxItems":2000}`)
		}))
		defer server.Close()
		relay, err := pull.NewRelay(server.URL, "secret-token", "")
		if err != nil {
			t.Fatal(err)
		}
		_, err = relay.Status(t.Context())
		if isOther := name == "another page"; errors.Is(err, pull.ErrToken) != isOther || strings.Contains(fmt.Sprint(err), "Conch's own relay") == isOther {
			t.Errorf("%q with %d: %v", name, status, err)
		}
	}
}
