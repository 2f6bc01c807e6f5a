package identitycmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestMain(m *testing.M) { installedtest.Main(m) }

func TestCommandLinesOfIdentity(t *testing.T) {
	for _, tt := range []struct{ line, want string }{
		{"identity new --replace", "need --relay"},
		{"identity relays --none https://a.example", "either URLs or --none"},
	} {
		t.Run(tt.line, func(t *testing.T) {
			_, err := wallettest.Parse[struct {
				Identity Identities `cmd:""`
			}](t, tt.line)
			wallettest.WantError(t, err, tt.want)
		})
	}
}

func TestANewAddressComesWithItsWarnings(t *testing.T) {
	relay := "http://" + porttest.Closed(t)
	n := identityNew{Relay: new(relay), File: filepath.Join(t.TempDir(), "me.json")}
	_, said := wallettest.Printed(t, func() error { return n.Run(t.Context()) })
	wallettest.WantSaid(t, said, "for friends elsewhere, give the relay an onion address or HTTPS")
	wallettest.WantSaid(t, said, "no relay answered at "+relay)

	n.Replace, n.Relay = true, new("http://"+porttest.Closed(t))
	_, said = wallettest.Printed(t, func() error { return n.Run(t.Context()) })
	wallettest.WantSaid(t, said, "the previous identity is now ")
	wallettest.WantSaid(t, said, "read will not notice mail for the old address at "+relay)
	wallettest.WantSaid(t, said, "If the relay must not learn that both addresses are yours, move the old identity file")
	wallettest.WantSaid(t, said, "to tell your friends of the new address, run: holdmail identity announce NAME... --identity ")
}

func TestALinkWithoutARelayComesWithAdvice(t *testing.T) {
	for endpoint, want := range map[string]string{"": "a browser cannot open the link", "https://relay.example/didcomm": ""} {
		_, file := wallettest.SavedIdentity(t, endpoint)
		_, said := wallettest.Printed(t, identityShow{File: file, Link: true}.Run)
		wallettest.WantSaid(t, said, want)
	}
}

func TestANewListNamesTheRelaysThatItDrops(t *testing.T) {
	const a, b, c = "https://a.example", "https://b.example", "https://c.example"
	_, file := wallettest.SavedIdentity(t, "", a)
	_, said := wallettest.Printed(t, identityRelays{File: file, URLs: []string{a, b}}.Run)
	wallettest.WantSaid(t, said, "")
	_, said = wallettest.Printed(t, identityRelays{File: file, URLs: []string{b, c}}.Run)
	wallettest.WantSaid(t, said, "drops "+a+"; to keep a relay, name it too: holdmail identity relays "+a+" "+b+" "+c+" --file ")
}

func TestTyposInAnIdentityFileAreNamed(t *testing.T) {
	mistyped, err := identity.Import("did:cid:ann", []byte(strings.Repeat("1", 64)), identity.Position{})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "me.json")
	wallettest.WantError(t, errors.Join(mistyped.Save(file), identity.SetRelays(file, []string{"https://relay.example"})), "")
	text, err := os.ReadFile(file)
	edited := strings.NewReplacer("did:cid:ann", "did:web:ann..example", "relay.example", "relay..example").Replace(string(text))
	wallettest.WantError(t, errors.Join(err, os.WriteFile(file, []byte(edited), 0o600)), "")
	_, said := wallettest.Printed(t, identityShow{File: file}.Run)
	wallettest.WantSaid(t, said, "me.json: "+did.ID("did:web:ann..example").CheckForm().Error())
	wallettest.WantSaid(t, said, `me.json: the relay "https://relay..example" is mistyped`)
}
