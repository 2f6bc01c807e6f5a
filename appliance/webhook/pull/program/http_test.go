package program_test

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookroute"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/program"
)

// received is a request as the program gets it.
type received struct {
	*http.Request
	body []byte
}

// startProgram starts a program that answers with answer, or with an empty 200, and sends each
// request to got.
func startProgram(t testing.TB, answer http.HandlerFunc) (url string, got chan received) {
	t.Helper()
	got = make(chan received, 1)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, err := io.ReadAll(r.Body)
		if err != nil {
			t.Errorf("reading the request: %v", err)
		}
		got <- received{r, b}
		if answer != nil {
			answer(w, r)
		}
	}))
	t.Cleanup(s.Close)
	return s.URL, got
}

func newHTTP(t testing.TB, target string) *program.HTTP {
	t.Helper()
	h, err := program.NewHTTP(target, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// newDelivery returns a delivery after change.
func newDelivery(change func(*pull.Delivery)) pull.Delivery {
	d := pull.Delivery{
		ID: "d1", Hook: pull.Hook{ID: "secret-id", Name: "app"}, Received: time.UnixMilli(1760000000123),
		Request: webhook.Request{Method: "POST", URL: "https://relay.example/hooks/secret-id?a=%2f+b;c", Body: []byte("x")},
	}
	change(&d)
	return d
}

func TestProgramGetsTheRequest(t *testing.T) {
	url, got := startProgram(t, nil)
	gzip := []byte{0x1f, 0x8b, 8, 0, 0, 0xff}
	answer, err := newHTTP(t, url+"/in/{hook}").Deliver(t.Context(), newDelivery(func(d *pull.Delivery) {
		d.Request.Body = gzip
		d.Request.Headers = [][2]string{
			{"Content-Encoding", "gzip"}, {"Content-Length", "999"}, {"Connection", "keep-alive"}, {"Accept-Encoding", "br"},
			{"X-Twice", "1"}, {"X-Twice", "2"}, {"X-Name", "Ren\xe9"}, {"Host", "elsewhere.example"}, {"Expect", "100-continue"},
			{"Holdmail-Delivery-Id", "forged"}, {"holdmail-repeat", "true"}, {"Transfer-Encoding", "chunked"},
			{"Holdmail_Received_At", "2025-10-09T08:53:20Z"}, {"HOLDMAIL-Original_Url", "https://forged.example"}, {"content_length", "1"},
		}
	}))
	if err != nil || answer.Status != 200 {
		t.Fatalf("answered %+v, %v", answer, err)
	}
	r := <-got
	if r.Method != "POST" || r.RequestURI != "/in/app?a=%2f+b;c" || !bytes.Equal(r.body, gzip) || "http://"+r.Host != url {
		t.Errorf("got %s %s to %s with %q", r.Method, r.RequestURI, r.Host, r.body)
	}
	want := http.Header{
		"Content-Encoding": {"gzip"}, "Content-Length": {"6"}, "Accept-Encoding": {"br"}, "X-Twice": {"1", "2"}, "X-Name": {"Ren\xe9"}, "Connection": {"close"},
		program.HeaderID: {"d1"}, program.HeaderURL: {"https://relay.example/hooks/secret-id?a=%2f+b;c"},
	}
	for name, values := range want {
		if !slices.Equal(r.Header[name], values) {
			t.Errorf("%s is %q, want %q", name, r.Header[name], values)
		}
	}
	for name := range r.Header {
		if _, known := want[name]; !known {
			t.Errorf("got the unexpected header %s: %q", name, r.Header[name])
		}
	}
}

func TestHeadersDescribeWaitsAndRepeats(t *testing.T) {
	url, got := startProgram(t, nil)
	if _, err := newHTTP(t, url).Deliver(t.Context(), newDelivery(func(d *pull.Delivery) { d.Waited, d.Repeat = true, true })); err != nil {
		t.Fatal(err)
	}
	r := <-got
	if received, repeat := r.Header.Get(program.HeaderReceived), r.Header.Get(program.HeaderRepeat); received != "2025-10-09T08:53:20.123Z" || repeat != "true" {
		t.Errorf("received at %q, repeat %q; want 2025-10-09T08:53:20.123Z, true", received, repeat)
	}
}

func TestGETHasNoBody(t *testing.T) {
	url, got := startProgram(t, nil)
	d := newDelivery(func(d *pull.Delivery) {
		d.Request = webhook.Request{Method: "GET", URL: "https://relay.example/hooks/secret-id?echostr=1"}
	})
	if _, err := newHTTP(t, url+"/?key=k").Deliver(t.Context(), d); err != nil {
		t.Fatal(err)
	}
	r := <-got
	if r.Method != "GET" || r.RequestURI != "/?key=k&echostr=1" || len(r.body) != 0 || r.ContentLength != 0 {
		t.Errorf("got %s %s with %d bytes", r.Method, r.RequestURI, r.ContentLength)
	}
}

func TestAnswersOfTheProgram(t *testing.T) {
	for _, tt := range []struct {
		name   string
		answer http.HandlerFunc
		want   webhook.Response
	}{
		{"with a body", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/xml")
			w.Header().Set("Set-Cookie", "a=b")
			w.WriteHeader(201)
			io.WriteString(w, "<a/>")
		}, webhook.Response{Status: 201, Headers: [][2]string{{"Content-Type", "text/xml"}}, Body: []byte("<a/>")}},
		{"no content", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(204) }, webhook.Response{Status: 204}},
		{"a redirect", func(w http.ResponseWriter, r *http.Request) { w.Header().Set("Location", "/x"); w.WriteHeader(302) },
			webhook.Response{Status: 302, Headers: [][2]string{{"Location", "/x"}}}},
		{"the largest body", func(w http.ResponseWriter, _ *http.Request) {
			w.Header()["Content-Type"] = nil
			w.Write(make([]byte, 1<<20))
		}, webhook.Response{Status: 200, Body: make([]byte, 1<<20)}},
		{"a body that is a byte too long", func(w http.ResponseWriter, _ *http.Request) { w.Write(make([]byte, 1<<20+1)) },
			webhook.Response{Status: 200}},
		{"an unknown status", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(799); io.WriteString(w, "x") },
			webhook.Response{Status: 502}},
		{"another protocol", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Connection", "upgrade")
			w.Header().Set("Upgrade", "x")
			w.WriteHeader(101)
		}, webhook.Response{Status: 502}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			url, _ := startProgram(t, tt.answer)
			got, err := newHTTP(t, url).Deliver(t.Context(), newDelivery(func(*pull.Delivery) {}))
			if err != nil || got.Status != tt.want.Status || !slices.Equal(got.Headers, tt.want.Headers) || !bytes.Equal(got.Body, tt.want.Body) {
				t.Errorf("answered %d, %q, %d bytes, %v; want %d, %q, %d bytes", got.Status, got.Headers, len(got.Body), err, tt.want.Status, tt.want.Headers, len(tt.want.Body))
			}
		})
	}
}

func TestOnlyARefusedConnectionIsUnreachable(t *testing.T) {
	if _, err := newHTTP(t, "http://"+porttest.Closed(t)).Deliver(t.Context(), newDelivery(func(*pull.Delivery) {})); !errors.Is(err, pull.ErrUnreachable) {
		t.Errorf("the program is stopped: %v, want ErrUnreachable", err)
	}
	url, _ := startProgram(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	if _, err := newHTTP(t, url).Deliver(t.Context(), newDelivery(func(*pull.Delivery) {})); err == nil || errors.Is(err, pull.ErrUnreachable) {
		t.Errorf("the program broke off: %v, want another error than ErrUnreachable", err)
	}
}

func TestAProgramBehindAStoppedTorIsUnreachable(t *testing.T) {
	t.Setenv("LD_PRELOAD", "libtorsocks.so")
	t.Setenv("TORSOCKS_TOR_ADDRESS", "127.0.0.1")
	t.Setenv("TORSOCKS_TOR_PORT", porttest.ClosedPort(t))
	_, err := newHTTP(t, "https://program.invalid").Deliver(t.Context(), newDelivery(func(*pull.Delivery) {}))
	if !errors.Is(err, pull.ErrUnreachable) || !strings.Contains(err.Error(), "torsocks") {
		t.Errorf("Deliver: %v, want ErrUnreachable because of Tor", err)
	}
}

// These errors are logged.
func TestErrorsDoNotContainTheQuery(t *testing.T) {
	url, _ := startProgram(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	for name, change := range map[string]func(*pull.Delivery){
		"a broken answer":    func(d *pull.Delivery) { d.Request.URL += "&key=hunter2" },
		"a malformed URL":    func(d *pull.Delivery) { d.Request.URL += "&key=hunter2\x7f" },
		"a malformed method": func(d *pull.Delivery) { d.Request.URL += "&key=hunter2"; d.Request.Method = "A B" },
	} {
		_, err := newHTTP(t, url).Deliver(t.Context(), newDelivery(change))
		if err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v, want an error without the query", name, err)
		}
	}
}

func TestProgramGetsPathMethodAndQuery(t *testing.T) {
	url, got := startProgram(t, nil)
	for _, method := range hookroute.Methods() {
		_, err := newHTTP(t, url+"/{hook}/in?hook={hook}").Deliver(t.Context(), newDelivery(func(d *pull.Delivery) {
			d.Path, d.Request.Method = "/webhook/ü", method
			d.Request.URL = "https://relay.example/hooks/secret-id/webhook/%C3%BC?a=1&hook=bank"
		}))
		if err != nil {
			t.Fatal(err)
		}
		if r := <-got; r.Method != method || r.RequestURI != "/app/in/webhook/%C3%BC?hook=app&a=1" {
			t.Errorf("%s came as %s %s", method, r.Method, r.RequestURI)
		}
	}
}

func TestOnlyPullSaysHowManyEventsWereSuperseded(t *testing.T) {
	url, got := startProgram(t, nil)
	for superseded, want := range map[int]string{0: "[]", 3: "[3]"} {
		_, err := newHTTP(t, url).Deliver(t.Context(), newDelivery(func(d *pull.Delivery) {
			d.Superseded = superseded
			d.Request.Headers = [][2]string{{"Holdmail-Superseded", "9"}, {"holdmail_superseded", "9"}}
		}))
		if err != nil {
			t.Fatal(err)
		}
		if h := (<-got).Header; fmt.Sprint(append(h["Holdmail-Superseded"], h["Holdmail_superseded"]...)) != want {
			t.Errorf("the program got %v, want %s", h, want)
		}
	}
}

func TestAHookGivesItsServerMoreTime(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(20 * time.Millisecond) }))
	defer s.Close()
	h, err := program.NewHTTP(s.URL, 2*time.Nanosecond) // this is too short for the connection, too
	if err != nil {
		t.Fatal(err)
	}
	got, err := h.Deliver(t.Context(), newDelivery(func(d *pull.Delivery) { d.Hook.Timeout, d.Hook.Ready = time.Hour, pull.Ready{Status: 200} }))
	if err != nil || got.Status != 200 {
		t.Errorf("answered %d, %v; want 200", got.Status, err)
	}
}

func TestTheEndOfARequestByItsTimeoutNamesTheOption(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if r.URL.Path == "/begins" {
			w.(http.Flusher).Flush()
		}
		<-r.Context().Done()
	}))
	defer s.Close()
	for _, tt := range []struct {
		path, verb string
		ready      pull.Ready
	}{{"/", "answer", pull.Ready{}}, {"/begins", "answer", pull.Ready{}}, {"/", "answer the GET of ready=", pull.Ready{Status: 200}}} {
		timeout, err := 50*time.Millisecond, pull.ErrUnreachable
		for errors.Is(err, pull.ErrUnreachable) && timeout < time.Minute { // a busy computer needs longer for the connection
			timeout *= 2
			_, err = newHTTP(t, s.URL+tt.path).Deliver(t.Context(), newDelivery(func(d *pull.Delivery) { d.Hook.Timeout, d.Hook.Ready = timeout, tt.ready }))
		}
		want := fmt.Sprintf("the program did not %s within %v; to allow more, run holdmail hook set app --timeout 10m", tt.verb, timeout)
		if fmt.Sprint(err) != want {
			t.Errorf("%s: got %v, want %s", tt.path, err, want)
		}
	}
}

func TestWhichRedirectsAreFollowed(t *testing.T) {
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("another origin was called") }))
	defer elsewhere.Close()
	for _, tt := range []struct {
		name, paths string
		status      int
		location    string // $ stands for the host of the program
		want        string // the URL that handles the request; "" means that the redirect is the answer
	}{
		{"a slash", "", 308, "/app/in/a/", "/app/in/a/"},
		{"a whole URL", "", 307, "http://$/new?x=1#part", "/new?x=1"},
		{"other credentials", "", 307, "http://eve:x@$/new", "/new"},
		{"within the paths", "/in/", 307, "b", "/app/in/b"},
		{"out of the paths", "/in/", 307, "/app/admin", ""},
		{"out of the paths by dots", "/in/", 308, "/app/in/%2e%2e/admin", ""},
		{"beside the path of the target", "/", 307, "/application", ""},
		{"another port", "", 307, elsewhere.URL, ""},
		{"another scheme", "", 308, "https://$/new", ""},
		{"in a circle", "", 307, "/app/in/a", ""},
		{"moved", "", 301, "/new", ""},
		{"found", "", 302, "/login", ""},
		{"see other", "", 303, "/thanks", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/app/in/a" {
					w.Header().Set("Location", strings.ReplaceAll(tt.location, "$", r.Host))
					w.WriteHeader(tt.status)
					return
				}
				user, _, _ := r.BasicAuth()
				io.WriteString(w, strings.Join([]string{user, r.Method, r.RequestURI, r.Header.Get("X-Topic"), ""}, " "))
				io.Copy(w, r.Body)
			}))
			defer s.Close()
			answer, err := newHTTP(t, strings.Replace(s.URL, "//", "//ann:pw@", 1)+"/{hook}").Deliver(t.Context(), newDelivery(func(d *pull.Delivery) {
				d.Path, d.Hook.Paths, d.Request.Headers = "/in/a", strings.Fields(tt.paths), [][2]string{{"X-Topic", "paid"}}
			}))
			status, body := tt.status, ""
			if tt.want != "" {
				status, body = http.StatusOK, "ann POST "+tt.want+" paid x"
			}
			if err != nil || answer.Status != status || string(answer.Body) != body {
				t.Errorf("answered %d %q, %v; want %d %s", answer.Status, answer.Body, err, status, cmp.Or(body, "without a body"))
			}
		})
	}
}

// askedProgram answers each GET with a status, and a POST with 200. It sends the requests to got.
func askedProgram(t testing.TB, status *atomic.Int32) (url string, got chan string) {
	t.Helper()
	got = make(chan string, 10000)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got <- r.Method + " " + r.RequestURI
		if r.Method == http.MethodGet {
			w.WriteHeader(int(status.Load()))
		}
	}))
	t.Cleanup(s.Close)
	return s.URL, got
}

func TestDeliveriesWaitUntilTheProgramIsReady(t *testing.T) {
	for _, tt := range []struct {
		name   string
		target string
		ready  pull.Ready
		answer int32 // the status of the answer to a GET
		ok     bool
		want   []string
	}{
		{"always ready", "/in", pull.Ready{}, 500, true, []string{"POST /in?a=%2f+b;c"}},
		{"ready", "/in/{hook}", pull.Ready{Status: 405}, 405, true, []string{"GET /in/app", "POST /in/app?a=%2f+b;c"}},
		{"not ready", "/in", pull.Ready{Status: 405}, 200, false, []string{"GET /in"}},
		{"a query of the owner", "/in?to={hook}", pull.Ready{Status: 405}, 200, false, []string{"GET /in?to=app"}},
		{"ready by a path", "/in", pull.Ready{Status: 200, Path: "/healthz?all"}, 200, true, []string{"GET /healthz?all", "POST /in?a=%2f+b;c"}},
		{"not ready by a path", "/in", pull.Ready{Status: 200, Path: "/healthz"}, 503, false, []string{"GET /healthz"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			status := &atomic.Int32{}
			status.Store(tt.answer)
			url, got := askedProgram(t, status)
			d := newDelivery(func(d *pull.Delivery) { d.Hook.Ready = tt.ready })
			answer, err := newHTTP(t, url+tt.target).Deliver(t.Context(), d)
			if (err == nil) != tt.ok || (answer.Status == 200) != tt.ok || !tt.ok && !errors.Is(err, pull.ErrUnreachable) {
				t.Errorf("answered %+v, %v; want it delivered: %v", answer, err, tt.ok)
			}
			close(got)
			var requests []string
			for r := range got {
				requests = append(requests, r)
			}
			if !slices.Equal(requests, tt.want) {
				t.Errorf("the program got %q, want %q", requests, tt.want)
			}
		})
	}
}

// Many deliveries cause few checks, and a program that stops being ready is noticed soon.
func TestReadinessIsRememberedForAMoment(t *testing.T) {
	t.Parallel()
	status := &atomic.Int32{}
	status.Store(405)
	url, got := askedProgram(t, status)
	to, d := newHTTP(t, url), newDelivery(func(d *pull.Delivery) { d.Hook.Ready = pull.Ready{Status: 405} })
	deadline := time.Now().Add(time.Minute)
	for handedOver := 1; ; handedOver++ {
		answer, err := to.Deliver(t.Context(), d)
		if time.Now().After(deadline) {
			t.Fatalf("answered %+v, %v; want an error", answer, err)
		}
		status.Store(200)
		if err != nil {
			if checks := len(got) - handedOver + 1; checks != 2 {
				t.Errorf("%d checks for %d deliveries, want 2", checks, handedOver)
			}
			return
		}
		<-time.After(10 * time.Millisecond)
	}
}

// An address that the program does not know must not stop those that it knows.
func TestOneAddressThatIsNotReadyStopsNoOther(t *testing.T) {
	status := &atomic.Int32{}
	status.Store(200)
	url, _ := askedProgram(t, status)
	_, err := newHTTP(t, url).Deliver(t.Context(), newDelivery(func(d *pull.Delivery) {
		d.Hook.Ready, d.Path = pull.Ready{Status: 405}, "/api/webhook/unknown"
	}))
	if err == nil || errors.Is(err, pull.ErrUnreachable) {
		t.Errorf("Deliver: %v, want another error than ErrUnreachable", err)
	}
}

func compressed[W io.WriteCloser](newWriter func(io.Writer) W, text string) string {
	var b bytes.Buffer
	w := newWriter(&b)
	io.WriteString(w, text)
	w.Close()
	return b.String()
}

func TestCompressedAnswerCanBeRead(t *testing.T) {
	bomb := compressed(gzip.NewWriter, strings.Repeat("x", 1<<20+1))
	for _, tt := range []struct{ name, encoding, body, wantEncoding, want string }{
		{"gzip", "gzip", compressed(gzip.NewWriter, "hello"), "", "hello"},
		{"deflate", "deflate", compressed(zlib.NewWriter, "hello"), "", "hello"},
		{"another encoding", "br", "\x0b\x02", "br", "\x0b\x02"},
		{"too large without its encoding", "gzip", bomb, "gzip", bomb},
		{"too large with it", "br", strings.Repeat("x", 1<<20+1), "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			url, _ := startProgram(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Encoding", tt.encoding)
				io.WriteString(w, tt.body)
			})
			got, err := newHTTP(t, url).Deliver(t.Context(), newDelivery(func(*pull.Delivery) {}))
			encoding := strings.Join(webhook.Request{Headers: got.Headers}.Values("Content-Encoding"), "")
			if err != nil || encoding != tt.wantEncoding || string(got.Body) != tt.want {
				t.Errorf("answered %.20q as %q, %v; want %.20q as %q", got.Body, encoding, err, tt.want, tt.wantEncoding)
			}
		})
	}
}

func TestHeadersWithUnderscoresArrive(t *testing.T) {
	url, got := startProgram(t, nil)
	_, err := newHTTP(t, url).Deliver(t.Context(), newDelivery(func(d *pull.Delivery) {
		d.Verified, d.Hook.Verify, d.Hook.Secrets = true, "stripe", []string{"s"}
		d.Request.Headers = [][2]string{{"Api_key", "k"}, {"Stripe-Signature", "old"}, {"Stripe_signature", "old"}, {"Content_type", "text/x"}}
	}))
	if err != nil {
		t.Fatal(err)
	}
	h := (<-got).Header
	if h.Get("api_key") != "k" || h.Get("stripe_signature")+h.Get("content_type") != "" || len(h["Stripe-Signature"]) != 1 || h.Get("Stripe-Signature") == "old" {
		t.Errorf("the program got %v, want api_key, and only the new signature", h)
	}
}

func TestCredentialsOfTheOwnerWin(t *testing.T) {
	url, got := startProgram(t, nil)
	d := newDelivery(func(d *pull.Delivery) { d.Request.Headers = [][2]string{{"Authorization", "Bearer sender"}} })
	for target, want := range map[string]string{url: "Bearer sender", strings.Replace(url, "//", "//a:b@", 1): "Basic YTpi"} {
		if _, err := newHTTP(t, target).Deliver(t.Context(), d); err != nil {
			t.Fatal(err)
		}
		if got := (<-got).Header["Authorization"]; !slices.Equal(got, []string{want}) {
			t.Errorf("%s got %q, want %q", target, got, want)
		}
	}
}

func TestAProgramThatIsReadyTooLateGetsNoEvent(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	h, err := program.NewHTTP(server.URL, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	for left, want := range map[time.Duration]error{time.Hour: nil, -time.Second: pull.ErrUnreachable} {
		d := newDelivery(func(d *pull.Delivery) { d.Hook.Ready, d.Expires = pull.Ready{Status: 200}, time.Now().Add(left) })
		if _, err := h.Deliver(t.Context(), d); !errors.Is(err, want) {
			t.Errorf("with %v left: got %v, want %v", left, err, want)
		}
	}
}
