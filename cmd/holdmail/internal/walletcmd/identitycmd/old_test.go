package identitycmd

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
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
		got := adviceFor(wallet.OldIdentity{Identity: owner, File: "my old.json"}, strings.Fields(tt.present), "127.0.0.1:9050")
		if !slices.EqualFunc(got, tt.want, strings.HasSuffix) {
			t.Errorf("%s: the advice is %q, want %q", tt.name, got, tt.want)
		}
	}
}
