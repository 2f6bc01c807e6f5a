package cli

import "testing"

func TestThePersonaInAURL(t *testing.T) {
	for _, tt := range []struct{ address, relay, persona, asHome string }{
		{"https://a.example/didcomm", "https://a.example/didcomm", "", "https://a.example/didcomm/as/home"},
		{"https://a.example/didcomm/as/Work/", "https://a.example/didcomm", "work", "https://a.example/didcomm/as/home"},
		{"https://a.example/x/didcomm/as/shop.example?n=1#k", "https://a.example/x/didcomm?n=1#k", "shop.example", "https://a.example/x/didcomm/as/home?n=1#k"},
		{"https://a.example/relay/as/mail", "https://a.example/relay/as/mail", "", "https://a.example/relay/as/mail/as/home"},
		{"https://a.example/as/x", "https://a.example/as/x", "", "https://a.example/as/x/as/home"},
		{"https://didcomm/as/x", "https://didcomm/as/x", "", "https://didcomm/as/x/as/home"},
		{"https://a.example/in/?next=/as/work", "https://a.example/in/?next=/as/work", "", "https://a.example/in/as/home?next=/as/work"},
		{"https://a.example/as/team/didcomm", "https://a.example/as/team/didcomm", "", "https://a.example/as/team/didcomm/as/home"},
		{"https://a.example/didcomm/as/..", "https://a.example/didcomm/as/..", "", "https://a.example/didcomm/as/../as/home"},
		{"https://as/didcomm", "https://as/didcomm", "", "https://as/didcomm/as/home"},
	} {
		if relay, persona := CutPersona(tt.address); relay != tt.relay || persona != tt.persona {
			t.Errorf("CutPersona(%s) = %s, %q; want %s, %q", tt.address, relay, persona, tt.relay, tt.persona)
		}
		if got := WithPersona(tt.address, "home"); got != tt.asHome {
			t.Errorf("WithPersona(%s) = %s, want %s", tt.address, got, tt.asHome)
		}
		if got := WithPersona(tt.address, ""); got != tt.address {
			t.Errorf("without a persona, %s becomes %s", tt.address, got)
		}
	}
}
