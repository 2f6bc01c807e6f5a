package connlimit

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/footprint"
	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/appliance/internal/relay/traffic"
)

// from returns a handler for requests that a proxy passes on for the client named in the Host header.
func from(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if client, err := netip.ParseAddr(r.Host); err == nil {
			request.Of(r).Source = source.Source{Addr: client, Key: netip.PrefixFrom(client, 32), Listener: "tcp"}
		}
		next.ServeHTTP(w, r)
	})
}

func TestOneClientOfAProxyCannotUseUpWhatAllShare(t *testing.T) {
	for _, tt := range []struct {
		name string
		get  func(t testing.TB, s server) func(client string) (status int)
	}{
		{"a connection for each request", func(t testing.TB, s server) func(string) int {
			return func(client string) int {
				c := s.dial(t)
				c.write(t, "GET /wait HTTP/1.1\r\nHost: "+client+"\r\n\r\n")
				return statusOf(http.ReadResponse(c.answers, nil))
			}
		}},
		{"HTTP/2", func(t testing.TB, s server) func(string) int {
			c := s.dial(t).http2(t)
			_ = statusOf(c.Get("http://proxy/")) // opens the connection
			synctest.Wait()                      // until the transport has put it into its pool; a second dial would get the same pipe
			return func(client string) int {
				r, err := http.NewRequest(http.MethodGet, "http://proxy/wait", nil)
				if err != nil {
					t.Error(err)
					return 0
				}
				r.Host = client
				return statusOf(c.Do(r))
			}
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				release := make(chan struct{})
				limiter := newLimiter(16, "") // the proxy's address identifies no client
				pipes := newPipeListener()
				serve(t, limiter.Limit(pipes), from(LimitBodies(unlimited())(LimitRequests(waitFor(release)))))
				get := tt.get(t, server{pipes})
				answers := make(chan int, 10)
				for range 4 { // a quarter
					go func() { answers <- get("203.0.113.7") }()
				}
				synctest.Wait()
				if got := get("203.0.113.7"); got != http.StatusTooManyRequests {
					t.Errorf("a request above the client's share: %d, want 429", got)
				}
				go func() { answers <- get("203.0.113.8") }()
				synctest.Wait()
				close(release)
				for range 5 {
					if got := <-answers; got != http.StatusOK {
						t.Errorf("a request within its client's share: %d, want 200", got)
					}
				}
				synctest.Wait()
				if limiter.used["203.0.113.7/32"] != 0 {
					t.Errorf("in use afterwards: %v", limiter.used)
				}
			})
		})
	}
}

func statusOf(answer *http.Response, err error) int {
	if err != nil {
		return 0
	}
	defer answer.Body.Close()
	_, _ = io.Copy(io.Discard, answer.Body)
	return answer.StatusCode
}

func TestHeadersAndStreamsAreChargedToTheMemoryBudget(t *testing.T) {
	for _, tt := range []struct {
		name   string
		http2  bool
		total  int64
		status int
	}{
		{"headers that fit", false, 1 << 10, http.StatusOK},
		{"headers that do not fit", false, 100, http.StatusServiceUnavailable},
		{"a stream that fits", true, footprint.Stream + 1<<10, http.StatusOK},
		{"a stream that does not fit", true, footprint.Stream, http.StatusServiceUnavailable},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := httptest.NewRequest(http.MethodGet, "/", nil)
			r.Header.Set("User-Agent", "test")
			if tt.http2 {
				r.ProtoMajor = 2
			}
			answer := httptest.NewRecorder()
			h := LimitBodies(newMemory(tt.total, tt.total))(LimitRequests(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
			request.Begin(h).ServeHTTP(answer, r)
			if answer.Code != tt.status {
				t.Errorf("status %d, want %d", answer.Code, tt.status)
			}
		})
	}
}

func TestFewConnectionsMayUseHTTP2(t *testing.T) {
	synctest.Test(t, testHTTP2Limits)
}

func testHTTP2Limits(t *testing.T) {
	pipes := newPipeListener()
	l := New(256, func(remote net.Addr) string { return "" }).Limit(pipes)
	accept := func(source string) *Conn {
		pipes.dial(t)
		accepted, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		conn := accepted.(*Conn)
		conn.CountTo(source)
		return conn
	}
	var allowed []*Conn
	for _, source := range []string{"a", "a", "a", "b", "b", "c", "c", "d", "d", "e"} {
		if conn := accept(source); conn.AllowHTTP2() {
			allowed = append(allowed, conn)
		}
	}
	if len(allowed) != 8 {
		t.Errorf("%d connections may use HTTP/2, want one in 32, and two of each source", len(allowed))
	}
	_ = allowed[0].Close()
	if accept("a").AllowHTTP2() {
		t.Error("a connection takes the place of one that was closed just now")
	}
	time.Sleep(http2Pause + time.Second)
	if !accept("a").AllowHTTP2() {
		t.Errorf("a connection that was closed %v ago still counts", http2Pause)
	}
}

func TestAFullRelayClosesAConnectionOfTheSourceWithTheMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pipes := newPipeListener()
		next := ""
		limiter := New(96, func(net.Addr) string { return next })
		l := limiter.Limit(pipes)
		go func() {
			for {
				if _, err := l.Accept(); err != nil {
					return
				}
			}
		}()
		defer l.Close()
		accept := func(source string, n int) {
			next = source
			for range n {
				pipes.dial(t)
				synctest.Wait()
			}
		}
		accept("few", 4)
		accept("a", 24)
		accept("b", 24)
		accept("c", 23)
		accept("d", 21)
		start := time.Now()
		accept("honest", 4)
		if waited := time.Since(start); waited != 0 {
			t.Errorf("new connections waited for %v, want 0s", waited)
		}
		if limiter.used["few"] != 4 || limiter.used["honest"] != 4 || limiter.used["a"] < 22 || limiter.used["d"] != 21 {
			t.Errorf("open connections: %v, want fewer only from the largest sources", limiter.used)
		}

		time.Sleep(idleGrace)
		accept("e", 20)
		if limiter.used["few"] != 4 || limiter.used["honest"] != 4 {
			t.Errorf("open connections: %v, want that a new large source takes none from small ones", limiter.used)
		}
	})
}

func TestRefusalsAreDelayedWhileMoreThanHalfOfTheConnectionsAreOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(t, newLimiter(4, ""), unlimited(), func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/refused" {
				w.WriteHeader(http.StatusTooManyRequests)
			}
		})
		for _, tt := range []struct {
			open int
			path string
			want time.Duration
		}{{1, "/refused", 0}, {2, "/refused", 0}, {3, "/refused", refusalDelay}, {4, "/", 0}} {
			c, start := s.dial(t), time.Now() // stays open
			if err := c.get(tt.path); err != nil || time.Since(start) != tt.want {
				t.Errorf("with %d open connections, %s was answered after %v (%v), want %v", tt.open, tt.path, time.Since(start), err, tt.want)
			}
		}
	})
}

func TestRefusedRequestsAreCounted(t *testing.T) {
	refusals := traffic.NewRefusals()
	traffic, err := traffic.Open("")
	if err != nil {
		t.Fatal(err)
	}
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	for range maxHeaders + 1 {
		r.Header.Add("X", "y")
	}
	r = r.WithContext(request.NewContext(t.Context(), &request.Info{Refusals: refusals, Traffic: traffic}))
	LimitRequests(http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), r)
	if got := refusals.LastHour(); len(got) != 1 || got[0].Status != http.StatusRequestHeaderFieldsTooLarge || got[0].Count != 1 {
		t.Errorf("refusals = %v, want one for the headers", got)
	}
	if got := traffic.History().TotalRefusals; got != 1 {
		t.Errorf("refusals in the traffic = %d, want 1", got)
	}
}
