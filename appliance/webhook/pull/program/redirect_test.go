package program_test

import (
	"cmp"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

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
