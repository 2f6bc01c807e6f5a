package localpull

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
)

func TestOnlyAPullOfTheOldPortGetsANewURL(t *testing.T) {
	for _, tt := range []struct {
		saved, bound string
		oldPort      uint16
		want         string
	}{
		{"http://localhost:4236", "0.0.0.0", 4236, "http://localhost:8443"},
		{"http://localhost", "127.0.0.1", 80, "http://localhost:8443"},
		{"http://[::1]:4236/", "::", 4236, "http://[::1]:8443"},
		{"https://Mail.example.org", "0.0.0.0", 443, "http://localhost:8443"},
		{"https://mail.example.org:4236", "192.0.2.1", 4236, "https://mail.example.org"},
		{"https://mail.example.org", "0.0.0.0", 4236, ""},
		{"https://other.example:4236", "0.0.0.0", 4236, ""},
		{"http://localhost:42360", "0.0.0.0", 4236, ""},
		{"http://localhost:4236", "192.0.2.1", 4236, ""},
		{"http://127.0.0.2:4236", "127.0.0.1", 4236, ""},
		{"", "0.0.0.0", 443, ""},
	} {
		var p Pull
		if err := p.relay.UnmarshalBinary([]byte(tt.saved)); err != nil {
			t.Fatal(err)
		}
		relay := config.Config{BindAddress: tt.bound, Port: tt.oldPort, PublicURL: "https://mail.example.org", BasePath: "/didcomm"}
		relay.HTTPS.Domains = []string{"mail.example.org"}
		got := ""
		if p.calls(relay) {
			relay.Port = 8443
			got = p.newURL(relay)
		}
		if got != tt.want {
			t.Errorf("%q, with a relay at %s port %d: got %q, want %q", tt.saved, tt.bound, tt.oldPort, got, tt.want)
		}
	}
}
