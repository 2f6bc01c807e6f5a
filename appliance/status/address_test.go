package status

import (
	"strings"
	"testing"
)

func TestTheAddressForSendersReachesTheMostPeople(t *testing.T) {
	for _, tt := range []struct{ urls, want string }{
		{"http://localhost:4236", "only this machine can reach http://localhost:4236"},
		{"http://127.0.0.1:4236 https://pi.lan http://192.168.1.5:4236", "only your own network can reach https://pi.lan"},
		{"http://[fd00::5]:4236 http://[2a00:1122::1]:4236", "only your own network can reach http://[fd00::5]:4236"},
		{"http://11.22.33.44:4236", "senders use plain http, as in http://11.22.33.44:4236, only in their own network"},
		{"http://pi.fritz.box:4236 http://abc.onion http://11.22.33.44:4236", "only those who have Tor can reach http://abc.onion"},
		{"http://abc.onion HTTPS://a.example https://b.example", "everybody can reach HTTPS://a.example"},
	} {
		all := []Address{{Kind: UnixSocket, URL: "/run/relay.sock"}}
		for url := range strings.FieldsSeq(tt.urls) {
			all = append(all, Address{Kind: KindOf(url), URL: url})
		}
		if got := ForSenders(all).Reach(); got != tt.want {
			t.Errorf("of %s: got %q, want %q", tt.urls, got, tt.want)
		}
	}
}

// An exit of Tor could pose as a node at such an address.
func TestWhichAddressesArePlainAndOutside(t *testing.T) {
	for address, want := range map[string]bool{
		"http://node.example":           true,
		"HTTP://Node.Example:4224/api":  true,
		"http://8.8.8.8":                true,
		"http://[2606:4700::1111]:4224": true,
		"http://ann:word@node.example":  true,
		"http://node.example/?a=b":      true,
		"https://node.example":          false,
		"http://localhost:4224":         false,
		"http://192.168.1.2":            false,
		"http://node.local":             false,
		"http://node":                   false,
		"http://mistyped.onion":         false,
		"http://p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion.": false,
	} {
		if got := IsPlainOutside(address); got != want {
			t.Errorf("IsPlainOutside(%q) = %t, want %t", address, got, want)
		}
	}
}
