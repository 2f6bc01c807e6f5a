package connlimit

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
)

// smallBody is the size of a body that a client has written before any answer can arrive, in bytes.
const smallBody = 64 << 10

// serveAndLinger calls next, and lets the client read an answer that comes before the end of its upload.
//
// net/http waits a moment before it closes such a connection, unless the request has a length and "Connection: close",
// as those of nginx do. The connection would then be reset during the upload, and nginx may turn the refusal into a 502.
func serveAndLinger(next http.Handler, w http.ResponseWriter, r *http.Request) {
	if !r.Close || r.ContentLength <= smallBody {
		next.ServeHTTP(w, r)
		return
	}
	body := &watchedBody{ReadCloser: r.Body}
	r = r.WithContext(r.Context())
	r.Body = body
	next.ServeHTTP(w, r)
	if !body.ended.Load() {
		// A limit that is exceeded is the only way to ask net/http for that wait.
		_, _ = io.Copy(io.Discard, http.MaxBytesReader(w, io.NopCloser(strings.NewReader("x")), 0))
	}
}

// watchedBody notes whether a body has ended, broken off or stalled.
type watchedBody struct {
	io.ReadCloser
	ended atomic.Bool
}

// Read implements io.Reader.
func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil {
		b.ended.Store(true)
	}
	return n, err
}
