package transport

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
)

func TestSendPostsToTheURIAsItIsWritten(t *testing.T) {
	for _, tt := range []struct{ written, want string }{
		{"/inbox/", "/inbox/"},
		{"/in?tenant=7&next=/a/", "/in?tenant=7&next=/a/"},
		{"?tenant=a b", "/?tenant=a%20b"},
		{"/a%2Fb/#key-1", "/a%2Fb/"},
		{"/didcomm/", "/didcomm/"},
	} {
		var posts []string
		agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			posts = append(posts, r.RequestURI)
			w.WriteHeader(http.StatusAccepted)
		}))
		defer agent.Close()
		err := Sender{Private: true, Own: []string{agent.URL}}.Send(t.Context(), agent.URL+tt.written, []byte("{}"))
		if err != nil || !slices.Equal(posts, []string{tt.want}) {
			t.Errorf("%s: Send = %v after posts to %q, want one to %q", tt.written, err, posts, tt.want)
		}
	}
}

func TestSendFollowsOnlyA307WithinTheOrigin(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("another origin was called") }))
	defer other.Close()
	for _, tt := range []struct {
		name     string
		private  bool
		status   int
		location string
		reason   string // "" if the envelope arrives
	}{
		{"another path", true, 307, "/inbox?n=1", ""},
		{"another port", true, 307, other.URL, "307"},
		{"a circle", true, 307, "/didcomm", "307"},
		{"a permanent redirect", true, 308, "/inbox", "308"},
		{"a redirect that drops the body", true, 302, "/inbox", "302"},
		{"a neighbour that adds a slash", false, 307, "/didcomm/", ""},
		{"a neighbour that leaves the usual path", false, 307, "/reboot", errRedirected.Error()},
		{"a neighbour that adds a query", false, 307, "/didcomm/?reboot", errRedirected.Error()},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var arrived []string
			agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				switch r.RequestURI {
				case "/didcomm":
					http.Redirect(w, r, tt.location, tt.status)
				case "/didcomm/api/v1/messages":
					http.NotFound(w, r)
				default:
					arrived = append(arrived, r.Method+" "+r.RequestURI+" "+string(body))
					w.WriteHeader(http.StatusAccepted)
				}
			}))
			defer agent.Close()
			err := Sender{Private: tt.private}.Send(t.Context(), agent.URL+"/didcomm", []byte("{}"))
			if tt.reason == "" && (err != nil || !slices.Equal(arrived, []string{"POST " + tt.location + " {}"})) {
				t.Errorf("Send = %v, and the agent has %q; want the envelope at %s", err, arrived, tt.location)
			}
			if tt.reason != "" && (err == nil || !strings.Contains(err.Error(), tt.reason) || arrived != nil) {
				t.Errorf("Send = %v, and the agent has %q; want nothing, and an error with %q", err, arrived, tt.reason)
			}
		})
	}
}

func TestThePlaceholderOfAVPNCountsAsTheInternet(t *testing.T) {
	placeholder := netip.MustParseAddr("198.19.0.7")
	for _, tt := range []struct {
		endpoint string
		private  bool
		want     error
	}{
		{"https://relay.example", false, nil},
		{"http://relay.example", true, errPlainHTTP},
		{"https://198.19.0.7", false, errPrivate},
		{"http://198.19.0.7", true, nil},
	} {
		to, err := safehttp.ParseEndpoint(tt.endpoint)
		if err != nil {
			t.Fatal(err)
		}
		got := (Network{}).allow(to, placeholder, false, tt.private)
		if !errors.Is(got, tt.want) {
			t.Errorf("%s, private %t: %v, want %v", tt.endpoint, tt.private, got, tt.want)
		}
	}
}

func TestAPersonaHasAUsualPathOnlyBelowARelays(t *testing.T) {
	for path, want := range map[string]bool{
		"/didcomm/as/work": true, "/as/work/": true, "/didcomm/as/work/api/v1/messages": true,
		"/admin/as/work": false, "/as/work/reboot": false, "/as/work?reboot": false, "/as/..": false,
	} {
		address := "http://192.168.1.2" + path
		if got := isUsual(address, "") || isUsual(address, "/api/v1/messages"); got != want {
			t.Errorf("%s is usual: %v, want %v", path, got, want)
		}
	}
}
