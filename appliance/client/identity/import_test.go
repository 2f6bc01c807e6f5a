package identity_test

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/relay/auth"
)

const (
	// The private key 1 on secp256k1, and its did:key.
	one    = "0000000000000000000000000000000000000000000000000000000000000001"
	oneDID = "did:key:zQ3shVc2UkAfJCdc1TR8E66J85h48P43r93q8jGPkPpjF9Ef9"
	phrase = "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about"
)

// didJWK returns the did:jwk of a private JWK.
func didJWK(t testing.TB, private string) string {
	t.Helper()
	var key map[string]string
	if err := json.Unmarshal([]byte(private), &key); err != nil {
		t.Fatal(err)
	}
	delete(key, "d")
	public, err := json.Marshal(key)
	if err != nil {
		t.Fatal(err)
	}
	return "did:jwk:" + base64.RawURLEncoding.EncodeToString(public)
}

func TestRelayAcceptsImportedKeysOnEachCurve(t *testing.T) {
	encode := base64.RawURLEncoding.EncodeToString
	private, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	point := private.PublicKey().Bytes()
	p256 := fmt.Sprintf(`{"kty":"EC","crv":"P-256","x":%q,"y":%q,"d":%q}`, encode(point[1:33]), encode(point[33:]), encode(private.Bytes()))
	public, seed, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	okp := fmt.Sprintf(`{"kty":"OKP","crv":"Ed25519","x":%q,"d":%q}`, encode(public), encode(seed.Seed()))
	for _, tt := range []struct{ name, id, secret string }{
		{"secp256k1 in hex", oneDID, one},
		{"P-256", didJWK(t, p256), p256},
		{"P-256 in hex", didJWK(t, p256), hex.EncodeToString(private.Bytes())},
		{"Ed25519", didJWK(t, okp), okp},
		{"Ed25519 in hex", didJWK(t, okp), "0x" + hex.EncodeToString(seed.Seed()) + "\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			imported, err := identity.Import(tt.id, []byte(tt.secret), identity.Position{})
			if err != nil {
				t.Fatal(err)
			}
			path := filepath.Join(t.TempDir(), "me.json")
			if err := imported.Save(path); err != nil {
				t.Fatal(err)
			}
			who, err := identity.Open(path)
			if err != nil {
				t.Fatal(err)
			}
			var resolver resolve.Resolver = resolve.JWK{}
			if who.DID().Method() == "key" {
				resolver = resolve.Key{}
			}
			verifier := &auth.Verifier{Challenges: always{}, Resolver: resolver}
			challenge, err := verifier.Challenge(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			redeemed, err := verifier.Redeem(t.Context(), auth.Proof{DID: tt.id, Challenge: challenge, Signature: who.Sign(challenge)})
			if err != nil {
				t.Fatal(err)
			}
			if id, err := verifier.Verify(t.Context(), redeemed); err != nil || string(id) != tt.id {
				t.Errorf("Verify = %q, %v; want %s", id, err, tt.id)
			}
		})
	}
}

// The expected keys are those of @scure/bip39 and @scure/bip32, which Archon's wallets use.
func TestImportFindsTheKeyOfARecoveryPhrase(t *testing.T) {
	for _, tt := range []struct {
		position identity.Position
		key      string
	}{
		{identity.Position{}, "e284129cc0922579a535bbf4d1a3b25773090d28c909bc0fed73b5e0222cc372"},
		{identity.Position{Account: 1, Index: 2}, "75053a419af53901eb31b6ceeea6e79ec4f367fc3dc759a7b6b0bdc027536703"},
	} {
		who, err := identity.Import("did:cid:ann", []byte(" "+strings.ReplaceAll(phrase, " ", "\n")+"\n"), tt.position)
		if err != nil {
			t.Fatal(err)
		}
		want, err := identity.Import("did:cid:ann", []byte(tt.key), identity.Position{})
		if err != nil || who.Sign("c") != want.Sign("c") {
			t.Errorf("%+v is another key, %v; want %s", tt.position, err, tt.key)
		}
	}
}

func TestImportKeepsTheKeyID(t *testing.T) {
	for name, want := range map[string]string{
		"did:cid:ann#key-agreement-1": "did:cid:ann#key-agreement-1",
		"did:cid:ann":                 "",
		"did:cid:ann#":                "",
		oneDID:                        oneDID + "#" + strings.TrimPrefix(oneDID, "did:key:"),
	} {
		who, err := identity.Import(name, []byte(one), identity.Position{})
		if err != nil {
			t.Fatal(err)
		}
		if id, _, _ := strings.Cut(name, "#"); who.DID() != did.ID(id) || who.KeyID() != want {
			t.Errorf("import %s: DID %s, key id %q; want %q", name, who.DID(), who.KeyID(), want)
		}
	}
}

func TestImportRejectsWhatCannotBeTheKey(t *testing.T) {
	number := base64.RawURLEncoding.EncodeToString(append(make([]byte, 31), 1))
	for _, tt := range []struct {
		name, id, secret string
		position         identity.Position
		says             string
	}{
		{"no DID", "ann", one, identity.Position{}, "not a bare DID"},
		{"a DID with a path", "did:web:ann.example/me", one, identity.Position{}, "not a bare DID"},
		{"nothing", "did:cid:ann", "", identity.Position{}, "want the key as a JWK"},
		{"too few digits", "did:cid:ann", one[1:], identity.Position{}, "want the key as a JWK"},
		{"no digits", "did:cid:ann", strings.Repeat("x", 64), identity.Position{}, "hex digits"},
		{"zero", "did:cid:ann", strings.Repeat("0", 64), identity.Position{}, "not a number"},
		{"the key of another DID", oneDID, one[:63] + "2", identity.Position{}, "does not belong to the DID"},
		{"a phrase for another DID", oneDID, phrase, identity.Position{}, "does not belong to the DID"},
		{"eleven words", "did:cid:ann", phrase[8:], identity.Position{}, "12 to 24 words"},
		{"an account that does not exist", "did:cid:ann", phrase, identity.Position{Account: 1 << 31}, "below"},
		{"broken JSON", "did:cid:ann", `{"kty"`, identity.Position{}, "not a JWK"},
		{"a public key", "did:cid:ann", `{"kty":"EC","crv":"secp256k1","x":"a","y":"b"}`, identity.Position{}, "no d"},
		{"an encryption key", "did:cid:ann", `{"kty":"OKP","crv":"X25519","d":"` + number + `"}`, identity.Position{}, "signing key"},
		{"two keys", "did:cid:ann", `{"kty":"EC","crv":"P-256","x":"` + number + `","y":"` + number + `","d":"` + number + `"}`, identity.Position{}, "does not belong to d"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := identity.Import(tt.id, []byte(tt.secret), tt.position)
			if err == nil || !strings.Contains(err.Error(), tt.says) {
				t.Fatalf("Import: %v, want it to say %q", err, tt.says)
			}
			if tt.secret != "" && strings.Contains(err.Error(), tt.secret) {
				t.Errorf("the error contains the key: %v", err)
			}
		})
	}
}
