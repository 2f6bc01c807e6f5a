package identitycmd

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestAdviceForAnOldAddress(t *testing.T) {
	const a, b = "https://a.example/didcomm", "https://b.example/didcomm"
	const read = "holdmail read --identity 'my old.json' --socks 127.0.0.1:9050"
	for _, tt := range []struct {
		name, present string
		relays, want  []string // want has the end of each line
	}{
		{"the same relay", "https://A.example", nil, nil},
		{"another relay", b, nil, []string{read, "holdmail policy forward-to " + b + " --relay " + a + " --identity 'my old.json' --socks 127.0.0.1:9050"}},
		{"it is forwarded", b, []string{a, b}, []string{read}},
		{"both have one fallback", b + " https://f.example", []string{a, "https://f.example"}, []string{read, " --relay " + a + " --identity 'my old.json' --socks 127.0.0.1:9050"}},
		{"no relay forwards there", "http://localhost:4236", nil, []string{read}},
	} {
		owner, _ := wallettest.SavedIdentity(t, a, tt.relays...)
		got := adviceFor(wallet.OldIdentity{Identity: owner, File: "my old.json"}, strings.Fields(tt.present), nil, "127.0.0.1:9050")
		if !slices.EqualFunc(got, tt.want, strings.HasSuffix) {
			t.Errorf("%s: the advice is %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestNoAdviceCallsAnAddressThatWasGivenUp(t *testing.T) {
	const former, present, other = "https://former.example/didcomm", "https://present.example/didcomm", "https://other.example/didcomm"
	const read, later = ": holdmail read --identity old.json --relay ", "#move-to-another-relay"
	atOther := []string{read + other, "forward-to " + present + " --relay " + other + " --identity old.json"}
	for _, tt := range []struct {
		name         string
		responder    transport.Responder
		relays, want []string // want has the end of each line
	}{
		{"it is silent", transport.NoRelay, nil, []string{read + present, later}},
		{"the proxy still serves it", transport.ThisRelay, nil, nil},
		{"it is silent, and the fallback works", transport.NoRelay, []string{former, other}, append([]string{read + present, later}, atOther...)},
		{"it is served, and the fallback works", transport.ThisRelay, []string{former, other}, atOther},
	} {
		owner, _ := wallettest.SavedIdentity(t, former, tt.relays...)
		got := adviceFor(wallet.OldIdentity{Identity: owner, File: "old.json"}, []string{present}, map[string]transport.Responder{former: tt.responder}, "")
		if !slices.EqualFunc(got, tt.want, strings.HasSuffix) {
			t.Errorf("%s: the advice is %q, want %q", tt.name, got, tt.want)
		}
	}
}
