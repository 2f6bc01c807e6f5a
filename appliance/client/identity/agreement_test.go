package identity_test

import (
	"encoding/base64"
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client/identity"
)

func savedAddress(t *testing.T) (created *identity.Identity, path, text string) {
	t.Helper()
	created, err := identity.NewAddress("https://relay.example/didcomm")
	if err != nil {
		t.Fatal(err)
	}
	path = filepath.Join(t.TempDir(), "identity.json")
	if err := created.Save(path); err != nil {
		t.Fatal(err)
	}
	saved, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return created, path, string(saved)
}

func TestAnAddressKeepsItsKeysWhenItsRelaysChange(t *testing.T) {
	created, path, _ := savedAddress(t)
	if err := identity.SetRelays(path, nil); err != nil {
		t.Fatal(err)
	}
	opened, err := identity.Open(path)
	if err != nil || !opened.AgreementKey().Equal(created.AgreementKey()) || opened.KeyID() != string(created.DID())+"#key-1" {
		t.Errorf("Open = %v, %v; want %v", opened, err, created)
	}
}

func TestTheAgreementKeyOfAnotherDIDIsRefused(t *testing.T) {
	_, path, own := savedAddress(t)
	_, _, other := savedAddress(t)
	const member = `"agreementKeyJwk"`
	if err := os.WriteFile(path, []byte(own[:strings.Index(own, member)]+other[strings.Index(other, member):]), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := identity.Open(path); err == nil || !strings.Contains(err.Error(), "does not belong to the DID") {
		t.Errorf("Open = %v, want a refusal", err)
	}
}

// The public key is the one that Archon's own tests expect for this phrase.
func TestAPhraseGivesTheAgreementKey(t *testing.T) {
	who, err := identity.Import("did:cid:ann", []byte(phrase), identity.Position{})
	if err != nil {
		t.Fatal(err)
	}
	const want = "NoQVOtv9-xeZWgAxgNWlddNDb_aTfPA0Hgen80qg2is"
	if got := base64.RawURLEncoding.EncodeToString(who.AgreementKey().PublicKey().Bytes()); got != want {
		t.Errorf("the key is %s, want %s", got, want)
	}
}

// The keys are those that @scure/bip32 derives at m/44'/0'/account'/1/0.
func TestAPhraseGivesTheFormerAgreementKey(t *testing.T) {
	for position, want := range map[identity.Position]string{
		{}:                     "78df181d8d74216a5c1398689b35aada58cc42e5f056b6126c1c4f6e236294c7",
		{Account: 1, Index: 2}: "54d4de8f047b0fa6a1e7312a8e84f927f098784fa234bf1fc1e4d9045430e899",
	} {
		who, err := identity.Import("did:cid:ann", []byte(phrase), position)
		if err != nil {
			t.Fatal(err)
		}
		if got := hex.EncodeToString(who.FormerAgreementKey().Bytes()); got != want || who.KeyID() != "did:cid:ann#key-agreement-1" {
			t.Errorf("%+v: %s is %s, want %s", position, who.KeyID(), got, want)
		}
	}
}
