package transport

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

func TestParseRelay(t *testing.T) {
	const onionName = "duckduckgogg42xjoc72x3sjasowoarfbgcmvfimaftt6twagswzczad.onion"
	for _, tt := range []struct{ typed, want string }{ // want is "" if it is refused
		{" relay.example\n", "https://relay.example"},
		{"relay.example:8443/mail/", "https://relay.example:8443/mail"},
		{"http://relay.example", "http://relay.example"},
		{"localhost:4236", "http://localhost:4236"},
		{"192.168.1.2:4236", "http://192.168.1.2:4236"},
		{"[::1]:4236", "http://[::1]:4236"},
		{"pi.local:4236", "http://pi.local:4236"},
		{"pi:4236", "http://pi:4236"},
		{"pi.lan:4236", "https://pi.lan:4236"},
		{"[2a00:1122::1]:4236", "https://[2a00:1122::1]:4236"},
		{onionName, "http://" + onionName},
		{strings.Replace(onionName, "duck", "dock", 1), ""},
		{"0.0.0.0:4236", ""},
		{"http://[::]:4236", ""},
		{"ftp://relay.example", ""},
		{"relay", ""},
		{"", ""},
	} {
		got, err := ParseRelay(tt.typed)
		if (err != nil) != (tt.want == "") || err == nil && got.String() != tt.want {
			t.Errorf("ParseRelay(%q) = %v, %v; want %q", tt.typed, got, err, tt.want)
		}
	}
}

func TestSameRelay(t *testing.T) {
	for _, tt := range []struct {
		a, b string
		want bool
	}{
		{"https://relay.example", "https://RELAY.example:443/didcomm/", true},
		{"http://localhost:4236", "http://127.0.0.1:4236/didcomm", true},
		{"https://relay.example", "http://relay.example", false},
		{"https://relay.example", "https://relay.example:8443", false},
		{"https://relay.example", "https://relay.example/mail", false},
		{"", "", false},
	} {
		if SameRelay(tt.a, tt.b) != tt.want {
			t.Errorf("SameRelay(%q, %q) = %v, want %v", tt.a, tt.b, !tt.want, tt.want)
		}
	}
}

func TestARelayThatIsDownIsAskedOnce(t *testing.T) {
	var calls atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		calls.Add(1)
		w.WriteHeader(http.StatusBadGateway)
	}))
	defer proxy.Close()
	at, err := ParseRelay(proxy.URL)
	if err != nil {
		t.Fatal(err)
	}
	if s := (Network{}).Survey(t.Context(), at); s.Err == nil || s.Endpoint != proxy.URL+"/didcomm" || calls.Load() != 1 {
		t.Errorf("the survey is %+v after %d calls, want an error and the usual endpoint after one", s, calls.Load())
	}
}

func TestOnlyAddressesWithoutALookupBypassTheProxy(t *testing.T) {
	for address, want := range map[string]bool{
		"http://localhost:4236": true, "http://192.168.1.5": true, "http://[fd00::5]": true, "http://Pi.local.": true,
		"http://pi.lan": false, "http://pi": false, "http://a.localhost": false, "https://11.22.33.44": false, "": false,
	} {
		if got := IsDirect(address); got != want {
			t.Errorf("IsDirect(%q) = %v, want %v", address, got, want)
		}
	}
}

func TestOtherSchemeFindsTheRelay(t *testing.T) {
	relay := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, `{"endpoint":null}`) })
	plain, secure, stopped := httptest.NewServer(relay), httptest.NewTLSServer(relay), porttest.NewServer(t, relay)
	defer plain.Close()
	defer secure.Close()
	stopped.Close()
	for typed, want := range map[string]string{
		strings.Replace(plain.URL, "http:", "https:", 1):  plain.URL,
		strings.Replace(secure.URL, "https:", "http:", 1): secure.URL,
		stopped.URL: "",
	} {
		at, err := ParseRelay(typed)
		if got := (Network{}).OtherScheme(t.Context(), at); got != want || err != nil {
			t.Errorf("instead of %s: got %q, %v; want %q", typed, got, err, want)
		}
	}
}
