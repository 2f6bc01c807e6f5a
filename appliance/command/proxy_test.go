//go:build linux

package command

import (
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
)

// proxyKey is the key of the *proxy that a script started last.
type proxyKey struct{}

// proxy passes calls to a script's relay, and interrupts the answer to the first fetch.
type proxy struct {
	after   int64 // number of bytes that pass before the interruption
	stall   bool  // the answer then hangs; otherwise it is cut
	spoiled atomic.Bool
	reached chan struct{} // closed when the answer hangs
}

// startProxy starts a proxy and sets $PROXY to its URL.
func startProxy(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 || args[0] != "cut" && args[0] != "stall" {
		ts.Fatalf("usage: proxy cut|stall bytes")
	}
	after, err := strconv.ParseInt(args[1], 10, 64)
	ts.Check(err)
	p := &proxy{after: after, stall: args[0] == "stall", reached: make(chan struct{})}
	*ts.Value(proxyKey{}).(**proxy) = p
	passOn := proxytest.To("http://127.0.0.1:" + ts.Getenv("ARCHON_DIDCOMM_PORT"))
	passOn.FlushInterval = -1 // immediately
	passOn.ModifyResponse = p.spoil
	passOn.ErrorLog = log.New(io.Discard, "", 0) // all its errors are intended
	server := httptest.NewServer(passOn)
	ts.Defer(func() { server.CloseClientConnections(); server.Close() })
	ts.Setenv("PROXY", server.URL)
}

func (p *proxy) spoil(res *http.Response) error {
	if strings.HasSuffix(res.Request.URL.Path, "/fetch") && res.StatusCode == http.StatusOK && p.spoiled.CompareAndSwap(false, true) {
		res.Body = &spoiledBody{ReadCloser: res.Body, proxy: p, left: p.after, gone: res.Request.Context().Done()}
	}
	return nil
}

// spoiledBody is a body that is interrupted after some bytes.
type spoiledBody struct {
	io.ReadCloser
	proxy *proxy
	left  int64
	gone  <-chan struct{} // closed when the client has closed the connection
}

// Read implements io.Reader.
func (b *spoiledBody) Read(p []byte) (int, error) {
	if b.left == 0 {
		if b.proxy.stall {
			close(b.proxy.reached)
			<-b.gone
		}
		return 0, errors.New("spoiled")
	}
	n, err := b.ReadCloser.Read(p[:min(int64(len(p)), b.left)])
	b.left -= int64(n)
	return n, err
}

// stalled waits until the answer hangs.
func stalled(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 0 {
		ts.Fatalf("usage: stalled")
	}
	select {
	case <-(*ts.Value(proxyKey{}).(**proxy)).reached:
	case <-time.After(time.Minute):
		ts.Fatalf("no fetch has come so far within a minute")
	}
}
