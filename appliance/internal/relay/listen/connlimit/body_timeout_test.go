package connlimit

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/footprint"
	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/ratelimit/membudget"
)

// upload is the head of a request whose body has a million bytes.
const upload = "POST / HTTP/1.1\r\nHost: relay\r\nConnection: close\r\nContent-Length: 1000000\r\n\r\n"

// readBody reads a request's body. If that fails, the status says why.
func readBody(w http.ResponseWriter, r *http.Request) {
	_, err := io.Copy(io.Discard, r.Body)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		http.Error(w, "too slow", http.StatusRequestTimeout)
	case errors.Is(err, membudget.ErrPreempted):
		http.Error(w, "preempted", http.StatusServiceUnavailable)
	}
}

// newMemory returns a Memory of total bytes, of which each source may use share.
func newMemory(total, share int64) Memory {
	return Memory{Budget: membudget.NewBudget(total), PerSource: share, Onion: total}
}

func unlimited() Memory { return newMemory(1<<40, 1<<40) }

// connect returns the client's end of a connection to a server that serves h.
func connect(t testing.TB, memory Memory, h http.HandlerFunc) client {
	t.Helper()
	return startServer(t, newLimiter(10, ""), memory, h).dial(t)
}

func TestABodyThatArrivesTooSlowlyIsRefused(t *testing.T) {
	for _, tt := range []struct {
		name   string
		piece  int // bytes
		every  time.Duration
		pieces int
		status string
		after  time.Duration // 0 if it does not matter
	}{
		{"no byte", 1, time.Hour, 0, "408", StallTimeout},
		{"one byte only", 1, time.Second, 1, "408", StallTimeout + time.Second},
		{"a byte now and then", 1, StallTimeout - time.Second, 100, "408", bodyPartTimeout},
		{"a little too slow", 1000, time.Second, 1000, "408", bodyPartTimeout},
		{"just fast enough", 1100, time.Second, 1000, "200", 0},
		{"20 KB/s", 20_000, time.Second, 50, "200", 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, start := connect(t, unlimited(), readBody), time.Now()
				c.write(t, upload)
				c.feed(t, tt.piece, tt.pieces, tt.every)
				answer := c.readAll(t)
				if took := time.Since(start).Round(time.Second); !strings.HasPrefix(answer, "HTTP/1.1 "+tt.status) || tt.after != 0 && took != tt.after {
					t.Errorf("answer %q after %v, want %s after %v", answer, took, tt.status, tt.after)
				}
			})
		})
	}
}

func TestTheLargestUploadArrivesAtTheSpeedOfTor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, piece = 5 << 20, 20_000
		share := membudget.MinLimit(footprint.Body(size)) // the least that such an upload needs
		c := connect(t, newMemory(membudget.MinTotal(share), share), func(w http.ResponseWriter, r *http.Request) {
			if body, err := api.Body(r, size); len(body) != size || err != nil {
				t.Errorf("body of %d bytes, %v; want %d bytes", len(body), err, size)
			}
		})
		c.write(t, fmt.Sprintf("POST / HTTP/1.1\r\nHost: relay\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s",
			size, strings.Repeat("a", size%piece)))
		c.feed(t, piece, size/piece, time.Second)
		if answer := c.readAll(t); !strings.HasPrefix(answer, "HTTP/1.1 200") {
			t.Errorf("answer %q, want 200", answer)
		}
	})
}

func TestTheEndOfABodyMustNotBeSlowEither(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, unlimited(), readBody)
		c.write(t, upload+strings.Repeat("a", 999_000))
		start := time.Now()
		c.feed(t, 1, 500, StallTimeout/2)
		if answer := c.readAll(t); !strings.HasPrefix(answer, "HTTP/1.1 408") || time.Since(start).Round(time.Second) != bodyPartTimeout {
			t.Errorf("answer %q after %v, want 408 after %v", answer, time.Since(start), bodyPartTimeout)
		}
	})
}

func TestAHandlerHasNoDeadlineOnceTheBodyHasArrived(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, unlimited(), func(w http.ResponseWriter, r *http.Request) {
			if body, err := io.ReadAll(r.Body); string(body) != "abc" || err != nil {
				t.Errorf("body %q, %v; want abc", body, err)
			}
			time.Sleep(2 * bodyPartTimeout)
			if err := r.Context().Err(); err != nil {
				t.Errorf("the request's context ended: %v", err)
			}
		})
		c.write(t, "POST / HTTP/1.1\r\nHost: relay\r\nConnection: close\r\nContent-Length: 3\r\n\r\nabc")
		if answer := c.readAll(t); !strings.HasPrefix(answer, "HTTP/1.1 200") {
			t.Errorf("answer %q, want 200", answer)
		}
	})
}

func TestTheServerWaitsShortlyForABodyThatNoHandlerReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, unlimited(), func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "done") })
		start := time.Now()
		c.write(t, "POST / HTTP/1.1\r\nHost: relay\r\nContent-Length: 100\r\n\r\nonly this")
		// net/http adds half a second, in which the client can read the answer.
		if answer := c.readAll(t); time.Since(start).Truncate(time.Second) != unreadTimeout {
			t.Errorf("the connection ended after %v with %q, want after %v", time.Since(start), answer, unreadTimeout)
		}
	})
}

// A request that is slow must give its memory to a faster one.
func TestAPreemptedBodyIsRefused(t *testing.T) {
	reserveAll := func(w http.ResponseWriter, r *http.Request) {
		if err := request.Of(r).Memory.Reserve(10); err != nil {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		readBody(w, r)
	}
	for _, tt := range []struct {
		name string
		post func(t testing.TB, c client) (status string)
	}{
		{"HTTP/1", func(t testing.TB, c client) string {
			c.write(t, upload)
			return strings.TrimPrefix(c.readAll(t), "HTTP/1.1 ")
		}},
		{"HTTP/2", func(t testing.TB, c client) string {
			body, writer := io.Pipe()
			go func() { _, _ = writer.Write([]byte("abc")) }()
			answer, err := c.http2(t).Post("http://relay/", "text/plain", body)
			if err != nil {
				t.Error(err)
				return ""
			}
			answer.Body.Close()
			return answer.Status
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				memory := newMemory(10, 10)
				c := connect(t, memory, reserveAll)
				status := make(chan string, 1)
				go func() { status <- tt.post(t, c) }()
				time.Sleep(membudget.Grace)
				if err := memory.Open(nil).Reserve(10); err != nil {
					t.Errorf("reserving the memory of a slow request: %v", err)
				}
				if got := <-status; !strings.HasPrefix(got, "503") {
					t.Errorf("the slow request got %q, want 503", got)
				}
			})
		})
	}
}

// limitBodies returns h behind LimitBodies.
func limitBodies(memory Memory, h http.HandlerFunc) http.Handler {
	return request.Begin(LimitBodies(memory)(h))
}

func TestPrefixesOfOneNetworkShareTheirMemory(t *testing.T) {
	memory := newMemory(1000, 250)
	post := func(prefix string, h http.HandlerFunc) {
		r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader("body"))
		from := source.Source{Key: netip.MustParsePrefix(prefix), Network: netip.MustParsePrefix("2001:db8:1::/48")}
		r = r.WithContext(request.NewContext(r.Context(), &request.Info{Source: from}))
		limitBodies(memory, h).ServeHTTP(httptest.NewRecorder(), r)
	}
	post("2001:db8:1:1::/64", func(_ http.ResponseWriter, r *http.Request) {
		if err := request.Of(r).Memory.Reserve(250); err != nil {
			t.Fatal(err)
		}
		post("2001:db8:1:2::/64", func(_ http.ResponseWriter, r *http.Request) {
			if err := request.Of(r).Memory.Reserve(1); err != membudget.ErrBusy {
				t.Errorf("Reserve above the network's share = %v, want %v", err, membudget.ErrBusy)
			}
		})
	})
}

// A webhook may be a GET without a body. Its headers are stored, and need memory too.
func TestARequestWithoutABodyCanReserveMemory(t *testing.T) {
	memory := newMemory(100, 100)
	answer := func(w http.ResponseWriter, r *http.Request) {
		if err := request.Of(r).Memory.Reserve(60); err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		if r.URL.Path == "/first" {
			h := limitBodies(memory, func(w http.ResponseWriter, r *http.Request) {
				if err := request.Of(r).Memory.Reserve(60); !errors.Is(err, membudget.ErrBusy) {
					t.Errorf("Reserve during the first request = %v, want %v", err, membudget.ErrBusy)
				}
			})
			h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/second", nil))
		}
	}
	for range 2 { // the second time, the memory is free again
		w := httptest.NewRecorder()
		limitBodies(memory, answer).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/first", nil))
		if w.Code != http.StatusOK {
			t.Errorf("status %d, want 200", w.Code)
		}
	}
}
