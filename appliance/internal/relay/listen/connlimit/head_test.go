package connlimit

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// headersOf returns n short header lines.
func headersOf(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "a%d:\n", i)
	}
	return b.String()
}

// connectHTTP1 returns the client's end of a connection whose heads are limited.
func connectHTTP1(t testing.TB, h http.HandlerFunc) client {
	t.Helper()
	pipes := newPipeListener()
	serve(t, headListener{newLimiter(10, "").Limit(pipes)}, LimitBodies(unlimited())(LimitRequests(h)))
	return pipes.dial(t)
}

func TestARequestMayHaveAHundredHeaders(t *testing.T) {
	const line = "POST / HTTP/1.1\r\nHost: relay\r\n"
	for _, tt := range []struct{ name, sent, want string }{
		{"as many as allowed", line + headersOf(maxHeaders-1) + "\n", "200"},
		{"one more", line + headersOf(maxHeaders) + "\n", "431"},
		{"one more, unfinished", line + headersOf(maxHeaders), "431"},
		{"lines that continue a header", line + "A: 1\n" + strings.Repeat(" 2\n", maxHeaders), "431"},
		{"a body of many lines", line + "Content-Length: 3000\r\n\r\n" + strings.Repeat("\n", 3000), "200"},
		{"a short list of trailers", line + "Trailer: A, B\nTransfer-Encoding: chunked\n\n0\n\n", "200"},
		{"a long list in several headers", line + strings.Repeat("tRAILER: a, b, c, d, e, f\n", 20), "431"},
		{"a long list in a header of several lines", line + "Trailer: a,\n" + strings.Repeat(" b, c, d, e, f,\n", 20), "431"},
		{"a trailer with many names", line + "Trailer: " + strings.ReplaceAll(headersOf(maxHeaders+1), ":\n", ",") + "\nTransfer-Encoding: chunked\n\n0\n\n", "431"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := connectHTTP1(t, readBody)
				inBackground(t, c, func() { _, _ = io.WriteString(c, tt.sent) }) // a refusal may come first
				answer, err := http.ReadResponse(c.answers, nil)
				if err != nil {
					t.Fatal(err)
				}
				defer answer.Body.Close()
				if !strings.HasPrefix(answer.Status, tt.want) {
					t.Errorf("status %s, want %s", answer.Status, tt.want)
				}
			})
		})
	}
}

func TestTheHeadersOfEveryRequestOnAConnectionAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connectHTTP1(t, readBody)
		for range 5 {
			c.write(t, "POST / HTTP/1.1\r\nHost: relay\r\nContent-Length: 300\r\n"+headersOf(maxHeaders-2)+"\n"+strings.Repeat("\n", 300)+"\r\n") // old clients add an empty line
			answer, err := http.ReadResponse(c.answers, nil)
			if err != nil || answer.StatusCode != http.StatusOK {
				t.Fatalf("answer %v, %v; want 200", answer, err)
			}
			if _, err := io.Copy(io.Discard, answer.Body); err != nil {
				t.Fatal(err)
			}
		}
		c.write(t, "GET / HTTP/1.1\r\nHost: relay\r\n"+headersOf(maxHeaders))
		if answer, err := http.ReadResponse(c.answers, nil); err != nil || answer.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
			t.Errorf("answer %v, %v; want 431", answer, err)
		}
	})
}

// The server parses what it has buffered before the next head is counted.
func TestTheServerBuffersLittleBehindARequest(t *testing.T) {
	client, server := net.Pipe()
	defer client.Close()
	go func() { _, _ = client.Write(make([]byte, 2*serverBuffer)) }()
	if n, err := LimitHeads(server).Read(make([]byte, serverBuffer)); n > maxAhead || err != nil {
		t.Errorf("Read = %d, %v; want at most %d bytes", n, err, maxAhead)
	}
}

func TestAFloodOfFramesIsSlowedDown(t *testing.T) {
	start := time.Now()
	f := frameLimit{since: start}
	for _, tt := range []struct {
		frames int64 // all so far
		after  time.Duration
		want   time.Duration
	}{
		{frameBurst, 0, 0},
		{frameBurst + frameRate, 0, time.Second},
		{frameBurst + frameRate, time.Second, 0},
		{frameBurst + 2*frameRate, time.Second, time.Second},
		{frameBurst, time.Second, 0},               // some of it was the body of a request
		{2*frameBurst + 2*frameRate, time.Hour, 0}, // a pause earns no more than the burst
		{3*frameBurst + 2*frameRate, time.Hour, 0},
		{4*frameBurst + 4*frameRate, time.Hour, frameBurst/frameRate*time.Second + 2*time.Second},
	} {
		if got := f.delay(tt.frames, start.Add(tt.after)); got != tt.want {
			t.Errorf("delay(%d) after %v = %v, want %v", tt.frames, tt.after, got, tt.want)
		}
	}
}

// textConn delivers a text and discards what is written.
type textConn struct {
	net.Conn
	io.Reader
}

func (c textConn) Read(p []byte) (int, error)      { return c.Reader.Read(p) }
func (c textConn) Write(p []byte) (int, error)     { return len(p), nil }
func (c textConn) SetReadDeadline(time.Time) error { return nil }

func FuzzHeadsAreCountedAsTheServerReadsThem(f *testing.F) {
	const line = "GET / HTTP/1.1\r\nHost: relay\r\n"
	f.Add(line + "\r\n")
	f.Add(line + headersOf(maxHeaders-1) + "\n")
	f.Add(line + headersOf(maxHeaders) + "\n")
	f.Add(line + "A: b\n" + strings.Repeat("\tc\r\n", maxHeaders) + "\r\n")
	f.Add(line + "A: \r\r\n" + headersOf(2*maxHeaders) + "\r\n\n")
	f.Add("\n" + line + headersOf(maxHeaders) + "\r\r\n")
	f.Fuzz(func(t *testing.T, text string) {
		read := func(r io.Reader) (*http.Request, error) { return http.ReadRequest(bufio.NewReader(r)) }
		_, want := read(strings.NewReader(text))
		r, err := read(LimitHeads(textConn{Reader: strings.NewReader(text)}))
		if err == nil && headers(r.Header) > maxHeaders {
			t.Errorf("a request with %d headers was not refused", headers(r.Header))
		}
		if want == nil && err != nil && strings.Count(text, "\n") <= maxHeaders {
			t.Errorf("a valid request was refused: %v", err)
		}
	})
}
