package program_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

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
	stopped := httptest.NewServer(http.NotFoundHandler())
	stopped.Close()
	if _, err := newHTTP(t, stopped.URL).Deliver(t.Context(), newDelivery(func(*pull.Delivery) {})); !errors.Is(err, pull.ErrUnreachable) {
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
	t.Setenv("TORSOCKS_TOR_PORT", "1")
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

// A computer that is asleep does not answer a SYN. Neither does a listener whose queue is full.
func TestConnectionThatIsNotAcceptedIsUnreachable(t *testing.T) {
	t.Parallel()
	url := fullListener(t)
	h, err := program.NewHTTP(url, 4*time.Second) // two for the connection
	if err != nil {
		t.Fatal(err)
	}
	if _, err := h.Deliver(t.Context(), newDelivery(func(*pull.Delivery) {})); !errors.Is(err, pull.ErrUnreachable) {
		t.Errorf("Deliver: %v, want ErrUnreachable", err)
	}
}

// fullListener listens without accepting connections, and fills its queue.
func fullListener(t testing.TB) (url string) {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { syscall.Close(fd) })
	if err := errors.Join(syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}), syscall.Listen(fd, 0)); err != nil {
		t.Fatal(err)
	}
	at, err := syscall.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprintf("127.0.0.1:%d", at.(*syscall.SockaddrInet4).Port)
	for range 8 { // until the queue is full
		conn, err := net.DialTimeout("tcp", address, time.Second)
		if err != nil {
			return "http://" + address
		}
		t.Cleanup(func() { conn.Close() })
	}
	t.Fatal("the queue has space for eight connections, want fewer")
	return ""
}

func TestProgramGetsPathMethodAndQuery(t *testing.T) {
	url, got := startProgram(t, nil)
	for _, method := range webhook.Methods() {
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
	h, err := program.NewHTTP(s.URL, 2*time.Nanosecond) // which is too short for the connection, too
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
