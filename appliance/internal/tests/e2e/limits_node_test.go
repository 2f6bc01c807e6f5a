//go:build slow

package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// The budgets refill so slowly here that no call waits for them.
func TestCallsToTheNodeHaveBudgets(t *testing.T) {
	n := startNode(t)
	r := startRelay(t, "HOLDMAIL_NODE_URL="+n.URL, "HOLDMAIL_RATE_LIMIT=on", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=86400",
		"ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE=2", "ARCHON_DRAWBRIDGE_DIDCOMM_READ_GLOBAL=2",
		"ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES=100000", "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES=100000")
	picture := strings.Repeat("x", 60_000)
	if a := r.post(t, "/api/v1/ipfs/data", "application/octet-stream", picture); a.Status != http.StatusOK {
		t.Errorf("an upload within the budget: %d %s", a.Status, a.Body)
	}
	wantType(t, r.post(t, "/api/v1/ipfs/data", "application/octet-stream", picture), http.StatusTooManyRequests)
	searches := 0
	for r.post(t, "/api/v1/query", "application/json", "{}").Status == http.StatusOK {
		searches++
	}
	// Each call with a body is also a read.
	if searches != 18 {
		t.Errorf("%d searches, want 18 after two uploads with a budget of 20 calls", searches)
	}
	wantType(t, r.send(t, request{Method: http.MethodGet, Path: "/api/v1/ready"}), http.StatusTooManyRequests)
	wantType(t, r.send(t, request{Method: http.MethodGet, Path: "/api/v1/challenge"}), http.StatusOK)
}

// TestClientsThatStopReadingDoNotKeepTheNodeFromOthers lets clients hold all calls to the node,
// each with a large answer that they do not read.
func TestClientsThatStopReadingDoNotKeepTheNodeFromOthers(t *testing.T) {
	t.Parallel()
	const most = 512 / 16 // of the connections, by default
	piece := make([]byte, 1<<20)
	var begun atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Path == "/api/v1/ready" {
			io.WriteString(w, "true")
			return
		}
		begun.Add(1)
		for range 60 {
			if _, err := w.Write(piece); err != nil {
				return
			}
		}
	}))
	t.Cleanup(node.Close)
	r := newRelay(t, "HOLDMAIL_NODE_URL="+node.URL)
	r.Run = []string{binary}
	r.start(t)
	before := r.anonymous(t)
	for range most {
		c, err := r.dial()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.conn.Close() })
		if _, err := io.WriteString(c.conn, "GET /api/v1/ipfs/stream/bafy HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, time.Minute, func() (bool, string) { return begun.Load() == most, "not all downloads have begun" })

	start := time.Now()
	wantJSON(t, r.send(t, request{Method: http.MethodGet, Path: "/api/v1/ready"}), `true`)
	took, after := time.Since(start), r.anonymous(t)
	t.Logf("a call beside them took %v; %d downloads take %.1f MiB", took.Round(time.Millisecond), most, mebibytes(after-before))
	if after > before+8<<20 {
		t.Errorf("memory grew by %d bytes, want at most 8 MiB", after-before)
	}
	wantMail(t, r, newWallet(t))
}
