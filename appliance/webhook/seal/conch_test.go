package seal

import (
	"crypto/hpke"
	"crypto/sha256"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"
)

// asConch returns a new key, and the code of a Conch gateway with that key and a token.
func asConch(t *testing.T, token string) (Key, Setup) {
	t.Helper()
	k, err := NewKey(false)
	if err != nil {
		t.Fatal(err)
	}
	k.token = token
	code := strings.Replace(k.Setup().Code(), "hm1", "conch-relay-1", 1)
	s, err := ParseSetup(code)
	if err != nil || s.Code() != code || !s.IsConch() || k.Setup().IsConch() {
		t.Fatalf("ParseSetup = %v; want a gateway with the same code", err)
	}
	return k, s
}

const conchToken = "0123456789abcdefghij"

func TestConchGatewayOpensWhatIsSealedForIt(t *testing.T) {
	k, s := asConch(t, conchToken)
	sealed, err := s.Seal("d1", time.UnixMilli(1234), []byte(`{"body":"x"}`))
	if err != nil {
		t.Fatal(err)
	}
	recipient, err := hpke.NewRecipient(sealed[:32], k.private, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte("conch-relay/1 delivery"))
	if err != nil {
		t.Fatal(err)
	}
	got, err := recipient.Open([]byte("conch-relay/1|d1|1234"), sealed[32:])
	if want := `{"v":1,"id":"d1","receivedAt":1234,"body":"x"}`; err != nil || string(got) != want {
		t.Errorf("opened %s, %v; want %s", got, err, want)
	}
}

func TestConchKeyHasItsOwnNames(t *testing.T) {
	k, s := asConch(t, conchToken)
	sum := sha256.Sum256(slices.Concat([]byte("conch-relay key "), k.private.PublicKey().Bytes()))
	if s.KeyID() != encode(sum[:12]) || s.ID() == k.Setup().ID() {
		t.Errorf("key id %s, ID %x; want %s, and another ID than in holdmail's format", s.KeyID(), s.ID(), encode(sum[:12]))
	}
}

func TestConchTokenHasItsForm(t *testing.T) {
	for token, want := range map[string]bool{
		conchToken: true, strings.Repeat("_", 200): true, conchToken[1:]: false, strings.Repeat("_", 201): false, conchToken + "=": false,
	} {
		if _, s := asConch(t, token); s.Admits(token) != want || s.Admits(token+"a") {
			t.Errorf("%q is admitted: %v, want %v, and no other", token, s.Admits(token), want)
		}
	}
}

func TestCodesOfBothKindsShareNeitherKeyNorToken(t *testing.T) {
	k, gateway := asConch(t, conchToken)
	other, _ := asConch(t, conchToken+"other")
	if all, err := ParseSetups(other.Setup().Code() + "," + gateway.Code()); err != nil || len(all) != 2 {
		t.Errorf("%d setups, %v; want 2", len(all), err)
	}
	k.token, other.token = other.token, k.token
	for name, key := range map[string]Key{"key": k, "token": other} {
		if _, err := ParseSetups(key.Setup().Code() + "," + gateway.Code()); err == nil {
			t.Errorf("two codes with the same %s are accepted", name)
		}
	}
}

func TestKeyFileWithAConchCodeIsRefused(t *testing.T) {
	k, _ := asConch(t, conchToken)
	text, err := json.Marshal(k)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(strings.Replace(string(text), `"hm1.`, `"conch-relay-1.`, 1)), new(Key)); err == nil {
		t.Error("the key is accepted, although it cannot open what is sealed for that code")
	}
}
