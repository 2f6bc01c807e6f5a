package connlimit

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdmail/holdmail/appliance/internal/tests/pipetest"
)

func TestAnAnswerBeforeTheEndOfAnUploadHasTimeToArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &http.Server{Handler: TrackRequests(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/read" {
				io.Copy(io.Discard, r.Body)
			}
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		}))}
		clients := pipetest.Listen()
		defer server.Close()
		go server.Serve(clients)
		for _, tt := range []struct {
			path, rest string
			lingers    bool
		}{
			{"/", "Content-Length: 1000000\r\n\r\n", true},
			{"/", "Content-Length: 10\r\n\r\n", false},
			{"/read", "Content-Length: 100000\r\n\r\n" + strings.Repeat("x", 100000), false},
		} {
			conn := clients.Send(t, fmt.Sprintf("POST %s HTTP/1.1\r\nHost: relay\r\nConnection: close\r\n%s", tt.path, tt.rest))
			if open := pipetest.OpenFor(conn); open > 0 != tt.lingers {
				t.Errorf("%s %.24q: the connection stays open for %v", tt.path, tt.rest, open)
			}
		}
	})
}
