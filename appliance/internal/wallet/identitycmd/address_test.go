package identitycmd

import (
	"net/http"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestAPairOfRelaysThatCannotWorkIsRefused(t *testing.T) {
	const a, onion = "http://a.example", "p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion"
	named := wallettest.NamedRelays(t, map[string]string{"a.example": a, "b.example": "https://c.example"})
	uncalled := wallettest.StartTor(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s was called", r.Host) }))
	for _, tt := range []struct{ relay, fallback, socks, want string }{
		{a, onion, uncalled, "both be onion addresses, or neither"},
		{onion, a, uncalled, "both be onion addresses, or neither"},
		{a, a + ":80/didcomm", uncalled, "the same as --relay"},
		{a, "", uncalled, "--fallback: want a URL"},
		{a, "http://b.example", named, "http://b.example/didcomm calls itself https://c.example"},
		{"http://nameless.example", a, named, "http://nameless.example/didcomm does not: its operator must set HOLDMAIL_PUBLIC_URL"},
	} {
		file := filepath.Join(t.TempDir(), "identity.json")
		wallettest.WantError(t, identityNew{Relay: &tt.relay, Fallback: &tt.fallback, Socks: tt.socks, File: file}.Run(t.Context()), tt.want)
		if paths.Exists(file) {
			t.Errorf("%+v: an identity was saved", tt)
		}
	}
}
