//go:build slow

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// TestSlowReadersNeedLittleMemory has 50 clients fetch a full mailbox at 50 KB/s
// each and leave after 2 MiB. The relay does not buffer the mailbox for them, and
// keeps accepting deposits.
func TestSlowReadersNeedLittleMemory(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name     string
		size     int // of a message; a mailbox of 16 MiB is filled with them
		messages int
	}{
		{"64 KiB messages", 64 << 10, 256},
		{"4 MiB messages", 4 << 20, 4},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			const readers, allowed = 50, 64 << 20
			r, owner := newRelay(t), newWallet(t)
			r.Run = []string{binary}
			r.start(t)
			for n := range tt.messages {
				mustDeposit(t, r, envelope(tt.size, fmt.Sprint(n), owner))
			}
			r.stop(t)
			r.start(t) // so that the idle memory does not include that of the deposits
			idle := r.anonymous(t)

			var slow, others sync.WaitGroup
			done := make(chan struct{})
			for range readers {
				answer := r.fetchSlowly(t, owner)
				slow.Go(func() { readSlowly(t, answer, 2<<20) })
			}
			deposits, peak := 0, int64(0)
			others.Go(func() { deposits = depositUntil(t, r, done) })
			others.Go(func() { peak = r.peakUntil(t, done) })
			slow.Wait()
			close(done)
			others.Wait()

			t.Logf("idle %d KiB, peak %d KiB, %d deposits meanwhile", idle>>10, peak>>10, deposits)
			if peak > idle+allowed {
				t.Errorf("anonymous memory rose from %d to %d KiB, by more than %d KiB", idle>>10, peak>>10, allowed>>10)
			}
			if deposits < 200 {
				t.Errorf("only %d deposits were kept meanwhile", deposits)
			}
		})
	}
}

// readSlowly reads an answer at 50 KB/s until it has enough bytes.
func readSlowly(t testing.TB, answer net.Conn, enough int) {
	defer answer.Close()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	gulp := make([]byte, 5000)
	for read := 0; read < enough; read += len(gulp) {
		<-tick.C
		answer.SetReadDeadline(time.Now().Add(20 * time.Second))
		if n, err := io.ReadFull(answer, gulp); err != nil {
			t.Errorf("an answer broke off after %d bytes: %v", read+n, err)
			return
		}
		if read == 0 && !bytes.HasPrefix(gulp, []byte("HTTP/1.1 200 OK\r\n")) {
			t.Errorf("a slow fetch was answered with %.200q", gulp)
			return
		}
	}
}

// depositUntil makes up to fifty deposits a second until done is closed, and
// returns their number. Each must succeed.
func depositUntil(t testing.TB, r *relay, done <-chan struct{}) (deposits int) {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	to := newWallet(t)
	for {
		select {
		case <-done:
			return deposits
		case <-tick.C:
		}
		size := 1 << 10
		if deposits%50 == 49 {
			size = 128 << 10
		}
		if _, err := r.deposit(envelope(size, fmt.Sprint(deposits), to)); err != nil {
			t.Errorf("a deposit beside slow readers: %v", err)
			return deposits
		}
		deposits++
	}
}

// fetchSlowly sends a fetch for w and returns the connection before it reads the
// answer. The kernel buffers only a few KiB of it.
func (r *relay) fetchSlowly(t testing.TB, w wallet) net.Conn {
	t.Helper()
	dialer := net.Dialer{Control: func(_, _ string, c syscall.RawConn) (err error) {
		return errors.Join(c.Control(func(fd uintptr) {
			err = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 8<<10)
		}), err)
	}}
	conn, err := dialer.Dial("tcp", strings.TrimPrefix(r.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	req, err := http.NewRequest(http.MethodPost, r.URL+"/api/v1/messages/fetch", bytes.NewReader(w.proof(challenge(t, r))))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	if err := req.Write(conn); err != nil {
		t.Fatal(err)
	}
	return conn
}
