//go:build slow

package e2e

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// onionRelay is a relay with budgets and a socket for connections from Tor.
type onionRelay struct {
	*relay
	socket string
}

func startOnionRelay(t testing.TB, env ...string) onionRelay {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "onion.sock")
	return onionRelay{startRelay(t, append([]string{"HOLDMAIL_RATE_LIMIT=on", "HOLDMAIL_ONION_LISTEN=" + socket}, env...)...), socket}
}

// circuit returns a client on a Tor circuit: its connections begin with the header that
// Tor sends.
func (r onionRelay) circuit(t testing.TB, circuit uint32) *relay {
	return r.clientSending(t, fmt.Sprintf("PROXY TCP6 fc00:dead:beef:4dad::%x:%x ::1 65535 42\r\n", circuit>>16, circuit&0xffff))
}

// clientSending returns a client whose connections begin with header.
func (r onionRelay) clientSending(t testing.TB, header string) *relay {
	way := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		var d net.Dialer
		conn, err := d.DialContext(ctx, "unix", r.socket)
		if err == nil {
			_, err = io.WriteString(conn, header)
		}
		return conn, err
	}}
	t.Cleanup(way.CloseIdleConnections)
	return &relay{URL: r.URL, client: &http.Client{Transport: way}, log: r.log}
}

func (r *relay) wantChallenge(t testing.TB) {
	t.Helper()
	wantType(t, r.mustCallFrom(t, "", http.MethodGet, "/api/v1/challenge", nil), http.StatusOK)
}

func TestEachCircuitHasItsOwnBudget(t *testing.T) {
	t.Parallel()
	r := startOnionRelay(t, "ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE=3", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=3600")
	ann, bob := r.circuit(t, 0xffffffff), r.circuit(t, 7)
	for range 3 {
		ann.wantChallenge(t)
	}
	wantOverBudget(t, ann.mustCallFrom(t, "203.0.113.1", http.MethodGet, "/api/v1/challenge", nil)) // whatever its headers say
	wantOverBudget(t, r.circuit(t, 0xffffffff).mustCallFrom(t, "", http.MethodGet, "/api/v1/challenge", nil))
	bob.wantChallenge(t)
}

func TestFloodByTheOnionListenerLeavesOtherBudgetsAlone(t *testing.T) {
	t.Parallel()
	const size, all, onion = 1000, 20_000, 10_000 // bytes, in a window
	r := startOnionRelay(t, "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES=20000", "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES=5000",
		"HOLDMAIL_ONION_DEPOSIT_GLOBAL_BYTES=10000", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=86400")
	to := newWallet(t)
	var kept, refused atomic.Int64
	var g sync.WaitGroup
	for circuit := range 20 {
		client := r.circuit(t, uint32(circuit))
		g.Go(func() {
			for n := range 10 {
				switch a, err := client.call(http.MethodPost, "/api/v1/messages", "", envelope(size, fmt.Sprint(circuit, "-", n), to)); {
				case err != nil:
					t.Error(err)
				case a.Status == http.StatusOK:
					kept.Add(size)
				case a.Status == http.StatusTooManyRequests:
					refused.Add(1)
				default:
					t.Errorf("%d %s", a.Status, a.Body)
				}
			}
		})
	}
	// During the flood and after it, other clients have their whole budget.
	deposit := func(n int) answer {
		return r.mustCallFrom(t, "", http.MethodPost, "/api/v1/messages", envelope(size, fmt.Sprint("clearnet-", n), to))
	}
	for n := range all / size / 2 {
		wantType(t, deposit(n), http.StatusOK)
	}
	g.Wait()
	for n := range all / size / 2 {
		wantType(t, deposit(100+n), http.StatusOK)
	}
	wantOverBudget(t, deposit(200))
	// A quarter of the budget is reserved for circuits that spend little.
	if n := kept.Load(); n <= onion*3/4-size || n > onion || refused.Load() != 20*10-n/size {
		t.Errorf("%d bytes were kept of the flood, and %d deposits refused; want %d to %d bytes", n, refused.Load(), onion*3/4, onion)
	}
}

func TestNewCircuitsAreLimited(t *testing.T) {
	t.Parallel()
	r := startOnionRelay(t, "HOLDMAIL_ONION_CIRCUITS_PER_WINDOW=3", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=3600")
	for circuit := range uint32(3) {
		r.circuit(t, circuit).wantChallenge(t)
	}
	wantOverBudget(t, r.circuit(t, 3).mustCallFrom(t, "", http.MethodGet, "/api/v1/challenge", nil))
	r.circuit(t, 1).wantChallenge(t) // a known circuit
	r.wantChallenge(t)
	wantType(t, r.circuit(t, 4).mustCallFrom(t, "", http.MethodGet, "/health", nil), http.StatusOK)
}

func TestOnionListenerHasHalfOfTheChallenges(t *testing.T) {
	t.Parallel()
	r := startOnionRelay(t, "ARCHON_DIDCOMM_MAX_CHALLENGES=20")
	for circuit := range uint32(5) { // a tenth each
		r.circuit(t, circuit).wantChallenge(t)
		r.circuit(t, circuit).wantChallenge(t)
		wantType(t, r.circuit(t, circuit).mustCallFrom(t, "", http.MethodGet, "/api/v1/challenge", nil), http.StatusTooManyRequests)
	}
	wantType(t, r.circuit(t, 9).mustCallFrom(t, "", http.MethodGet, "/api/v1/challenge", nil), http.StatusTooManyRequests)
	for range 10 {
		r.wantChallenge(t)
	}
}

func TestOnionListenerRefusesOtherThanTorCircuits(t *testing.T) {
	t.Parallel()
	r := startOnionRelay(t)
	for _, header := range []string{
		"",
		"PROXY TCP4 203.0.113.1 203.0.113.9 4000 80\r\n",
		"PROXY TCP6 fc00:dead:beef:4dae::1 ::1 65535 42\r\n",
		"PROXY TCP6 fc00:dead:beef:4dad:0:1:0:1 ::1 65535 42\r\n", // within the /64, not the /96
		"PROXY UNKNOWN\r\n",
		"PROXY TCP6 fc00:dead:beef:4dad::1 ::1 65535 42", // the request comes on the same line
		"PROXY TCP6 fc00:dead:beef:4dad::1 ::1 65535 42" + strings.Repeat(" ", 5000) + "\r\n",
		"\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00",                               // version 2, without an address
		"\r\n\r\n\x00\r\nQUIT\n\x21\x21\xff\xff" + strings.Repeat("x", 70_000), // version 2, and long
		"\x16\x03\x01\x00\x05hello",                                            // TLS
	} {
		if a, err := r.clientSending(t, header).call(http.MethodGet, "/api/v1/challenge", "", nil); err == nil {
			t.Errorf("after %q: %d %s, want a connection that ends", header, a.Status, a.Body)
		}
	}
	r.circuit(t, 1).wantChallenge(t)
}

func TestOnionListenerEndsConnectionsWithoutAHeader(t *testing.T) {
	t.Parallel()
	r := startOnionRelay(t)
	for _, part := range []string{"", "P", "PROXY TCP6 fc00:dead:beef:4dad::1 "} {
		conn, err := net.Dial("unix", r.socket)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := io.WriteString(conn, part); err != nil {
			t.Fatal(err)
		}
		if err := conn.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if n, err := io.Copy(io.Discard, conn); err != nil {
			t.Errorf("after %q: %d bytes, then %v; want the end", part, n, err)
		}
	}
}

func TestTorWithoutCircuitIDsSharesOneBudget(t *testing.T) {
	t.Parallel()
	r := startOnionRelay(t, "HOLDMAIL_ONION_CIRCUITS=off", "HOLDMAIL_ONION_READ_GLOBAL=3", "ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE=1",
		"ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=3600")
	for range 3 {
		r.clientSending(t, "").wantChallenge(t)
	}
	wantOverBudget(t, r.clientSending(t, "").mustCallFrom(t, "", http.MethodGet, "/api/v1/challenge", nil))
	r.wantChallenge(t)
}

func TestOnionSocketSurvivesAKill(t *testing.T) {
	t.Parallel()
	gid := os.Getgid()
	r := startOnionRelay(t, "HOLDMAIL_ONION_GROUP="+fmt.Sprint(gid))
	at, err := os.Lstat(r.socket)
	if err != nil || at.Mode() != fs.ModeSocket|0o660 || int(at.Sys().(*syscall.Stat_t).Gid) != gid {
		t.Fatalf("the socket is %v, %v; want mode 0660 and group %d", at, err, gid)
	}
	r.kill(t) // which leaves the socket file behind
	r.start(t)
	r.circuit(t, 1).wantChallenge(t)
	r.logs(t, r.socket)
}

func TestOnionSocketIsInTheRuntimeDirectory(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	r := onionRelay{startRelay(t, "RUNTIME_DIRECTORY="+folder), filepath.Join(folder, "onion.sock")}
	r.circuit(t, 1).wantChallenge(t)
}

func TestUnknownOnionGroupEndsTheStart(t *testing.T) {
	t.Parallel()
	r := newRelay(t, "HOLDMAIL_ONION_LISTEN="+filepath.Join(t.TempDir(), "onion.sock"), "HOLDMAIL_ONION_GROUP=holdmail-nobody-there")
	r.spawn(t)
	<-r.exited
	if text := r.log.String(); !strings.Contains(text, `this machine has no group "holdmail-nobody-there"`) {
		t.Errorf("%s", text)
	}
}

func TestEndpointPrefersThePublicURLToTheOnionName(t *testing.T) {
	t.Parallel()
	const onion = "pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion"
	for _, tt := range []struct{ name, url, want string }{
		{"onion alone", "", `{"endpoint":"http://` + onion + `/didcomm"}`},
		{"both", "https://relay.example", `{"endpoint":"https://relay.example/didcomm"}`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := startRelay(t, "HOLDMAIL_ONION_NAME="+onion, "HOLDMAIL_PUBLIC_URL="+tt.url, "HOLDMAIL_HIDE_IP=off")
			a := r.mustCallFrom(t, "", http.MethodGet, "/api/v1/didcomm-endpoint", nil)
			if got := strings.TrimSpace(string(a.Body)); got != tt.want {
				t.Errorf("%s, want %s", got, tt.want)
			}
			r.logs(t, "endpoint="+strings.TrimSuffix(strings.TrimPrefix(tt.want, `{"endpoint":"`), `"}`))
		})
	}
}
