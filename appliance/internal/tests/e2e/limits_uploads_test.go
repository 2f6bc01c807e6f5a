//go:build slow

package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

const (
	floodUpload = 5 << 20        // the largest envelope
	honest      = "203.0.113.99" // the source of a client that behaves well
)

// TestSlowUploadsAreEndedForFastOnes fills the relay's memory with uploads that
// stand still. The relay ends some of them to accept one that does not.
func TestSlowUploadsAreEndedForFastOnes(t *testing.T) {
	t.Parallel()
	r := startRelay(t, "HOLDMAIL_TRUSTED_PROXIES=127.0.0.0/8")
	const size = 2 << 20
	largest := envelope(floodUpload, "late", newWallet(t))
	var slow []net.Conn
	for n := range 12 {
		conn, err := net.Dial("tcp", strings.TrimPrefix(r.URL, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		part := forwarded("POST", "/api/v1/messages", fmt.Sprintf("198.51.100.%d", n), packedType, largest)[:size]
		if _, err := conn.Write(part); err != nil {
			t.Fatal(err)
		}
		slow = append(slow, conn)
	}
	eventually(t, 20*time.Second, func() (bool, string) {
		a, err := r.callFrom(honest, http.MethodPost, "/api/v1/messages", largest)
		return err == nil && a.Status == http.StatusOK, fmt.Sprintf("%d %s, %v", a.Status, a.Body, err)
	})
	ended := 0
	for _, conn := range slow {
		if conn.SetReadDeadline(time.Now().Add(time.Second)) != nil {
			continue
		}
		if answer, _ := io.ReadAll(conn); bytes.HasPrefix(answer, []byte("HTTP/1.1 503 ")) &&
			bytes.Contains(answer, []byte("Retry-After: ")) && bytes.Contains(answer, []byte("Connection: close")) {
			ended++
		}
	}
	if ended == 0 || ended == len(slow) {
		t.Errorf("%d of %d slow uploads were ended, want some", ended, len(slow))
	}
}

// forwarded returns an HTTP/1.1 request as a proxy forwards it for the source from.
func forwarded(method, path, from, kind string, body []byte, more ...string) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %s HTTP/1.1\r\nHost: relay\r\nX-Forwarded-For: %s\r\n", method, path, from)
	if kind != "" {
		fmt.Fprintf(&b, "Content-Type: %s\r\n", kind)
	}
	for _, line := range more {
		fmt.Fprintf(&b, "%s\r\n", line)
	}
	if body != nil {
		fmt.Fprintf(&b, "Content-Length: %d\r\n", len(body))
	}
	b.WriteString("\r\n")
	b.Write(body)
	return b.Bytes()
}

// The envelopes of slow deliveries leave memory to deposits, by the same clients too.
// A delivery to a private network must end within ten seconds, which a slow board does not achieve with these envelopes.
func TestSlowDeliverCallsLeaveMemoryForDeposits(t *testing.T) {
	t.Parallel()
	arrived, finish := make(chan bool, 20), make(chan bool)
	host := startWebServer(t, func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		arrived <- true
		select {
		case <-finish:
		case <-t.Context().Done():
		}
		io.WriteString(w, confirmed)
	})
	near := startRelay(t, "SSL_CERT_FILE="+host.Trust, atHome)
	ann := newWallet(t)
	large, small := envelope(5_200_000, "x", ann), envelope(700, "x", ann)
	deliver := func(packed []byte) chan answer {
		return near.deliverMeanwhile(t, ann, "https://localhost:"+host.Port, packed)
	}
	all := []chan answer{deliver(large)}
	<-arrived
	wantRefusal(t, <-deliver(large), http.StatusServiceUnavailable) // there is memory for one
	for range 4 {
		all = append(all, deliver(small))
		<-arrived
	}
	for range 3 {
		if _, err := near.deposit(large); err != nil {
			t.Errorf("a deposit meanwhile: %v", err)
		}
	}
	close(finish)
	for _, answered := range all {
		wantType(t, <-answered, http.StatusOK)
	}
}
