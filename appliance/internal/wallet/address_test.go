package wallet

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestRelaysOfAnIdentity(t *testing.T) {
	const inDID, listed = "https://did.example/didcomm", "https://listed.example"
	for _, tt := range []struct {
		name, endpoint    string
		list, want, owned []string
	}{
		{"neither an address nor a list", "", nil, nil, nil},
		{"only a list", "", []string{listed}, []string{listed}, nil},
		{"only an address", inDID, nil, []string{inDID}, []string{inDID}},
		{"the list replaces the address", inDID, []string{listed}, []string{listed}, []string{listed}},
		{"the list keeps its order", inDID, []string{listed, inDID}, []string{listed, inDID}, []string{listed, inDID}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			owner, _ := wallettest.SavedIdentity(t, tt.endpoint, tt.list...)
			got := RelaysOf(owner)
			if !slices.Equal(got, tt.want) {
				t.Errorf("RelaysOf = %q, want %q", got, tt.want)
			}
			owned := slices.DeleteFunc([]string{listed, inDID}, func(relay string) bool { return !IsOwnRelay(owner, relay) })
			if !slices.Equal(owned, tt.owned) {
				t.Errorf("IsOwnRelay accepts %q, want %q", owned, tt.owned)
			}
		})
	}
}

func TestOpenAddress(t *testing.T) {
	_, address := wallettest.SavedIdentity(t, "https://relay.example/didcomm")
	_, plain := wallettest.SavedIdentity(t, "")
	for _, tt := range []struct{ name, file, want string }{
		{"an address", address, ""},
		{"an identity that only signs", plain, "--replace --file " + plain},
		{"no file", filepath.Join(t.TempDir(), "missing.json"), "missing.json does not exist"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := OpenAddress(tt.file, notice.Print)
			wallettest.WantError(t, err, tt.want)
		})
	}
}

func TestWhichIdentitiesHaveOnlyAnOnion(t *testing.T) {
	const onion, public, near = "http://p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion/didcomm", "https://relay.example", "http://pi.local:4236"
	for _, tt := range []struct {
		endpoint string
		relays   []string
		want     bool
	}{
		{"", nil, false},
		{near, nil, false},
		{onion, nil, true},
		{onion, []string{public, near}, true},
		{public, []string{onion}, false},
		{near, []string{near, onion, public}, true},
		{"", []string{onion}, true},
		{"", []string{public, onion}, false},
	} {
		if owner, _ := wallettest.SavedIdentity(t, tt.endpoint, tt.relays...); HasOnlyOnion(owner) != tt.want {
			t.Errorf("with %q in the DID and the relays %q: want %v", tt.endpoint, tt.relays, tt.want)
		}
	}
}

func TestAnArchonIdentityThatCannotBeLookedUpSendsWithAWarning(t *testing.T) {
	owner, err := identity.Import("did:cid:ann", []byte(strings.Repeat("abandon ", 11)+"about"), identity.Position{})
	if err != nil {
		t.Fatal(err)
	}
	var secret didcrypt.Secret
	_, said := wallettest.Printed(t, func() (err error) {
		secret, err = PublishedSecret(owner, func(did.ID) (did.Party, error) { return did.Party{}, errors.New("the node is down") }, notice.Print)
		return err
	})
	wallettest.WantSaid(t, said, "the message will not open if an older Archon wallet has published your key")
	if !secret.Key.Equal(owner.AgreementKey()) {
		t.Error("the message is sent with the former key, want the present one")
	}
}
