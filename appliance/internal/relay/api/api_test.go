package api

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/ratelimit"
)

// answerWith returns a handler that answers with a word, which shows that it was called.
func answerWith(word string) Handler {
	return func(w http.ResponseWriter, _ *http.Request) error {
		_, err := io.WriteString(w, word)
		return err
	}
}

// chargeNothing is a Charger.
func chargeNothing(_ ratelimit.Class, h Handler) Handler { return h }

// newRouter returns a router for three calls, behind the handlers that change requests before it.
func newRouter(base string) http.Handler {
	routes := []Route{
		{Method: http.MethodGet, Path: "/", Handler: answerWith("top")},
		{Method: http.MethodGet, Path: "/health", Handler: answerWith("healthy")},
		{Method: http.MethodPost, Path: "/api/v1/messages", Handler: answerWith("deposited")},
	}
	atRoot := []Route{{Method: http.MethodGet, Path: "/root", Handler: answerWith("root")}}
	return CORS(IgnoreTrailingSlash(Router(base, NewLog(slog.New(slog.DiscardHandler)), chargeNothing,
		Table{Routes: routes}, Table{Routes: atRoot, NoBase: true})))
}

func send(h http.Handler, method, target, body string, headers ...string) *http.Response {
	r := httptest.NewRequest(method, target, strings.NewReader(body))
	if body == "" {
		r.Body = http.NoBody // as the server does
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Result()
}

func TestRoutes(t *testing.T) {
	const (
		noCall      = `{"error":"no such call"}`
		otherMethod = `{"error":"this call has another method"}`
	)
	for _, tt := range []struct {
		method, target, body string
		status               int
		want                 string // the answer
		allow, connection    string // headers
	}{
		{"GET", "/health", "", 200, "healthy", "", ""},
		{"GET", "/health/", "", 200, "healthy", "", ""},
		{"GET", "/health?x=/", "", 200, "healthy", "", ""},
		{"GET", "/health%2F", "", 200, "healthy", "", ""},
		{"GET", "/didcomm/health", "", 200, "healthy", "", ""},
		{"POST", "/didcomm/api/v1/messages/", "{}", 200, "deposited", "", ""},
		{"GET", "/root", "", 200, "root", "", ""},
		{"GET", "/didcomm/root", "", 404, noCall, "", ""},
		{"GET", "/", "", 200, "top", "", ""},
		{"GET", "/didcomm", "", 200, "top", "", ""},
		{"GET", "/didcomm/", "", 200, "top", "", ""},
		{"GET", "/didcomm/x", "", 404, noCall, "", ""},
		{"GET", "/Health", "", 404, noCall, "", ""},
		{"GET", "/x/../health", "", 404, noCall, "", ""},
		{"POST", "/nothing", "{}", 404, noCall, "", "close"},
		{"GET", "/api/v1/messages", "", 405, otherMethod, "OPTIONS, POST", ""},
		{"PUT", "/api/v1/messages", "{}", 405, otherMethod, "OPTIONS, POST", "close"},
		{"OPTIONS", "/didcomm/health", "", 204, "", "GET, OPTIONS", ""},
		{"OPTIONS", "/health", "x", 204, "", "GET, OPTIONS", "close"},
		{"OPTIONS", "/nothing", "", 404, noCall, "", ""},
	} {
		t.Run(tt.method+" "+tt.target, func(t *testing.T) {
			got := send(newRouter("/didcomm"), tt.method, tt.target, tt.body)
			body, err := io.ReadAll(got.Body)
			if err != nil || got.StatusCode != tt.status || string(body) != tt.want {
				t.Errorf("%d %s (%v), want %d %s", got.StatusCode, body, err, tt.status, tt.want)
			}
			if a, c := got.Header.Get("Allow"), got.Header.Get("Connection"); a != tt.allow || c != tt.connection {
				t.Errorf("Allow %q, Connection %q; want %q, %q", a, c, tt.allow, tt.connection)
			}
			if tt.status >= 400 && got.Header.Get("Content-Type") != "application/json" {
				t.Errorf("Content-Type %q, want JSON", got.Header.Get("Content-Type"))
			}
			if got.Header.Get("Access-Control-Allow-Origin") != "*" {
				t.Error("Access-Control-Allow-Origin is missing")
			}
		})
	}
}

func TestWithoutABasePathCallsAreOnlyAtTheRoot(t *testing.T) {
	h := newRouter("")
	if got := send(h, "GET", "/health", ""); got.StatusCode != 200 {
		t.Errorf("/health: %s, want 200", got.Status)
	}
	if got := send(h, "GET", "/didcomm/health", ""); got.StatusCode != 404 {
		t.Errorf("/didcomm/health: %s, want 404", got.Status)
	}
}

func TestWebPagesOfAnyOriginMayCall(t *testing.T) {
	got := send(newRouter(""), "GET", "/health", "", "Origin", "https://wallet.example")
	if o, e := got.Header.Get("Access-Control-Allow-Origin"), got.Header.Get("Access-Control-Expose-Headers"); o != "*" || e != exposedHeaders {
		t.Errorf("allowed origin %q, exposed headers %q; want *, Retry-After", o, e)
	}
}

func TestAPreflightIsAnsweredForEveryPath(t *testing.T) {
	got := send(newRouter(""), "OPTIONS", "/no/such/call", "",
		"Origin", "https://wallet.example",
		"Access-Control-Request-Method", "POST",
		"Access-Control-Request-Headers", "content-type,x-anything",
		"Access-Control-Request-Private-Network", "true")
	if got.StatusCode != http.StatusNoContent {
		t.Errorf("status %s, want 204", got.Status)
	}
	for header, want := range map[string]string{
		"Access-Control-Allow-Origin":          "*",
		"Access-Control-Allow-Methods":         "POST",
		"Access-Control-Allow-Headers":         "content-type,x-anything",
		"Access-Control-Allow-Private-Network": "true",
		"Access-Control-Max-Age":               "86400",
	} {
		if v := got.Header.Get(header); v != want {
			t.Errorf("%s: %q, want %q", header, v, want)
		}
	}
}
