package policy_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/base/ipaddr"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/policy"
)

const onionHost = "2gzyxa5ihm7nsggfxnu52rck2vv4rvmdlkiu3zzui5du4xyclen53wid.onion"

var endpoints = []struct {
	rules policy.EndpointRules
	valid bool
	texts []string
}{
	{policy.EndpointRules{}, true, []string{
		"https://relay.example", "https://relay.example/", "https://relay.example./didcomm", "HTTPS://Relay.Example:8443/a%20b", "https://1.1.1.1",
		"https://[2606:4700::1111]:443/x", "https://localhost.example", "https://0x7f.example", "https://xn--bcher-kva.example",
		"https://relay.example/" + strings.Repeat("a", 2048-len("https://relay.example/")),
	}},
	{policy.EndpointRules{}, false, []string{
		"", "relay.example", "/didcomm", "https:relay.example", "https://", "https:///x", "http://relay.example", "ftp://relay.example", "javascript:alert(1)",
		"https://ann@relay.example", "https://ann:pw@relay.example", "https://relay.example?x", "https://relay.example/?", "https://relay.example/#", "https://relay.example#x",
		"https://relay.example:0", "https://relay.example:65536", "https://relay.example:", "https://relay.example:x", `https://relay.example\@evil.example`,
		"https://localhost", "https://LOCALHOST.", "https://a.localhost", "https://printer.local", "https://db.internal", "https://nas.home.arpa", "https://home.arpa",
		"https://127.0.0.1", "https://10.0.0.1", "https://192.168.1.1:8443", "https://169.254.169.254/latest", "https://100.64.0.1", "https://203.0.113.1", "https://224.0.0.1", "https://0.0.0.0",
		"https://[::1]", "https://[::ffff:127.0.0.1]", "https://[64:ff9b::7f00:1]", "https://[fe80::1%25eth0]", "https://[fd00::1]", "https://[2001:db8::1]", "https://[2002:7f00:1::]",
		"https://2130706433", "https://127.1", "https://0177.0.0.1", "https://0x7f.0x1", "https://0X7F000001", "https://127.0.0.1.", "https://1.2.3.4.5",
		"https://a..example", "https://.example", "https://bücher.example", "https://rel%61y.example", "https://relay_.example/ x\n", "https://a b.example",
		"https://" + strings.Repeat("a", 64) + ".example", "https://relay.example/" + strings.Repeat("a", 2049-len("https://relay.example/")),
		"http://" + onionHost, "https://" + onionHost,
	}},
	{policy.EndpointRules{Onion: true}, true, []string{"http://" + onionHost, "https://" + onionHost + "/didcomm", "http://www." + strings.ToUpper(onionHost) + ":8080", "https://relay.example"}},
	{policy.EndpointRules{Onion: true}, false, []string{"http://x" + onionHost[1:], "http://short.onion", "ftp://" + onionHost, "http://relay.example", "https://127.0.0.1"}},
	{policy.EndpointRules{Private: true}, true, []string{"https://127.0.0.1:8443", "https://localhost:1", "https://nas.home.arpa", "https://[::1]/x", "https://relay.example"}},
	{policy.EndpointRules{Private: true}, false, []string{"http://127.0.0.1", "https://[fe80::1%25eth0]", "https://2130706433", "http://" + onionHost}},
}

func TestCheckEndpoint(t *testing.T) {
	for _, tt := range endpoints {
		for _, text := range tt.texts {
			if err := policy.CheckEndpoint(text, tt.rules); (err == nil) != tt.valid {
				t.Errorf("CheckEndpoint(%q, %+v) = %v, want valid: %t", text, tt.rules, err, tt.valid)
			}
		}
	}
}

// The sender of envelopes must read an accepted endpoint in the same way.
func FuzzCheckEndpoint(f *testing.F) {
	for _, tt := range endpoints {
		for _, text := range tt.texts {
			f.Add(text, tt.rules.Onion)
		}
	}
	f.Fuzz(func(t *testing.T, text string, onion bool) {
		if policy.CheckEndpoint(text, policy.EndpointRules{Onion: onion}) != nil {
			return
		}
		e, err := safehttp.ParseEndpoint(text)
		if err != nil || e.Deliverable() != nil || e.Onion() && !onion {
			t.Errorf("%q is accepted, but not by egress: %+v, %v", text, e, err)
		}
		if ip, err := netip.ParseAddr(e.Host); err == nil && !ipaddr.Public(ip) {
			t.Errorf("%q is accepted, and leads to %s", text, ip)
		}
	})
}
