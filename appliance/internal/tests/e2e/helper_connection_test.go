package e2e

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"strconv"
	"strings"
	"testing"
	"time"
)

// connection is an HTTP/1.1 client on one persistent connection, for benchmarks.
// Load and relay share the processors, and net/http's client would need about as
// much time as the relay that is measured.
type connection struct {
	mailCalls
	conn   net.Conn
	in     *bufio.Reader
	host   string
	head   []byte // of the last request
	answer []byte // of the last answer, without its head
	packed []byte // the last envelope of a mailing
}

// dial opens a connection to the relay.
func (r *relay) dial() (*connection, error) {
	host := strings.TrimPrefix(r.URL, "http://")
	conn, err := net.Dial("tcp", host)
	if err != nil {
		return nil, err
	}
	c := &connection{conn: conn, in: bufio.NewReaderSize(conn, 16<<10), host: host}
	c.mailCalls = mailCalls{c}
	return c, nil
}

// connections opens n connections that stay open until the test ends.
func (r *relay) connections(b testing.TB, n int) []*connection {
	b.Helper()
	all := make([]*connection, n)
	for i := range all {
		c, err := r.dial()
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { c.conn.Close() })
		all[i] = c
	}
	return all
}

// call sends one request and reads the answer, which must be a 200. The result is
// valid until the next call.
func (c *connection) call(method, path, contentType string, body []byte) ([]byte, error) {
	if err := c.conn.SetDeadline(time.Now().Add(5 * time.Minute)); err != nil {
		return nil, err
	}
	c.head = fmt.Appendf(c.head[:0], "%s %s HTTP/1.1\r\nHost: %s\r\n", method, path, c.host)
	if body != nil {
		c.head = fmt.Appendf(c.head, "Content-Type: %s\r\nContent-Length: %d\r\n", contentType, len(body))
	}
	c.head = append(c.head, "\r\n"...)
	request := net.Buffers{c.head, body}
	if _, err := request.WriteTo(c.conn); err != nil {
		return nil, err
	}
	return c.receive()
}

// receive reads one answer.
func (c *connection) receive() ([]byte, error) {
	status, err := c.in.ReadSlice('\n')
	if err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(status, []byte("HTTP/1.1 200 ")) {
		return nil, fmt.Errorf("answered %q", status)
	}
	length, chunked := 0, false
	for {
		line, err := c.in.ReadSlice('\n')
		if err != nil {
			return nil, err
		}
		name, value, more := bytes.Cut(bytes.TrimRight(line, "\r\n"), []byte(": "))
		switch {
		case !more:
			return c.body(length, chunked)
		case string(name) == "Content-Length":
			if length, err = strconv.Atoi(string(value)); err != nil {
				return nil, err
			}
		case string(name) == "Transfer-Encoding":
			chunked = true
		}
	}
}

// body reads the body of an answer.
func (c *connection) body(length int, chunked bool) ([]byte, error) {
	b := bytes.NewBuffer(c.answer[:0])
	if chunked {
		if _, err := b.ReadFrom(httputil.NewChunkedReader(c.in)); err != nil {
			return nil, err
		}
		c.answer = b.Bytes()
		_, err := c.in.Discard(len("\r\n")) // no trailers
		return c.answer, err
	}
	b.Grow(length)
	c.answer = b.AvailableBuffer()[:length]
	_, err := io.ReadFull(c.in, c.answer)
	return c.answer, err
}

// converse sends head, and body after a 100 Continue, and returns the statuses of
// all answers.
func converse(t testing.TB, r *relay, head, body string) (statuses []int) {
	t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(r.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	in := bufio.NewReader(conn)
	for text := head; ; text = body {
		if _, err := io.WriteString(conn, text); err != nil {
			t.Fatal(err)
		}
		resp, err := http.ReadResponse(in, nil)
		if err != nil {
			t.Fatalf("after %v: %v", statuses, err)
		}
		statuses = append(statuses, resp.StatusCode)
		if resp.StatusCode != http.StatusContinue {
			return statuses
		}
	}
}
