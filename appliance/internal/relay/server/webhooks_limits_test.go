package server

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/listen/connlimit"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/storage"
)

func TestStatusesOfWebhookCalls(t *testing.T) {
	c := memoryConfig(t)
	c.Webhook.MaxBody = 100
	r := startWebhooks(t, c)
	defer r.stop()
	token := []string{"Authorization", "Bearer " + r.key.Token()}
	hook := hookHash()
	for _, tt := range []struct {
		name, method, path, body string
		headers                  []string
		status                   int
	}{
		{"a body at the limit", "POST", "/hooks/" + hookID, strings.Repeat("x", 100), nil, 200},
		{"a body above the limit", "POST", "/hooks/" + hookID, strings.Repeat("x", 101), nil, 413},
		{"TRACE", "TRACE", "/hooks/" + hookID, "", nil, 405},
		{"no id", "GET", "/hooks/", "", nil, 404},
		{"a long id", "GET", "/hooks/" + strings.Repeat("a", 257), "", nil, 404},
		{"no token", "GET", "/relay/v1/status", "", nil, 401},
		{"a wrong token", "GET", "/relay/v1/status", "", []string{"Authorization", "Bearer x"}, 401},
		{"the token in the URL", "GET", "/relay/v1/status?access_token=" + r.key.Token(), "", nil, 401},
		{"another scheme", "GET", "/relay/v1/status", "", []string{"Authorization", "Basic " + r.key.Token()}, 401},
		{"the token", "GET", "/relay/v1/status", "", token, 200},
		{"too many deliveries", "GET", "/relay/v1/next?max=65", "", token, 400},
		{"a negative wait", "GET", "/relay/v1/next?wait=-1", "", token, 400},
		{"an empty id", "GET", "/relay/v1/next?holding=a,,b", "", token, 400},
		{"hooks are missing", "PUT", "/relay/v1/hooks", `{}`, token, 400},
		{"an id instead of its hash", "PUT", "/relay/v1/hooks", `{"hooks":["` + hookID + `"]}`, token, 400},
		{"malformed JSON", "PUT", "/relay/v1/hooks", `{"hooks":[`, token, 400},
		{"a deadline above the limit", "PUT", "/relay/v1/hooks", `{"hooks":["` + hook + `"],"deadlines":{"` + hook + `":9.1}}`, token, 400},
		{"a deadline for an unknown hook", "PUT", "/relay/v1/hooks", `{"hooks":[],"deadlines":{"` + hook + `":3}}`, token, 400},
		{"a deadline", "PUT", "/relay/v1/hooks", `{"hooks":["` + hook + `"],"deadlines":{"` + hook + `":2.5}}`, token, 204},
		{"an id that is a number", "POST", "/relay/v1/ack", `{"ids":[1]}`, token, 400},
		{"an answer with an invalid status", "POST", "/relay/v1/ack", `{"answers":{"x":{"status":101}}}`, token, 400},
		{"an answer above the size limit", "POST", "/relay/v1/ack", `{"answers":{"x":{"status":200,"body":{"text":"` + strings.Repeat("x", 1<<20+1) + `"}}}}`, token, 400},
		{"an answer to an unknown delivery", "POST", "/relay/v1/ack", `{"ids":["x"],"answers":{"x":{"status":200,"body":{"text":"` + strings.Repeat("x", 1<<20) + `"}}}}`, token, 200},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := r.in(t)
			if got := r.call(tt.method, tt.path, tt.body, tt.headers...); got.StatusCode != tt.status {
				t.Errorf("%s %s, want %d", got.Status, body(got, nil), tt.status)
			}
		})
	}
	var status map[string]any
	r.callFromHome("GET", "/relay/v1/status", "", http.StatusOK, &status)
	if status["protocol"] != 1.0 || status["keyId"] != r.key.Setup().KeyID() || status["depth"] != 1.0 || status["max"] != 2000.0 || status["oldest"] == nil {
		t.Errorf("status %v, want protocol 1, the key, one delivery of at most 2000, and its time", status)
	}
}

func TestWithoutASetupCodeTheWebhookCallsDoNotExist(t *testing.T) {
	url, stop := start(t, memoryConfig(t))
	defer stop()
	r := webhookRelay{t: t, url: url, client: http.DefaultClient}
	for _, call := range [][2]string{{"POST", "/hooks/" + hookID}, {"PUT", "/hooks/" + hookID}, {"GET", "/relay/v1/status"}, {"GET", "/relay/v1/next"}} {
		if got := r.call(call[0], call[1], ""); got.StatusCode != http.StatusNotFound {
			t.Errorf("%s %s: %s, want 404", call[0], call[1], got.Status)
		}
	}
}

func TestARefusedMethodGetsTheListOfAllowedOnes(t *testing.T) {
	r := startWebhooks(t, memoryConfig(t))
	defer r.stop()
	const methods = "DELETE, GET, HEAD, OPTIONS, PATCH, POST, PUT"
	for _, path := range []string{"/hooks/" + hookID, "/hooks/" + hookID + "/a/b"} {
		got := r.call("PROPFIND", path, "")
		if allow := got.Header.Get("Allow"); got.StatusCode != http.StatusMethodNotAllowed || allow != methods {
			t.Errorf("%s: %s, Allow %q; want 405 and %s", path, got.Status, allow, methods)
		}
	}
}

// A request that is refused today may be accepted tomorrow.
func TestNoAnswerToAWebhookCallMayBeCached(t *testing.T) {
	r := startWebhooks(t, memoryConfig(t))
	defer r.stop()
	for _, path := range []string{"/hooks/" + hookID, "/hooks/unknown", "/relay/v1/next"} {
		if got := r.call("GET", path, ""); got.Header.Get("Cache-Control") != "no-store" {
			t.Errorf("%s: %s, Cache-Control %q; want no-store", path, got.Status, got.Header.Get("Cache-Control"))
		}
	}
}

// A client that expects 100 Continue gets it when the relay begins to read the body.
func TestARefusalIsSentBeforeTheBodyIsRead(t *testing.T) {
	r := startWebhooks(t, memoryConfig(t))
	defer r.stop()
	const head = " HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\n"
	chunked, sized := head+"Transfer-Encoding: chunked\r\n\r\n", head+"Content-Length: 10\r\n\r\n"
	tooLong := head + fmt.Sprintf("Content-Length: %d\r\n\r\n", 1<<20+1)
	for _, tt := range []struct {
		name, request string
		status        int
	}{
		{"an unknown hook", "POST /hooks/unknown" + sized, 404},
		{"an unknown hook, chunked", "POST /hooks/unknown" + chunked, 404},
		{"a path below an unknown hook", "POST /hooks/unknown/" + hookID + sized, 404},
		{"an escaped slash", "POST /hooks/" + hookID + "%2Fx" + sized, 404},
		{"an escaped letter", "POST /hooks/%73" + hookID[1:] + sized, 404},
		{"another method", "PROPFIND /hooks/" + hookID + sized, 405},
		{"too long", "POST /hooks/" + hookID + tooLong, 413},
		{"no token", "POST /relay/v1/ack" + sized, 401},
		{"a registered hook", "POST /hooks/" + hookID + sized, 100},
		{"a path below a registered hook", "PATCH /hooks/" + hookID + "/a/..%2Fb" + sized, 100},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := r.in(t)
			answer := r.sendRaw(tt.request)
			if answer.StatusCode != tt.status || tt.status != 100 && !answer.Close {
				t.Errorf("%s, close %v; want %d and that the connection is closed", answer.Status, answer.Close, tt.status)
			}
		})
	}
}

// maxDiscarded is how many bytes of a refused request the server may read: 256 KiB of the body, so that
// the sender can read the refusal, and what fits into the buffers.
const maxDiscarded = 256<<10 + 64<<10

func TestLittleIsReadOfARefusedBody(t *testing.T) {
	c := memoryConfig(t)
	var mu sync.Mutex        // guards conn
	var conn *connlimit.Conn // the connection of the last request
	r := startWebhooks(t, c, func(a *Appliance) {
		next := a.handler
		a.handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			conn = connlimit.ConnOf(request.Of(r).Conn)
			mu.Unlock()
			next.ServeHTTP(w, r)
		})
	})
	defer r.stop()
	for _, tt := range []struct {
		name, head string
		status     int
	}{
		{"an unknown hook", "POST /hooks/unknown HTTP/1.1\r\nHost: x\r\n", 404},
		{"an unknown hook, HTTP/1.0", "POST /hooks/unknown HTTP/1.0\r\n", 404},
		{"a path below an unknown hook", "POST /hooks/unknown/x HTTP/1.1\r\nHost: x\r\n", 404},
		{"a test of a hook", "OPTIONS /hooks/" + hookID + " HTTP/1.1\r\nHost: x\r\n", 200},
		{"another method", "PROPFIND /hooks/" + hookID + " HTTP/1.1\r\nHost: x\r\n", 405},
		{"too long", "POST /hooks/" + hookID + " HTTP/1.1\r\nHost: x\r\n", 413},
		{"no token", "PUT /relay/v1/hooks HTTP/1.1\r\nHost: x\r\n", 401},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := r.in(t)
			head := tt.head + "Content-Length: 100000000\r\n\r\n"
			answer := r.sendRaw(head)
			if answer.StatusCode != tt.status || !answer.Close {
				t.Errorf("%s, close %v; want %d and that the connection is closed", answer.Status, answer.Close, tt.status)
			}
			if r.sendLargeBody(head) == nil {
				t.Error("the relay read the whole body")
			}
			mu.Lock()
			read := conn.BytesRead()
			mu.Unlock()
			if read > maxDiscarded {
				t.Errorf("the relay read %d bytes, want at most %d", read, maxDiscarded)
			}
		})
	}
}

// sendLargeBody sends a request with a body of a hundred million bytes, and ignores the answer.
func (r webhookRelay) sendLargeBody(head string) error {
	conn, err := r.dial()
	if err != nil {
		return err
	}
	if _, err := io.WriteString(conn, head); err != nil {
		return err
	}
	piece := make([]byte, 1<<16)
	for sent := 0; sent < 100_000_000; sent += len(piece) {
		if _, err := conn.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

func TestAFullQueueRefusesDeliveriesAndKeepsTheOldOnes(t *testing.T) {
	c := memoryConfig(t)
	c.Webhook.Caps.HookDeliveries = 2
	r := startWebhooks(t, c)
	defer r.stop()
	r.wantStatus("the first delivery", r.send("x"), http.StatusOK)
	r.wantStatus("the second delivery", r.send("x"), http.StatusOK)
	r.wantStatus("a delivery above the cap", r.send("x"), http.StatusServiceUnavailable)
	if got := len(r.lease("")); got != 2 {
		t.Errorf("leased %d deliveries, want 2", got)
	}
	r.wantStatus("/health while only the queue is full", r.call("GET", "/health", ""), http.StatusOK)
}

func TestMailAndWebhooksHaveSeparateCaps(t *testing.T) {
	for _, engine := range []string{"bolt", "memory"} {
		t.Run(engine, func(t *testing.T) {
			c := testConfig(t)
			c.Engine = engine
			c.Caps.TotalMessages, c.Webhook.Caps.Deliveries = 2, 3
			r := startWebhooks(t, c)
			defer r.stop()
			for range 2 {
				r.wantStatus("a deposit", r.deposit(), http.StatusOK)
			}
			r.wantStatus("a deposit above the cap", r.deposit(), http.StatusTooManyRequests)
			for range 3 {
				r.wantStatus("a delivery while mail is full", r.send("x"), http.StatusOK)
			}
			r.wantStatus("a delivery above the cap", r.send("x"), http.StatusServiceUnavailable)
			r.acknowledgeAll(3)
			for range 3 {
				r.wantStatus("a delivery in the place of an acknowledged one", r.send("x"), http.StatusOK)
			}
			r.wantStatus("a deposit after that", r.deposit(), http.StatusTooManyRequests)
		})
	}
}

func TestDepositsWorkWhileTheQueueIsFull(t *testing.T) {
	c := testConfig(t)
	c.Webhook.Caps.Deliveries = 1
	r := startWebhooks(t, c)
	defer r.stop()
	r.wantStatus("a delivery", r.send("x"), http.StatusOK)
	r.wantStatus("a delivery above the cap", r.send("x"), http.StatusServiceUnavailable)
	r.wantStatus("a deposit", r.deposit(), http.StatusOK)
}

// The home computer can still fetch and acknowledge deliveries, which makes space for new ones.
func TestAFullDiskRefusesOnlyNewDeliveries(t *testing.T) {
	c := testConfig(t)
	c.Webhook.Caps.HookBytes = c.Webhook.Caps.Bytes
	r := startWebhooks(t, c)
	r.stop()
	c.DiskFloor = 1 << 50 // more than any disk has free, so that the file must not grow
	r = r.start(c)
	defer r.stop()
	body, stored := strings.Repeat("x", 1<<19), 0
	for r.fits(body) {
		if stored++; stored == 60 {
			t.Fatal("60 deliveries fit, want that the disk is full before")
		}
	}
	if stored == 0 {
		t.Fatal("the first delivery does not fit, want that the free part of the file is used")
	}
	r.register() // the home computer does this before it leases
	r.callFromHome("GET", "/relay/v1/status", "", http.StatusOK, nil)
	r.acknowledgeAll(stored)
	r.wantStatus("a delivery in the place of the acknowledged ones", r.send(body), http.StatusOK)
}

// fits sends a delivery, and reports false if the disk has no space for it.
func (r webhookRelay) fits(text string) bool {
	r.t.Helper()
	got := r.send(text)
	if got.StatusCode == http.StatusOK {
		return true
	}
	r.wantStatus("a delivery without free space", got, http.StatusServiceUnavailable)
	if answer := body(got, nil); !strings.Contains(answer, storage.ErrDiskFull.Error()) {
		r.t.Errorf("the answer is %s, want %v", answer, storage.ErrDiskFull)
	}
	return false
}

// acknowledgeAll leases and acknowledges all deliveries, of which there must be want.
func (r webhookRelay) acknowledgeAll(want int) {
	r.t.Helper()
	batch := r.lease("")
	if got := r.acknowledge(batch...); got != want {
		r.t.Errorf("%d deliveries acknowledged, want %d", got, want)
	}
	if got := r.acknowledge(batch...); got != 0 {
		r.t.Errorf("%d deliveries acknowledged twice, want 0", got)
	}
}

// deposit deposits a new envelope of a little more than a thousand bytes.
func (r webhookRelay) deposit() *http.Response {
	r.t.Helper()
	return r.call("POST", "/api/v1/messages", envelope(r.t, fmt.Sprintf("%01000x", rand.Uint64())))
}

// envelope returns an envelope for one recipient.
func envelope(t testing.TB, ciphertext string) string {
	t.Helper()
	return marshal(t, map[string]any{
		"protected": "e30", "iv": "x", "tag": "x", "ciphertext": ciphertext,
		"recipients": []any{map[string]any{"header": map[string]string{"kid": "did:cid:ann#k"}}},
	})
}

// wantStatus reports an error if the answer has another status, or is a refusal without Retry-After.
func (r webhookRelay) wantStatus(what string, got *http.Response, status int) {
	r.t.Helper()
	if got.StatusCode != status || status != http.StatusOK && got.Header.Get("Retry-After") == "" {
		r.t.Errorf("%s: %s, Retry-After %q; want %d", what, got.Status, got.Header.Get("Retry-After"), status)
	}
}

func TestWebhookCallsHaveBudgetsOfTheirOwn(t *testing.T) {
	c := memoryConfig(t)
	c.Webhook.RatePerHook, c.Webhook.Rate, c.ReadGlobal, c.ReadPerSource = 3, 100, 2, 2
	r := startWebhooks(t, c)
	defer r.stop()
	for range 3 {
		r.wantStatus("a delivery within the budget of its hook", r.send("x"), http.StatusOK)
	}
	r.wantStatus("a delivery above the budget of its hook", r.send("x"), http.StatusTooManyRequests)
	r.spendReadBudget()
	if got := len(r.lease("")); got != 3 {
		t.Errorf("leased %d deliveries, want 3", got)
	}
}

// spendReadBudget makes calls without a valid token or hook until the read budget, which must be 2,
// refuses one.
func (r webhookRelay) spendReadBudget() {
	r.t.Helper()
	for _, tt := range []struct {
		path   string
		status int
	}{{"/relay/v1/next", 401}, {"/hooks/unknown", 404}, {"/hooks/unknown", 429}} {
		if got := r.call("GET", tt.path, ""); got.StatusCode != tt.status {
			r.t.Errorf("%s without authorization: %s, want %d", tt.path, got.Status, tt.status)
		}
	}
}

// Webhook senders and the home computer may call through Tor. Other clients there cannot spend their
// budgets.
func TestWebhooksWorkThroughTor(t *testing.T) {
	c := memoryConfig(t)
	c.Onion.Listen = filepath.Join(t.TempDir(), "onion.sock")
	c.Onion.ReadGlobal, c.Onion.CircuitsPerWindow = 2, 3
	r := startWebhooks(t, c)
	defer r.stop()
	tor := r
	tor.client = &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		var d net.Dialer
		conn, err := d.DialContext(ctx, "unix", c.Onion.Listen)
		if err == nil {
			_, err = io.WriteString(conn, "PROXY TCP6 fc00:dead:beef:4dad::0:7 ::1 65535 42\r\n")
		}
		return conn, err
	}}}
	tor.spendReadBudget()
	if got := r.call("GET", "/hooks/unknown", ""); got.StatusCode != http.StatusNotFound {
		t.Errorf("an unknown hook without Tor: %s, want 404", got.Status)
	}
	tor.wantStatus("a delivery through Tor", tor.send("hi"), http.StatusOK)
	if got := tor.receive(); string(got.Body) != "hi" {
		t.Errorf("received %q, want hi", got.Body)
	}
}

// Attackers use nearly all connections, for unknown hooks, wrong tokens and bodies that never arrive.
func TestTheHomeComputerIsServedDuringAnAttack(t *testing.T) {
	const connections, deliveries = 500, 30
	c := testConfig(t)
	c.ReadPerSource, c.ReadGlobal = connections/2, connections/2 // the attackers soon spend this budget
	r := startWebhooks(t, c)
	defer r.stop()
	for range deliveries {
		r.wantStatus("a delivery", r.send("hello"), http.StatusOK)
	}
	a := startAttack(r, connections, []string{
		"POST /hooks/unknown HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n",
		"GET /relay/v1/next?wait=25 HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer " + strings.Repeat("x", 16<<10) + "\r\n\r\n",
		"POST /relay/v1/ack HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n",
		"POST /hooks/" + hookID + " HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\nslow",
	})
	defer a.stop()
	waitUntil(t, "the attackers use most connections and have spent the read budget", func() bool {
		answer := r.call("GET", "/relay/v1/status", "")
		answer.Body.Close()
		return a.open() >= connections*9/10 && answer.StatusCode == http.StatusTooManyRequests
	})
	for range deliveries {
		batch := r.lease("?wait=25&max=1")
		if len(batch) != 1 {
			t.Fatalf("leased %d deliveries, want 1", len(batch))
		}
		if got := r.acknowledge(batch...); got != 1 {
			t.Errorf("%d deliveries acknowledged, want 1", got)
		}
	}
	r.callFromHome("GET", "/relay/v1/status", "", http.StatusOK, nil)
}

// attack opens many connections, begins a request on each, and repeats that when the relay closes
// one.
type attack struct {
	address string
	g       sync.WaitGroup
	ended   chan struct{} // closed by stop

	mu    sync.Mutex // guards conns
	conns map[net.Conn]bool
}

func startAttack(r webhookRelay, connections int, requests []string) *attack {
	a := &attack{address: strings.TrimPrefix(r.url, "http://"), conns: map[net.Conn]bool{}, ended: make(chan struct{})}
	for i := range connections {
		a.g.Go(func() {
			for tick := time.NewTicker(100 * time.Millisecond); ; <-tick.C {
				select {
				case <-a.ended:
					return
				default:
					a.begin(requests[i%len(requests)])
				}
			}
		})
	}
	return a
}

// begin begins a request on a new connection, and waits until the relay or stop closes it.
func (a *attack) begin(request string) {
	conn, err := net.Dial("tcp", a.address)
	if err != nil {
		return
	}
	a.mu.Lock()
	a.conns[conn] = true
	a.mu.Unlock()
	_, _ = io.WriteString(conn, request) // fails if the relay refuses it early
	_, _ = io.Copy(io.Discard, conn)
	a.mu.Lock()
	delete(a.conns, conn)
	a.mu.Unlock()
	conn.Close()
}

// open returns the number of open connections.
func (a *attack) open() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.conns)
}

// stop closes all connections, also those that are being opened, and waits for the end.
func (a *attack) stop() {
	close(a.ended)
	done := make(chan struct{})
	go func() { a.g.Wait(); close(done) }()
	for tick := time.NewTicker(10 * time.Millisecond); ; <-tick.C {
		select {
		case <-done:
			return
		default:
		}
		a.mu.Lock()
		for conn := range a.conns {
			conn.Close()
		}
		a.mu.Unlock()
	}
}
