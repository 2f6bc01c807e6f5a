package e2e

import (
	"fmt"
	"net/http"
	"testing"
	"time"
)

// waitersRelay starts a relay that lets n fetches wait.
func waitersRelay(b testing.TB, engine string, n int) *relay {
	b.Helper()
	r := newRelay(b, wide("ARCHON_DIDCOMM_DB="+engine,
		fmt.Sprint("HOLDMAIL_MAX_WAITERS=", n), fmt.Sprint("HOLDMAIL_MAX_CONNECTIONS=", 2*n+100))...)
	r.Run = []string{binary}
	r.start(b)
	return r
}

// mustWait sends a fetch that waits for mail.
func (c *connection) mustWait(b testing.TB, w wallet) {
	b.Helper()
	challenge, err := c.challenge()
	if err != nil {
		b.Fatal(err)
	}
	body := w.proofWith(challenge, extra{"wait": 60})
	if _, err := fmt.Fprintf(c.conn, "POST /api/v1/messages/fetch HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s", c.host, len(body), body); err != nil {
		b.Fatal(err)
	}
}

// answered reports whether a waiting fetch was answered, and reads the answer.
func (c *connection) answered(b testing.TB) bool {
	b.Helper()
	if err := c.conn.SetReadDeadline(time.Now().Add(time.Millisecond)); err != nil {
		b.Fatal(err)
	}
	_, unanswered := c.in.Peek(1)
	if err := c.conn.SetDeadline(time.Now().Add(5 * time.Minute)); err != nil {
		b.Fatal(err)
	}
	if unanswered != nil {
		return false
	}
	if _, err := c.receive(); err != nil {
		b.Fatal(err)
	}
	return true
}

// fillWithWaiters starts as many waiting fetches as the relay allows. The result
// idle is its anonymous memory before, in bytes.
func (r *relay) fillWithWaiters(b testing.TB, n int) (wallets []wallet, connections []*connection, idle int64) {
	b.Helper()
	r.canWait(b, "") // so that what the first call of all takes is there
	idle = r.anonymous(b)
	wallets, connections = make([]wallet, n), r.connections(b, n)
	for i, c := range connections {
		wallets[i] = newWallet(b)
		c.mustWait(b, wallets[i])
	}
	eventually(b, time.Minute, func() (bool, string) {
		if !r.canWait(b, "") {
			return true, ""
		}
		for i, c := range connections { // canWait may have taken the place of one
			if c.answered(b) {
				c.mustWait(b, wallets[i])
			}
		}
		return false, "there is a place left"
	})
	return wallets, connections, idle
}

// canWait starts a fetch that waits one second, and reports whether the relay let
// it wait.
func (r *relay) canWait(t testing.TB, address string) bool {
	t.Helper()
	start := time.Now()
	body := newWallet(t).proofWith(challenge(t, r), extra{"wait": 1})
	wantJSON(t, r.mustCallFrom(t, address, http.MethodPost, "/api/v1/messages/fetch", body), `{"messages":[]}`)
	return time.Since(start) >= time.Second
}
