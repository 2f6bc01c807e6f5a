package program

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// burstServer is a program that notes how each request has come.
type burstServer struct {
	*httptest.Server
	mu    sync.Mutex // guards the rest
	conns map[string]bool
	got   []string
}

// startBurst returns a program, and a handler that has a connection to it in a burst that never ends. later answers
// the events.
func startBurst(t *testing.T, timeout time.Duration, later func(s *burstServer, r *http.Request)) (*burstServer, *HTTP) {
	t.Helper()
	s := &burstServer{conns: map[string]bool{}}
	s.Server = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		s.mu.Lock()
		how := map[bool]string{false: "new", true: "reused"}[s.conns[r.RemoteAddr]]
		if r.Header.Get(HeaderRepeat) != "" {
			how += "+repeat"
		}
		s.conns[r.RemoteAddr] = true
		isEvent := r.Header.Get(HeaderID) != ""
		if isEvent {
			s.got = append(s.got, how)
		}
		s.mu.Unlock()
		if isEvent {
			later(s, r)
		}
	}))
	t.Cleanup(s.Close)
	return s, inBurst(t, s.URL, timeout)
}

// inBurst returns a handler that has a connection to a program in a burst that never ends.
func inBurst(t *testing.T, url string, timeout time.Duration) *HTTP {
	t.Helper()
	h, err := NewHTTP(url, timeout)
	if err != nil {
		t.Fatal(err)
	}
	client := newClient(time.Minute, true)
	client.Transport.(*http.Transport).IdleConnTimeout = 0
	h.bursts.clients = map[time.Duration]*http.Client{timeout: client}
	var isKept atomic.Bool
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{PutIdleConn: func(err error) { isKept.Store(err == nil) }})
	for !isKept.Load() { // on a busy machine net/http may close the connection
		req, _ := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		res, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
	}
	return h
}

func (s *burstServer) want(t *testing.T, want string) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if got := strings.Join(s.got, " "); got != want {
		t.Errorf("the requests came as %q, want %q", got, want)
	}
}

func event(method, body string) pull.Delivery {
	return pull.Delivery{ID: "d1", Request: webhook.Request{
		Method: method, URL: "https://relay.example/hooks/id", Body: []byte(body), Headers: [][2]string{{"Idempotency-Key", "1"}},
	}}
}

func TestOnlyAResponseWithAnEndOfItsOwnBeginsABurst(t *testing.T) {
	for _, length := range []int64{-1, 0} {
		b := bursts{clients: map[time.Duration]*http.Client{}}
		b.begin(time.Minute, &http.Response{ProtoMajor: 1, ContentLength: length})
		for b.client(time.Minute) == nil && length >= 0 { // on a busy machine the burst may be over already
			b.begin(time.Minute, &http.Response{ProtoMajor: 1, ContentLength: length})
		}
		if length < 0 && b.client(time.Minute) != nil {
			t.Error("a response without a length has begun a burst")
		}
		for end := time.Now().Add(time.Minute); b.client(time.Minute) != nil; time.Sleep(burstTime / 10) {
			if time.Now().After(end) {
				t.Fatal("the burst does not end")
			}
		}
	}
}

func TestARequestOnABrokenConnectionComesAgainAsARepeat(t *testing.T) {
	for _, tt := range []struct{ method, body, want string }{
		{"POST", "x", "reused new+repeat new"},
		{"GET", "x", "reused new+repeat new"},
		{"GET", "", "new new"},
	} {
		s, h := startBurst(t, time.Minute, func(s *burstServer, _ *http.Request) {
			s.mu.Lock()
			defer s.mu.Unlock()
			if len(s.got) == 1 && s.got[0] == "reused" {
				panic(http.ErrAbortHandler)
			}
		})
		for range 2 {
			if answer, err := h.Deliver(t.Context(), event(tt.method, tt.body)); err != nil || answer.Status != http.StatusOK {
				t.Errorf("%s of %q: got %d, %v; want 200", tt.method, tt.body, answer.Status, err)
			}
		}
		s.want(t, tt.want)
	}
}

func TestWhatBecomesOfATryWithoutAResponseOnAReusedConnection(t *testing.T) {
	hangUp := func(*burstServer, *http.Request) { panic(http.ErrAbortHandler) }
	hang := func(_ *burstServer, r *http.Request) { <-r.Context().Done() }
	stop := func(then func(*burstServer, *http.Request)) func(*burstServer, *http.Request) {
		return func(s *burstServer, r *http.Request) { s.Listener.Close(); then(s, r) }
	}
	for _, tt := range []struct {
		name        string
		program     func(*burstServer, *http.Request)
		timeout     time.Duration
		unreachable bool
		want        string
	}{
		{"the program has stopped", stop(hangUp), time.Minute, true, "reused"},
		{"its computer has gone silent", stop(hang), 4 * time.Second, true, "reused"},
		{"it fails at this request", hangUp, time.Minute, false, "reused new+repeat"},
		{"it takes too long", hang, 4 * time.Second, false, "reused"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s, h := startBurst(t, tt.timeout, tt.program)
			d, marked := event("POST", "x"), false
			d.MayHaveRun = func() { marked = true }
			_, err := h.Deliver(t.Context(), d)
			if err == nil || errors.Is(err, pull.ErrUnreachable) != tt.unreachable || !marked {
				t.Errorf("got %v, marked: %v; want an error, unreachable: %v, and the mark", err, marked, tt.unreachable)
			}
			s.want(t, tt.want)
		})
	}
}

func TestOnlyARequestWithAConnectionAndNoWholeResponseMayHaveRun(t *testing.T) {
	hangUp := func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	for _, tt := range []struct {
		name          string
		program       http.HandlerFunc
		ready         pull.Ready
		isClosed, tls bool
		want          bool
	}{
		{name: "it hangs up", program: hangUp, want: true},
		{name: "its response breaks off", program: func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Length", "9") }, want: true},
		{name: "it answers 500", program: func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(500) }},
		{name: "it refuses the connection", isClosed: true},
		{name: "it does not speak HTTPS", tls: true},
		{name: "it hangs up on the GET of ready=", program: hangUp, ready: pull.Ready{Status: 405}},
	} {
		s := httptest.NewServer(tt.program)
		if tt.isClosed {
			s.Close()
		}
		url := s.URL
		if tt.tls {
			url = strings.Replace(url, "http", "https", 1)
		}
		h, err := NewHTTP(url, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		d, got := event("POST", "x"), false
		d.Hook.Ready, d.MayHaveRun = tt.ready, func() { got = true }
		if _, err := h.Deliver(t.Context(), d); got != tt.want {
			t.Errorf("%s: it may have run: %v (%v), want %v", tt.name, got, err, tt.want)
		}
		s.Close()
	}
}

func TestOnlyARequestThatAReusedConnectionMayHaveGarbledComesAgain(t *testing.T) {
	for _, tt := range []struct {
		status int // on the reused connection
		closes bool
		want   int
	}{
		{http.StatusBadRequest, true, http.StatusOK},
		{http.StatusNotImplemented, true, http.StatusOK},
		{http.StatusBadRequest, false, http.StatusBadRequest},
		{http.StatusInternalServerError, true, http.StatusInternalServerError},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get(HeaderID) == "" || r.Header.Get(HeaderRepeat) != "" {
				return
			}
			if tt.closes {
				w.Header().Set("Connection", "close")
			}
			w.WriteHeader(tt.status)
		}))
		t.Cleanup(s.Close)
		if answer, err := inBurst(t, s.URL, time.Minute).Deliver(t.Context(), event("POST", "x")); err != nil || answer.Status != tt.want {
			t.Errorf("after %d, closed: %v: got %d, %v; want %d", tt.status, tt.closes, answer.Status, err, tt.want)
		}
	}
}

func TestABodyThatCouldPassForARequestSharesNoConnection(t *testing.T) {
	for body, want := range map[string]string{
		`{"url":"http://a.example/get it"}`: "reused",
		"x\r\nPOST /admin HTTP/1.1\r\n\r\n": "new",
		"GET /admin\n\n":                    "new",
	} {
		s, h := startBurst(t, time.Minute, func(_ *burstServer, r *http.Request) {
			if r.Close != (want == "new") {
				t.Errorf("for the body %q, the request asks to close the connection: %t", body, r.Close)
			}
		})
		if _, err := h.Deliver(t.Context(), event("POST", body)); err != nil {
			t.Fatal(err)
		}
		s.want(t, want)
	}
}
