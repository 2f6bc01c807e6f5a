package didcrypt

import (
	"crypto/ecdh"
	"encoding/hex"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
)

// specification has the test vectors of DIDComm Messaging v2.1.
type specification struct {
	Alice json.RawMessage
	Bob   []struct {
		Kid, Crv string
		D        octets
	}
	Signed, Anoncrypt map[string]json.RawMessage
	Authcrypt         json.RawMessage
}

func TestVectorsOfTheSpecification(t *testing.T) {
	text, err := os.ReadFile("testdata/specification.json")
	check(t, err)
	var spec specification
	check(t, json.Unmarshal(text, &spec))
	var bob []Secret
	for _, k := range spec.Bob {
		key, err := map[string]ecdh.Curve{"X25519": ecdh.X25519(), "P-384": ecdh.P384(), "P-521": ecdh.P521()}[k.Crv].NewPrivateKey(k.D)
		check(t, err)
		bob = append(bob, Secret{k.Kid, key})
	}
	alice := func(id did.ID) (did.Party, error) { return did.ParseParty(spec.Alice, id) }
	want := func(name string, envelope []byte, sender did.ID, proof Proof) {
		o, err := Open(envelope, bob, alice)
		if err != nil || o.Sender != sender || o.Proof != proof || o.Message.ID != "1234567890" ||
			o.Message.Created.Unix() != 1516269022 || string(o.Message.Body) != `{"messagespecificattribute":"and its value"}` {
			t.Errorf("%s: %+v, %v", name, o, err)
		}
	}
	want("authcrypt", spec.Authcrypt, "did:example:alice", Proved)
	for name, envelope := range spec.Anoncrypt {
		want(name, envelope, "", Unproved)
	}
	toBob := person{Agreement: []did.AgreementKey{{ID: bob[0].KeyID, Key: bob[0].Key.PublicKey()}}}
	for name, signed := range spec.Signed {
		want(name, anonymous(t, signed, toBob), "did:example:alice", Weak)
		changed := strings.Replace(string(signed), "eyJpZCI6IjEy", "eyJpZCI6IjEz", 1)
		if _, err := Open(anonymous(t, []byte(changed), toBob), bob, alice); !errors.Is(err, ErrFalseSender) {
			t.Errorf("%s with another payload: %v, want ErrFalseSender", name, err)
		}
	}
}

// The example is appendix C of RFC 7518, by Michael B. Jones.
func TestDerivationOfRFC7518(t *testing.T) {
	d, err := fromBase64("VEmDZpDXXK8p8N0Cndsxs924q6nS1RXFASRl6BfUqdw")
	check(t, err)
	bob, err := ecdh.P256().NewPrivateKey(d)
	check(t, err)
	ephemeral := did.JWK{Type: "EC", Curve: "P-256", X: "gI0GAILBdu7T53akrFmMyGcsF3n5dO7MmwNBHKW5SV0", Y: "SLW_xSffzlPWrHEVI30DHM_4egVwt3NQqeUD7nMFpps"}
	shared, err := agree(exchange{bob, ephemeral.AgreementKey()})
	check(t, err)
	h := header{Algorithm: "A128GCM", PartyU: octets("Alice"), PartyV: octets("Bob")}
	got, want := toBase64(h.derive(shared, nil, 16)), "VqqN6vgjbSBcIijNcacQGg"
	if got != want {
		t.Errorf("key = %s, want %s", got, want)
	}
}

// The example is appendix B of draft-madden-jose-ecdh-1pu-04, by Neil Madden.
func TestDerivationOfDraft4(t *testing.T) {
	d, err := fromBase64("1gDirl_r_Y3-qUa3WXHgEXrrEHngWThU3c9zj9A2uBg")
	check(t, err)
	bob, err := ecdh.X25519().NewPrivateKey(d)
	check(t, err)
	with := func(x string) exchange {
		return exchange{bob, did.JWK{Type: "OKP", Curve: "X25519", X: x}.AgreementKey()}
	}
	shared, err := agree(with("k9of_cpAajy0poW5gaixXGs9nHkwg1AFqUAFa39dyBc"), with("Knbm_BcdQr7WIoz-uqit9M0wbcfEr6y-9UfIZ8QnBD4"))
	check(t, err)
	tag, err := fromBase64("HLb4fTlm8spGmij3RyOs2gJ4DpHM4hhVRwdF_hGb3WQ")
	check(t, err)
	h := header{Algorithm: "ECDH-1PU+A128KW", PartyU: octets("Alice"), PartyV: octets("Bob and Charlie")}
	got, want := hex.EncodeToString(h.derive(shared, tag, 16)), "df4c37a0668306a11e3d6b0074b5d8df"
	if got != want {
		t.Errorf("key = %s, want %s", got, want)
	}
}
