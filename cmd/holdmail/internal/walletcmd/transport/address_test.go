package transport

import (
	"strings"
	"testing"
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
