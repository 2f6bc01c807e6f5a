package appliance

import (
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

// Attackers use nearly all connections, for unknown hooks, wrong tokens and bodies that never arrive.
func TestTheHomeComputerIsServedDuringAnAttack(t *testing.T) {
	const connections, deliveries = 500, 30
	c := testConfig(t)
	c.ReadPerSource, c.ReadGlobal = connections/2, connections/2 // which the attackers soon spend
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
