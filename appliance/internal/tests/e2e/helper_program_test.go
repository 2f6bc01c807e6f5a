package e2e

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"
)

// homeProgram is a program at home whose answers a test chooses. Unlike receiver, it ends with
// the test and is never killed.
type homeProgram struct {
	*httptest.Server

	mu      sync.Mutex                  // guards the rest
	answers map[string]http.HandlerFunc // by path; the others are answered with 200
	got     []programCall
}

// programCall is a request that the program got.
type programCall struct {
	Path, Body string
	Header     http.Header
	At         time.Time
	Status     int // of the answer
}

func startProgram(t testing.TB) *homeProgram {
	t.Helper()
	p := &homeProgram{answers: map[string]http.HandlerFunc{}}
	p.Server = httptest.NewServer(p)
	t.Cleanup(p.Close)
	return p
}

// ServeHTTP answers a request and records it.
func (p *homeProgram) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	p.mu.Lock()
	answer := p.answers[r.URL.Path]
	p.mu.Unlock()
	recorder := httptest.NewRecorder()
	if answer != nil {
		answer(recorder, r)
	} else {
		io.WriteString(recorder, "done "+r.URL.Path)
	}
	p.mu.Lock()
	p.got = append(p.got, programCall{r.URL.Path, string(body), r.Header, time.Now(), recorder.Code})
	p.mu.Unlock()
	maps.Copy(w.Header(), recorder.Header())
	w.WriteHeader(recorder.Code)
	w.Write(recorder.Body.Bytes())
}

// answer sets the answer to the requests for a path.
func (p *homeProgram) answer(path string, status int, headers ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.answers[path] = func(w http.ResponseWriter, _ *http.Request) {
		for i := 0; i < len(headers); i += 2 {
			w.Header().Set(headers[i], headers[i+1])
		}
		w.WriteHeader(status)
	}
}

// calls returns the requests for a path that were answered with a status, or with any if it is 0.
func (p *homeProgram) calls(path string, status int) []programCall {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.got), func(c programCall) bool {
		return c.Path != path || status != 0 && c.Status != status
	})
}

// await returns the requests for a path that were answered with a status, once there are n.
func (p *homeProgram) await(t testing.TB, path string, status, n int) (calls []programCall) {
	t.Helper()
	countDown(t, 2*time.Minute, func() (int, string) {
		calls = p.calls(path, status)
		return n - len(calls), path + " was not called"
	})
	if len(calls) > n {
		t.Fatalf("%s was called %d times, want %d", path, len(calls), n)
	}
	return calls
}
