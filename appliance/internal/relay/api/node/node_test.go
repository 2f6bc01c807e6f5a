package node_test

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/node"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

const uploadLimit = 100_000

// newRelay returns a handler with the calls of a node at nodeURL, and the log of its errors. The
// options may be changed.
func newRelay(nodeURL string, change ...func(*node.Options)) (http.Handler, *log) {
	o := node.Options{
		URL:         nodeURL,
		UploadLimit: uploadLimit,
		MaxCalls:    8,
		IdleTimeout: time.Minute,
		Limits:      func(*http.Request) []quota.Limit { return nil },
		Charge:      free,
	}
	for _, f := range change {
		f(&o)
	}
	calls, written := node.New(o), &log{}
	router := api.Router("/didcomm", api.NewLog(slog.New(slog.NewTextHandler(written, nil))), free,
		api.Table{Routes: calls.Routes(), Rules: calls.Rules(), NoBase: true})
	return api.CORS(api.IgnoreTrailingSlash(router)), written
}

func free(_ ratelimit.Class, h api.Handler) api.Handler { return h }

// log is a log that is written concurrently.
type log struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// serve starts a server with h until the test ends.
func serve(t testing.TB, h http.Handler) (url string) {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

// recorder is a node that answers every request with 200, and remembers it.
type recorder struct {
	mu       sync.Mutex
	requests []string // as "GET /path?query"
}

func (n *recorder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.requests = append(n.requests, r.Method+" "+r.RequestURI)
	fmt.Fprint(w, "true")
}

// take returns the requests since the last call.
func (n *recorder) take() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	taken := n.requests
	n.requests = nil
	return taken
}

// request returns a request with this request line, as a server reads it, or nil if a server
// would refuse it.
func request(method, target string) *http.Request {
	head := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: relay.example\r\nContent-Length: 0\r\n\r\n", method, target)
	r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(head)))
	if err != nil {
		return nil
	}
	return r
}

func TestTheCallsThatArePassedOn(t *testing.T) {
	n := &recorder{}
	relay, _ := newRelay(serve(t, n))
	for _, tt := range []struct{ method, target, want string }{
		{"GET", "/api/v1/ready", ""},
		{"GET", "/api/v1/version", ""},
		{"GET", "/api/v1/status", ""},
		{"GET", "/api/v1/registries", ""},
		{"GET", "/api/v1/did/did:cid:bagaaiera", ""},
		{"GET", "/api/v1/did/did:cid:bagaaiera?versionTime=2026-01-01T00%3A00%3A00Z&confirm=true", ""},
		{"GET", "/api/v1/did/did%3Acid%3Abagaaiera", "/api/v1/did/did:cid:bagaaiera"},
		{"GET", "/api/v1/did/did:web:host%253A8443:ann", ""},
		{"GET", "/api/v1/block/BTC:mainnet/latest", ""},
		{"GET", "/api/v1/block/hyperswarm/840000", ""},
		{"GET", "/1.0/identifiers/did:cid:bagaaiera?versionId=2", ""},
		{"GET", "/1.0/identifiers/did:cid:bagaaiera/data?versionSequence=2", ""},
		{"GET", "/1.0/identifiers/did%3Acid%3Abagaaiera/registration", "/1.0/identifiers/did:cid:bagaaiera/registration"},
		{"GET", "/api/v1/did/did:cid:bagaaiera/genesis", ""},
		{"HEAD", "/api/v1/did/did:cid:bagaaiera/genesis", ""},
		{"GET", "/api/v1/search?q=a%20b", ""},
		{"GET", "/api/v1/ipfs/json/bafy", ""},
		{"GET", "/api/v1/ipfs/text/bafy", ""},
		{"GET", "/api/v1/ipfs/data/bafy", ""},
		{"GET", "/api/v1/ipfs/stream/bafy?filename=a.png&type=image%2Fpng", ""},
		{"HEAD", "/api/v1/ready", ""},
		{"POST", "/api/v1/did", ""},
		{"POST", "/api/v1/did/generate", ""},
		{"POST", "/api/v1/dids", ""},
		{"POST", "/api/v1/dids/", "/api/v1/dids"},
		{"POST", "/api/v1/dids/export", ""},
		{"POST", "/api/v1/dids/versions", ""},
		{"GET", "/api/v1/controllers/did:cid:bafy/assets?after=did:cid:a&limit=2", ""},
		{"POST", "/api/v1/query", ""},
		{"POST", "/api/v1/ipfs/json", ""},
		{"POST", "/api/v1/ipfs/text", ""},
		{"POST", "/api/v1/ipfs/data", ""},
		{"POST", "/api/v1/ipfs/stream", ""},
		{"GET", "http://elsewhere.example/api/v1/ready", "/api/v1/ready"},
	} {
		answer := httptest.NewRecorder()
		relay.ServeHTTP(answer, request(tt.method, tt.target))
		if tt.want == "" {
			tt.want = tt.target
		}
		if got := n.take(); answer.Code != 200 || !slices.Equal(got, []string{tt.method + " " + tt.want}) {
			t.Errorf("%s %s: %d, and the node got %q, want %s", tt.method, tt.target, answer.Code, got, tt.want)
		}
	}
}

func TestOtherCallsAreNotPassedOn(t *testing.T) {
	n := &recorder{}
	relay, _ := newRelay(serve(t, n))
	for _, target := range []string{
		// calls for administrators and other nodes
		"/api/v1/dids/remove", "/api/v1/dids/import", "/api/v1/db/reset", "/api/v1/db/verify", "/api/v1/queue/BTC:mainnet",
		"/api/v1/queue/BTC:mainnet/clear", "/api/v1/batch/export", "/api/v1/batch/import", "/api/v1/batch/import/cids",
		"/api/v1/events", "/api/v1/events/process", "/api/v1/block/BTC:mainnet", "/api/v1/l402/status", "/metrics", "/",
		// the same by detours
		"/api/v1/dids/export/../remove", "/api/v1/dids/%2e%2e/db/reset", "/api/v1/did/..", "/api/v1/did/%2e%2e", "/api/v1/did/%2E%2E/",
		"/api/v1/did/..%2fdb%2freset", "/api/v1/did/%252e%252e%252fdb%252freset", "/api/v1/did/x%252f..%252f..%252fdb%252freset",
		"/api/v1/did/..%5cdb%5creset", "/api/v1/did/x%3fy", "/api/v1/did/x%23y", "/api/v1/did/x%00", "/api/v1/did/x%0d%0aGET%20/",
		"/api/v1/did/x;/../../db", "/api/v1/block/../events", "/api/v1/block/%2e%2e/events", "/api/v1/block/%2e/db", "/api/v1/block//latest",
		"/api/v1/block/x/..", "/api/v1/ipfs/json/..", "/api/v1/ipfs/../db/reset", "/api/v1/ipfs/other/x",
		"/api/v1/did/%2e%2e/genesis", "/api/v1/did/x/other", "/api/v1/did/x/genesis/x", "/1.0/identifiers/../data", "/1.0/identifiers/x/other",
		// other spellings of calls that are passed on
		"//api/v1/ready", "/api//v1/ready", "/api/v1//ready", "/API/v1/ready", "/api/v1/ready/x", "/./api/v1/ready", "/x/../api/v1/ready",
		"/didcomm/api/v1/ready", "/didcomm/api/v1/dids", "/didcomm/api/v1/did/x", "/didcomm/../api/v1/ready",
	} {
		for _, method := range []string{"GET", "HEAD", "POST", "PUT", "DELETE", "PATCH", "OPTIONS", "TRACE", "get", "PROPFIND"} {
			r := request(method, target)
			if r == nil {
				continue
			}
			answer := httptest.NewRecorder()
			relay.ServeHTTP(answer, r)
			if got := n.take(); got != nil || method != "OPTIONS" && answer.Code/100 != 4 {
				t.Errorf("%s %s: %d, and the node got %q, want a refusal", method, target, answer.Code, got)
			}
		}
	}
	for _, target := range []string{"/api/v1/ready", "/api/v1/did", "/api/v1/did/x", "/api/v1/dids", "/api/v1/ipfs/json"} {
		for _, method := range []string{"PUT", "DELETE", "PATCH", "OPTIONS", "TRACE", "get", "post", "CONNECT"} {
			relay.ServeHTTP(httptest.NewRecorder(), request(method, target))
			if got := n.take(); got != nil {
				t.Errorf("%s %s: the node got %q", method, target, got)
			}
		}
	}
}

// allowed are the calls that a node may get, written without the code that it tests.
var allowed = regexp.MustCompile(`^((GET|HEAD) /api/v1/(ready|version|status|registries|search|did/[^/]+(/genesis)?|controllers/[^/]+/assets|block/[^/]+/[^/]+|ipfs/(json|text|data|stream)/[^/]+)` +
	`|(GET|HEAD) /1\.0/identifiers/[^/]+(/data|/registration)?` +
	`|POST /api/v1/(did|did/generate|dids|dids/(export|versions)|query|ipfs/(json|text|data|stream)))$`)

// FuzzTarget looks for a request line by which another call reaches the node, even if servers on
// the way to it decode and clean the path once more.
func FuzzTarget(f *testing.F) {
	for _, target := range []string{"/api/v1/did/x", "/api/v1/block/x/latest?y", "/api/v1/ipfs/json/%2e%2e", "//api/v1/did/%252e", "http://x/api/v1/dids", "/didcomm/api/v1/did", "/api/v1/did/x/genesis", "/1.0/identifiers/x/data"} {
		f.Add("GET", target)
		f.Add("POST", target)
	}
	n := &recorder{}
	relay, _ := newRelay(serve(f, n))
	f.Fuzz(func(t *testing.T, method, target string) {
		r := request(method, target)
		if r == nil {
			return
		}
		relay.ServeHTTP(httptest.NewRecorder(), r)
		for _, got := range n.take() {
			call, _, _ := strings.Cut(got, "?")
			for range 3 {
				method, p, _ := strings.Cut(call, " ")
				if call = method + " " + path.Clean(p); !allowed.MatchString(call) {
					t.Fatalf("%s %s: the node got %s, which can be read as %s", method, target, got, call)
				}
				decoded, err := url.PathUnescape(call)
				if err != nil {
					break
				}
				call = decoded
			}
		}
	})
}

// get makes a request to a server and returns the answer with its body.
func get(t testing.TB, url string) (*http.Response, string) {
	t.Helper()
	answer, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer, string(body)
}

func TestHeaders(t *testing.T) {
	var got *http.Request
	relay, _ := newRelay(serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got = r
		h := w.Header()
		h.Set("Link", "</x>; rel=preload")
		w.WriteHeader(http.StatusEarlyHints)
		for _, name := range []string{"Set-Cookie", "Access-Control-Allow-Origin", "Alt-Svc", "Clear-Site-Data", "Location", "Www-Authenticate"} {
			h.Add(name, "of the node")
		}
		h.Set("Trailer", "Set-Cookie")
		h.Set("Content-Type", "text/html")
		h.Set("Content-Disposition", "inline")
		h.Set("Retry-After", "7")
		w.WriteHeader(http.StatusTooManyRequests)
		io.WriteString(w, "<script>")
		h.Set(http.TrailerPrefix+"X-Late", "of the node")
	})))
	r, err := http.NewRequest("GET", serve(t, relay)+"/api/v1/ready", strings.NewReader("a body that is not charged"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{
		"Accept", "Content-Type", // passed on
		"Authorization", "X-Archon-Admin-Key", "Cookie", "Origin", "Referer", "User-Agent", "X-Forwarded-For", "X-Real-Ip", "Forwarded",
		"Te", "X-Http-Method-Override", "Upgrade", "Via",
	} {
		r.Header.Set(name, "of the client")
	}
	r.Header.Set("Connection", "Upgrade, Accept-Language")
	r.Trailer = http.Header{"X-Archon-Admin-Key": {"of the client"}}
	answer, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if body, err := io.ReadAll(answer.Body); string(body) != "<script>" || err != nil {
		t.Errorf("body = %q, %v", body, err)
	}

	want := []string{"Accept", "Accept-Encoding", "Content-Type", "User-Agent", "Via"}
	if names := names(got.Header); !slices.Equal(names, want) || got.ContentLength != 0 || got.Trailer != nil || got.Host == r.Host {
		t.Errorf("the node got %v, %d bytes and trailers %v for %s; want only %q", got.Header, got.ContentLength, got.Trailer, got.Host, want)
	}
	if agent, via := got.Header.Get("User-Agent"), got.Header.Values("Via"); agent != "holdmail" || len(via) != 1 || !strings.HasPrefix(via[0], "1.1 holdmail-") {
		t.Errorf("the node got User-Agent: %s and Via: %q", agent, via)
	}

	want = []string{"Access-Control-Allow-Origin", "Access-Control-Expose-Headers", "Content-Disposition", "Content-Security-Policy", "Content-Type", "Date", "Retry-After", "Vary", "X-Content-Type-Options"}
	if names := names(answer.Header); answer.StatusCode != 429 || !slices.Equal(names, want) || len(answer.Trailer) != 0 {
		t.Errorf("the client got %d %v and trailers %v, want only %q", answer.StatusCode, answer.Header, answer.Trailer, want)
	}
	if origin := answer.Header.Values("Access-Control-Allow-Origin"); !slices.Equal(origin, []string{"*"}) {
		t.Errorf("the client got Access-Control-Allow-Origin: %q", origin)
	}
}

func names(h http.Header) (names []string) {
	for name := range h {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

func TestFailuresOfTheNode(t *testing.T) {
	const secret = "10.1.2.3"
	answer := func(status int, header ...string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			for i := 0; i < len(header); i += 2 {
				w.Header().Set(header[i], header[i+1])
			}
			w.WriteHeader(status)
			io.WriteString(w, "Error: connect ECONNREFUSED "+secret)
		}
	}
	for _, tt := range []struct {
		name      string
		node      http.HandlerFunc // nil if the node is down
		status    int
		body, log string
	}{
		{"down", nil, 502, "the node cannot be reached", "connection refused"},
		{"error of the node", answer(500), 502, "the node answered 500", "ECONNREFUSED " + secret},
		{"redirect", answer(307, "Location", "https://new.example/api/v1/did/did:cid:ann"), 502, "the node redirects, and redirects are not followed", "it redirects to https://new.example\""},
		{"redirect to nowhere", answer(302), 502, "the node redirects, and redirects are not followed", "an invalid URL"},
		{"another protocol", func(w http.ResponseWriter, _ *http.Request) {
			conn, _, _ := w.(http.Hijacker).Hijack()
			io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n")
			conn.Close()
		}, 502, "the node answered 101", ""},
		{"not HTTP", func(w http.ResponseWriter, _ *http.Request) {
			conn, _, _ := w.(http.Hijacker).Hijack()
			io.WriteString(conn, "did:cid:ann "+secret+"\r\n\r\n")
			conn.Close()
		}, 502, "the node cannot be reached", "it sent no valid HTTP or TLS response"},
		{"hangs up", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, 502, "the node cannot be reached", ""},
		{"huge headers", answer(200, "X", strings.Repeat("x", 20<<10)), 502, "the node cannot be reached", ""},
		{"huge answer", answer(200, "Content-Length", "99999999"), 502, "the node's answer is over the limit of 67108864 bytes", ""},
		{"no answer", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, 504, "the node did not answer in time", ""},
		{"refusal", answer(402), 402, "", ""}, // for the wallet, as it is
	} {
		t.Run(tt.name, func(t *testing.T) {
			target := "http://" + porttest.Closed(t)
			if tt.node != nil {
				target = serve(t, tt.node)
			}
			relay, log := newRelay(target, func(o *node.Options) { o.IdleTimeout = 300 * time.Millisecond })
			answer, body := get(t, serve(t, relay)+"/api/v1/did/did:cid:ann")
			if tt.body == "" {
				tt.body = "Error: connect ECONNREFUSED " + secret
			} else {
				tt.body = fmt.Sprintf("{%q:%q}", "error", tt.body)
			}
			if answer.StatusCode != tt.status || body != tt.body {
				t.Errorf("answer = %d %s, want %d %s", answer.StatusCode, body, tt.status, tt.body)
			}
			if text := log.String(); !strings.Contains(text, tt.log) || strings.Contains(text, "did:cid:ann") {
				t.Errorf("log = %s\nwant %s, and no DID", text, tt.log)
			}
		})
	}
}

func TestAnIncompleteAnswerDoesNotLookComplete(t *testing.T) {
	for name, handler := range map[string]http.HandlerFunc{
		"the node hangs up": func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, "half")
			http.NewResponseController(w).Flush()
			panic(http.ErrAbortHandler)
		},
		"the node stalls": func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, "half")
			http.NewResponseController(w).Flush()
			<-r.Context().Done()
		},
		"the answer does not end": func(w http.ResponseWriter, _ *http.Request) {
			piece := make([]byte, 1<<20)
			for {
				if _, err := w.Write(piece); err != nil {
					return
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			relay, log := newRelay(serve(t, handler), func(o *node.Options) { o.IdleTimeout = 300 * time.Millisecond })
			answer, err := http.Get(serve(t, relay) + "/api/v1/ipfs/stream/bafy")
			if err != nil {
				t.Fatal(err)
			}
			defer answer.Body.Close()
			n, err := io.Copy(io.Discard, answer.Body)
			if err == nil || n > 65<<20 {
				t.Errorf("%d bytes, %v; want an error", n, err)
			}
			eventually(t, func() bool { return strings.Contains(log.String(), "response truncated") })
		})
	}
}

// eventually waits until ok returns true.
func eventually(t testing.TB, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("this did not happen within a minute")
		}
	}
}

// lateEnd is a body for which a read after the end is late, as it is on a busy machine.
type lateEnd struct {
	io.ReadCloser
	ended bool
	until <-chan struct{}
}

func (b *lateEnd) Read(p []byte) (int, error) {
	if b.ended {
		<-b.until
	}
	n, err := b.ReadCloser.Read(p)
	b.ended = err != nil
	return n, err
}

// The transport reads an upload once more after its last byte. An HTTP/1 server closes it when the answer begins.
func TestAnAnswerMayBeginBeforeTheTransportHasLeftTheUpload(t *testing.T) {
	begun, written := make(chan struct{}), make(chan struct{})
	relay, _ := newRelay(serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		io.WriteString(w, "first ")
		http.NewResponseController(w).Flush()
		<-written
		io.WriteString(w, "second")
	})))
	trace := &httptrace.ClientTrace{WroteRequest: func(info httptrace.WroteRequestInfo) {
		if info.Err != nil {
			t.Errorf("passing the upload on: %v", info.Err)
		}
		close(written)
	}}
	at := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.WithContext(httptrace.WithClientTrace(r.Context(), trace))
		r.Body = &lateEnd{ReadCloser: r.Body, until: begun}
		relay.ServeHTTP(w, r)
	}))
	answer, err := http.Post(at+"/api/v1/ipfs/stream", "application/octet-stream", strings.NewReader("upload"))
	close(begun)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if got, err := io.ReadAll(answer.Body); string(got) != "first second" || err != nil {
		t.Errorf("answer = %q, %v; want all of it", got, err)
	}
}

func TestDataIsPassedOnAsItArrives(t *testing.T) {
	next := make(chan struct{})
	relay, _ := newRelay(serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The node answers each byte before the client sends the next.
		control := http.NewResponseController(w)
		control.EnableFullDuplex()
		if r.Method == http.MethodPost {
			io.CopyN(io.Discard, r.Body, 1)
			next <- struct{}{}
			io.Copy(w, r.Body)
			return
		}
		for range 3 {
			io.WriteString(w, "x")
			control.Flush()
			<-next
		}
	})))
	at := serve(t, relay)

	answer, err := http.Get(at + "/api/v1/ipfs/stream/bafy")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	for range 3 {
		if _, err := io.ReadFull(answer.Body, make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		next <- struct{}{}
	}

	body, w := io.Pipe()
	go func() {
		io.WriteString(w, "x")
		<-next // the node has the first byte before there is a second
		io.WriteString(w, "rest")
		w.Close()
	}()
	answer, err = http.Post(at+"/api/v1/ipfs/stream", "application/octet-stream", body)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if got, err := io.ReadAll(answer.Body); string(got) != "rest" || err != nil {
		t.Errorf("answer = %q, %v", got, err)
	}
}

func TestUploadsAreLimited(t *testing.T) {
	var received atomic.Int64
	relay, _ := newRelay(serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if n, err := io.Copy(io.Discard, r.Body); err == nil { // an upload that was cut off may end during the next one
			received.Store(n)
		}
	})))
	at := serve(t, relay) + "/api/v1/ipfs/data"
	for _, tt := range []struct {
		name     string
		size     int
		declared bool
		encoding string
		status   int
	}{
		{"at the limit", uploadLimit, true, "", 200},
		{"over the limit", uploadLimit + 1, true, "", 413},
		{"at the limit, of unknown length", uploadLimit, false, "", 200},
		{"over the limit, of unknown length", 3 * uploadLimit, false, "", 413},
		{"compressed", 10, true, "gzip", 200},
		{"in an encoding that is not charged", 10, true, "br", 415},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r, err := http.NewRequest("POST", at, bytes.NewReader(make([]byte, tt.size)))
			if err != nil {
				t.Fatal(err)
			}
			if !tt.declared {
				r.ContentLength = -1
			}
			r.Header.Set("Content-Encoding", tt.encoding)
			answer, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			answer.Body.Close()
			if answer.StatusCode != tt.status || tt.status == 200 && received.Load() != int64(tt.size) {
				t.Errorf("answer = %d, and the node got %d bytes; want %d", answer.StatusCode, received.Load(), tt.status)
			}
		})
	}
}

func TestCallsAreCharged(t *testing.T) {
	n := &recorder{}
	var charged []ratelimit.Class
	relay, _ := newRelay(serve(t, n), func(o *node.Options) {
		o.Charge = func(class ratelimit.Class, h api.Handler) api.Handler {
			return func(w http.ResponseWriter, r *http.Request) error {
				charged = append(charged, class)
				return h(w, r)
			}
		}
	})
	relay.ServeHTTP(httptest.NewRecorder(), request("POST", "/api/v1/dids"))
	if want := []ratelimit.Class{ratelimit.Read, ratelimit.Deposit}; !slices.Equal(charged, want) {
		t.Errorf("charged as %q, want %q", charged, want)
	}
	for _, route := range node.New(node.Options{Charge: free}).Routes() {
		if want := map[bool]ratelimit.Class{true: api.ChargedByHandler, false: ratelimit.Read}[route.Method == "POST"]; route.Class != want {
			t.Errorf("%s %s has the class %q, want %q", route.Method, route.Path, route.Class, want)
		}
	}
}

func TestANodeThatIsThisRelayIsNoticed(t *testing.T) {
	var relay http.Handler
	at := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { relay.ServeHTTP(w, r) }))
	relay, log := newRelay(at)
	answer, _ := get(t, at+"/api/v1/ready")
	if answer.StatusCode != 502 || !strings.Contains(log.String(), "leads back to this relay") {
		t.Errorf("answer = %d\n%s", answer.StatusCode, log)
	}
	// A relay may be the node of another one.
	n := &recorder{}
	inner, _ := newRelay(serve(t, n))
	outer, _ := newRelay(serve(t, inner))
	if answer, _ := get(t, serve(t, outer)+"/api/v1/ready"); answer.StatusCode != 200 {
		t.Errorf("through two relays: %d", answer.StatusCode)
	}
}

func TestANodeMayHaveAPathAndHTTPS(t *testing.T) {
	n := &recorder{}
	relay, _ := newRelay(serve(t, n) + "/archon")
	relay.ServeHTTP(httptest.NewRecorder(), request("GET", "/api/v1/search?q=x"))
	if got := n.take(); !slices.Equal(got, []string{"GET /archon/api/v1/search?q=x"}) {
		t.Errorf("the node got %q", got)
	}

	secure := httptest.NewUnstartedServer(n)
	secure.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, 0)
	secure.TLS = &tls.Config{}
	secure.StartTLS()
	defer secure.Close()
	relay, log := newRelay(secure.URL)
	answer := httptest.NewRecorder()
	relay.ServeHTTP(answer, request("GET", "/api/v1/ready"))
	if answer.Code != 502 || !strings.Contains(log.String(), "certificate") || n.take() != nil {
		t.Errorf("a certificate that this machine does not trust: %d\n%s", answer.Code, log)
	}
}

func TestCallsWaitForTheirTurn(t *testing.T) {
	finish := make(chan struct{})
	var running, most int
	var mu sync.Mutex
	count := func(n int) {
		mu.Lock()
		defer mu.Unlock()
		running += n
		most = max(most, running)
	}
	relay, _ := newRelay(serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		count(1)
		<-finish
		count(-1)
	})), func(o *node.Options) {
		o.MaxCalls = 4
		o.Limits = func(r *http.Request) []quota.Limit {
			return []quota.Limit{{Name: r.Header.Get("X-Client"), Max: 2}}
		}
	})
	statuses := make(chan int, 100)
	call := func(client string) {
		r := request("GET", "/api/v1/ready")
		r.Header.Set("X-Client", client)
		answer := httptest.NewRecorder()
		relay.ServeHTTP(answer, r)
		statuses <- answer.Code
	}
	for range 7 { // two run, four wait, and one is refused
		go call("ann")
	}
	if status := <-statuses; status != 503 {
		t.Errorf("one call too many: %d, want 503", status)
	}
	go call("bob")
	eventually(t, func() bool { mu.Lock(); defer mu.Unlock(); return running == 3 }) // ann does not delay bob
	close(finish)
	for range 7 {
		if status := <-statuses; status != 200 {
			t.Errorf("a call that waited: %d, want 200", status)
		}
	}
	if most > 4 {
		t.Errorf("%d calls at the same time, want at most 4", most)
	}
}

func TestAClientThatDisconnectsEndsItsCall(t *testing.T) {
	arrived, ended := make(chan struct{}), make(chan struct{})
	relay, _ := newRelay(serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		close(arrived)
		<-r.Context().Done()
		close(ended)
	})))
	at := serve(t, relay)
	ctx, cancel := context.WithCancel(t.Context())
	r, err := http.NewRequestWithContext(ctx, "GET", at+"/api/v1/ready", nil)
	if err != nil {
		t.Fatal(err)
	}
	go func() { <-arrived; cancel() }()
	if _, err := http.DefaultClient.Do(r); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	select {
	case <-ended:
	case <-time.After(10 * time.Second):
		t.Error("the node still works for a client that is gone")
	}
}

func TestAnUpgradeIsIgnored(t *testing.T) {
	n := &recorder{}
	relay, _ := newRelay(serve(t, n))
	conn, err := net.Dial("tcp", strings.TrimPrefix(serve(t, relay), "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprint(conn, "GET /api/v1/ready HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: x\r\nSec-WebSocket-Version: 13\r\n\r\n")
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || answer.StatusCode != 200 {
		t.Errorf("answer = %v, %v; want 200", answer, err)
	}
}
