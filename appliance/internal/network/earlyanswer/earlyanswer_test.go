package earlyanswer_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/earlyanswer"
)

// reset is a connection that takes only the head of a request.
type reset struct {
	net.Conn
	written bool
}

func (r *reset) Write(p []byte) (int, error) {
	if r.written {
		return 0, syscall.EPIPE
	}
	r.written = true
	return len(p), nil
}

func TestAnAnswerWinsOverAFailedWrite(t *testing.T) {
	for _, answer := range []string{"HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n", ""} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			defer far.Close()
			if answer != "" {
				time.AfterFunc(time.Millisecond, func() { io.WriteString(far, answer) }) // after the write has failed
			}
			ctx, done := earlyanswer.Prefer(t.Context())
			defer done()
			req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://relay/", strings.NewReader(strings.Repeat("a", 1<<20)))
			if err != nil {
				t.Fatal(err)
			}
			transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return &reset{Conn: near}, nil }}
			res, err := transport.RoundTrip(req)
			if (err == nil) != (answer != "") || err == nil && res.StatusCode != http.StatusRequestEntityTooLarge {
				t.Errorf("RoundTrip = %v, %v after the answer %q", res, err, answer)
			}
		})
	}
}
