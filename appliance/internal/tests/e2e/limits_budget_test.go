package e2e

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// startRelayWithBudgets starts a relay that enforces budgets and trusts forwarding
// headers from this machine.
func startRelayWithBudgets(t testing.TB, env ...string) *relay {
	t.Helper()
	return startRelay(t, append([]string{"HOLDMAIL_RATE_LIMIT=on", "HOLDMAIL_TRUSTED_PROXIES=127.0.0.0/8"}, env...)...)
}

// wantOverBudget fails the test unless a refuses a call for its budget and says
// when to try again. It returns how long that is.
func wantOverBudget(t testing.TB, a answer) (wait time.Duration) {
	t.Helper()
	wantType(t, a, http.StatusTooManyRequests)
	var said struct {
		Error   string
		ResetAt int64
	}
	after, err := strconv.Atoi(a.Header.Get("Retry-After"))
	if err != nil || json.Unmarshal(a.Body, &said) != nil || said.Error != "Rate limit exceeded" {
		t.Fatalf("429 %s, Retry-After %q; want it to say when", a.Body, a.Header.Get("Retry-After"))
	}
	wait = time.Duration(after) * time.Second
	sent, err := http.ParseTime(a.Header.Get("Date"))
	if err != nil {
		t.Fatal(err)
	}
	if reset := time.Unix(said.ResetAt, 0).Sub(sent); reset < wait-2*time.Second || reset > wait+2*time.Second {
		t.Errorf("resetAt is %v after the answer, Retry-After %v", reset, wait)
	}
	if a.Header.Get("Access-Control-Allow-Origin") != "*" {
		t.Error("a page cannot read the refusal")
	}
	return wait
}

func TestReadBudgets(t *testing.T) {
	t.Parallel()
	const ann, bob, near, eve = "203.0.113.1", "2001:db8:1:2::1", "2001:db8:1:2::ffff", "198.51.100.1"
	r := startRelayWithBudgets(t, "ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE=4", "ARCHON_DRAWBRIDGE_DIDCOMM_READ_GLOBAL=12",
		"ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=3600")
	ask := func(address string) answer {
		t.Helper()
		return r.mustCallFrom(t, address, http.MethodGet, "/api/v1/didcomm-endpoint", nil)
	}
	for range 4 {
		wantType(t, ask(ann), http.StatusOK)
	}
	wantOverBudget(t, ask(ann))
	for range 4 {
		wantType(t, ask(bob), http.StatusOK)
	}
	wantOverBudget(t, ask(near))        // the same /64
	wantType(t, ask(""), http.StatusOK) // refused calls cost nothing
	wantOverBudget(t, ask(""))          // the last quarter is reserved for known sources that spend little
	for range 3 {
		wantType(t, ask(eve), http.StatusOK)
	}
	wantOverBudget(t, ask(eve)) // the global budget is spent
	wantOverBudget(t, r.mustCallFrom(t, "", http.MethodGet, "/nothing", nil))
	wantType(t, r.mustCallFrom(t, ann, http.MethodGet, "/health", nil), http.StatusOK)
}

func TestRetryAfterIsLongEnough(t *testing.T) {
	t.Parallel()
	const ann = "203.0.113.1"
	r := startRelayWithBudgets(t, "ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE=3", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=5")
	ask := func() answer { return r.mustCallFrom(t, ann, http.MethodGet, "/api/v1/challenge", nil) }
	a := ask()
	for a.Status == http.StatusOK { // a slow machine may ask more than three times: the budget refills meanwhile
		a = ask()
	}
	<-time.After(wantOverBudget(t, a))
	wantType(t, ask(), http.StatusOK)
}

func TestDepositBudgetCountsBytesAndMailboxes(t *testing.T) {
	t.Parallel()
	const ann, bob = "203.0.113.1", "203.0.113.2"
	r := startRelayWithBudgets(t, "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES=10000", "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES=14000",
		"ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=86400") // the budgets refill by 70 bytes in seven minutes
	to := []wallet{newWallet(t), newWallet(t), newWallet(t)}
	six := []wallet{newWallet(t), newWallet(t), newWallet(t), newWallet(t), newWallet(t), newWallet(t)}
	deposit := func(address string, body []byte) answer {
		t.Helper()
		return r.mustCallFrom(t, address, http.MethodPost, "/api/v1/messages", body)
	}
	wantType(t, deposit(ann, envelope(3000, "3000", to[0])), http.StatusOK)
	wantOverBudget(t, deposit(ann, envelope(7070, "more than the 7000 left", to[0])))
	wantType(t, deposit(ann, envelope(2000, "2000, once for all recipients", to...)), http.StatusOK)
	wantType(t, deposit(ann, []byte(strings.Repeat("x", 900))), http.StatusBadRequest)               // which costs its bytes too
	wantType(t, deposit(ann, envelope(1500, "3072, at least 512 a mailbox", six...)), http.StatusOK) // 1028 are left
	wantOverBudget(t, deposit(ann, envelope(1100, "1100", to[0])))
	wantType(t, deposit(bob, envelope(4000, "4000", to[0])), http.StatusOK)
	wantOverBudget(t, deposit(bob, envelope(1100, "more than the global budget has left", to[0])))
	for i, want := range []int{3, 1, 1} {
		ms, err := r.fetch(to[i])
		if err != nil || len(ms) != want {
			t.Errorf("mailbox %d: %d messages, %v; want %d", i, len(ms), err, want)
		}
	}
}

func TestBudgetRefusalDoesNotWaitForTheBody(t *testing.T) {
	t.Parallel()
	r := startRelayWithBudgets(t, "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES=1000", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=3600")
	w := newWallet(t)
	wantType(t, r.mustCallFrom(t, "203.0.113.1", http.MethodPost, "/api/v1/messages", envelope(1000, "all", w)), http.StatusOK)
	conn, err := net.Dial("tcp", strings.TrimPrefix(r.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	io.WriteString(conn, "POST /api/v1/messages HTTP/1.1\r\nHost: relay\r\nX-Forwarded-For: 203.0.113.1\r\nContent-Length: 1000000\r\n\r\n")
	conn.SetReadDeadline(time.Now().Add(10 * time.Second))
	said, err := io.ReadAll(conn) // the relay answers and closes, although no body was sent
	if err != nil || !strings.HasPrefix(string(said), "HTTP/1.1 429 ") || !strings.Contains(string(said), "Connection: close\r\n") {
		t.Errorf("%v\n%s", err, said)
	}
}

// Once, requests that declared a length and sent no body could spend the budget of all clients.
func TestOnlyBytesThatArriveSpendTheBudget(t *testing.T) {
	t.Parallel()
	r := startRelayWithBudgets(t, "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES=10000", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=3600")
	for range 8 { // each costs 512 bytes
		conn, err := net.Dial("tcp", strings.TrimPrefix(r.URL, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		io.WriteString(conn, "POST /api/v1/messages HTTP/1.1\r\nHost: relay\r\nX-Forwarded-For: 203.0.113.1\r\nContent-Length: 5000\r\n\r\n")
		conn.(*net.TCPConn).CloseWrite()
		conn.SetReadDeadline(time.Now().Add(10 * time.Second))
		said, err := io.ReadAll(conn)
		if err != nil || !strings.HasPrefix(string(said), "HTTP/1.1 400 ") {
			t.Fatalf("a request without its body: %v\n%s", err, said)
		}
	}
	wantType(t, r.mustCallFrom(t, "203.0.113.1", http.MethodPost, "/api/v1/messages", envelope(5000, "all of it", newWallet(t))), http.StatusOK)
}

func TestForwardingHeadersOfUntrustedProxiesAreIgnored(t *testing.T) {
	t.Parallel()
	r := startRelay(t, "HOLDMAIL_RATE_LIMIT=on", "ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE=1")
	for range 20 {
		wantType(t, r.mustCallFrom(t, "203.0.113.1", http.MethodGet, "/api/v1/challenge", nil), http.StatusOK)
	}
	const warning = "HOLDMAIL_TRUSTED_PROXIES"
	r.logs(t, warning)
	if got := strings.Count(r.log.String(), warning); got != 1 {
		t.Errorf("%q is in the log %d times, want once\n%s", warning, got, r.log)
	}
}

func TestProxyOnAUnixSocket(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "holdmail.sock")
	r := startRelay(t, "HOLDMAIL_RATE_LIMIT=on", "HOLDMAIL_LISTEN_UNIX="+socket, "HOLDMAIL_LISTEN_UNIX_SOURCE=headers",
		"ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE=2")
	plain := r.client
	r.client = &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "unix", socket)
	}}}
	for range 2 {
		wantType(t, r.mustCallFrom(t, "203.0.113.1", http.MethodGet, "/api/v1/challenge", nil), http.StatusOK)
	}
	wantOverBudget(t, r.mustCallFrom(t, "203.0.113.1", http.MethodGet, "/api/v1/challenge", nil))
	wantType(t, r.mustCallFrom(t, "203.0.113.2", http.MethodGet, "/api/v1/challenge", nil), http.StatusOK)
	r.client = plain
	r.kill(t) // which leaves the socket file behind
	r.start(t)
	r.stop(t)
	if left, err := filepath.Glob(socket); err != nil || len(left) != 0 {
		t.Errorf("stopped, and %q is left (%v)", left, err)
	}
}

func TestProxyProtocol(t *testing.T) {
	t.Parallel()
	r := newRelay(t, "HOLDMAIL_RATE_LIMIT=on", "HOLDMAIL_TRUSTED_PROXIES=127.0.0.2", "HOLDMAIL_PROXY_PROTOCOL=on",
		"ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE=1")
	r.start(t) // the checks of start come from 127.0.0.1, which is not a proxy
	ask := func(header string) answer {
		t.Helper()
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
		client := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dialer.DialContext(ctx, network, address)
			if err == nil {
				_, err = io.WriteString(conn, header)
			}
			return conn, err
		}}
		req := httptest.NewRequest(http.MethodGet, r.URL+"/api/v1/challenge", nil)
		resp, err := client.RoundTrip(req)
		if err != nil {
			return answer{}
		}
		return readAnswer(t, resp)
	}
	const ann, bob = "PROXY TCP4 203.0.113.1 203.0.113.9 4000 80\r\n", "PROXY TCP4 203.0.113.2 203.0.113.9 4000 80\r\n"
	wantType(t, ask(ann), http.StatusOK)
	wantOverBudget(t, ask(ann))
	wantType(t, ask(bob), http.StatusOK)
	if a := ask(""); a.Status == http.StatusOK {
		t.Error("the proxy was answered without a header")
	}
	wantType(t, r.mustCallFrom(t, "", http.MethodGet, "/health", nil), http.StatusOK)
}
