package didcrypt

import (
	"crypto/ecdh"
	"crypto/rand"
	"crypto/sha512"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdmail/holdmail/appliance/did"
)

func TestMessageArrivesWhole(t *testing.T) {
	ann, bob := newPerson(t, "ann"), newPerson(t, "bob")
	m := Basic(ann.ID, bob.ID, "Grüße \x1b 🙂", noon())
	m.Thread = "thread"
	m.Attachments = []Attachment{
		{ID: "1", Filename: "a.bin", MediaType: "image/png", Description: "a picture", Content: []byte{0xfb, 0xff, 0}},
		{ID: "2", Content: []byte{}},
		{ID: "3", Content: []byte(`{"a":1}`), JSON: true},
		{ID: "4", Links: []string{"https://files.example/a"}},
	}
	proving, err := Authcrypt(m, ann.secret, bob.Party)
	check(t, err)
	anonymous, err := Anoncrypt(m, bob.Party)
	check(t, err)
	for envelope, want := range map[string]Opened{
		string(proving):   {Message: m, Sender: ann.ID, Proof: Proved},
		string(anonymous): {Message: m},
	} {
		got, err := bob.open([]byte(envelope))
		check(t, err)
		diff := cmp.Diff(want, got)
		if diff != "" {
			t.Error(diff)
		}
		text, _ := got.Message.Text()
		if text != "Grüße \x1b 🙂" {
			t.Errorf("text = %q", text)
		}
	}
}

func TestKeysOfTheRecipientAreChosenByCurve(t *testing.T) {
	ann := newPerson(t, "ann")
	bob := did.Party{ID: "did:example:bob", Agreement: []did.AgreementKey{{ID: "did:example:bob#k", Curve: did.Secp256k1}}}
	m := Basic(ann.ID, bob.ID, "hello", noon())
	if _, err := Anoncrypt(m, bob); !errors.Is(err, ErrNoKey) || !strings.Contains(err.Error(), "secp256k1") {
		t.Errorf("for secp256k1: %v, want ErrNoKey with the curve", err)
	}
	var secrets []Secret
	add := func(curve ecdh.Curve) {
		key, err := curve.GenerateKey(rand.Reader)
		check(t, err)
		secrets = append(secrets, Secret{fmt.Sprint(bob.ID, "#", len(secrets)), key})
		bob.Agreement = append(bob.Agreement, did.AgreementKey{ID: secrets[len(secrets)-1].KeyID, Key: key.PublicKey()})
	}
	add(ecdh.P256())
	if _, err := Authcrypt(m, ann.secret, bob); !errors.Is(err, ErrNoKey) || !strings.Contains(err.Error(), "anonymous") {
		t.Errorf("from X25519 to P-256: %v, want ErrNoKey with advice", err)
	}
	add(ecdh.X25519())
	add(ecdh.P256())
	add(ecdh.X25519())
	proving, err := Authcrypt(m, ann.secret, bob)
	check(t, err)
	anonymous, err := Anoncrypt(m, bob)
	check(t, err)
	for _, secret := range secrets {
		_, errProving := Open(proving, []Secret{secret}, did.ID.Party)
		_, errAnonymous := Open(anonymous, []Secret{secret}, did.ID.Party)
		x := secret.Key.Curve() == ecdh.X25519()
		if (errProving == nil) != x || (errAnonymous == nil) == x {
			t.Errorf("%s: authcrypt %v, anoncrypt %v", secret.KeyID, errProving, errAnonymous)
		}
	}
}

func TestEd25519KeyImpliesAnAgreementKey(t *testing.T) {
	ann := newPerson(t, "ann")
	id := did.ID("did:key:" + strings.Split(string(ann.ID), ".V")[1])
	hash := sha512.Sum512(ann.signing.Seed())
	key, err := ecdh.X25519().NewPrivateKey(hash[:32])
	check(t, err)
	party, err := id.Party()
	check(t, err)
	secret := Secret{id.EncryptionKeyID(), key}
	envelope, err := Authcrypt(Basic(id, id, "hello", noon()), secret, party)
	check(t, err)
	if o, err := Open(envelope, []Secret{secret}, did.ID.Party); err != nil || o.Sender != id {
		t.Errorf("got %+v, %v", o, err)
	}
}

// Release 13 has written raw parts with A256GCM, and the form still does.
func TestRawPartsAreWrittenWithXC20PAndOpenWithEachCipher(t *testing.T) {
	bob, piece := newPerson(t, "bob"), []byte("a piece")
	written, err := (&RawSealer{To: bob.Party}).Seal(piece)
	check(t, err)
	h, err := decodeHeader[header](protectedOf(strings.NewReader(string(written))))
	if err != nil || h.Cipher != xChaCha {
		t.Errorf("the cipher is %q, %v; want %q", h.Cipher, err, xChaCha)
	}
	parts := [][]byte{written}
	for _, h.Cipher = range []string{gcm, cbcHMAC} {
		parts = append(parts, sealed(t, piece, h, nil, bob))
	}
	for i, part := range parts {
		opened, err := bob.open(part)
		if files := opened.Message.Attachments; err != nil || len(files) != 1 || string(files[0].Content) != string(piece) {
			t.Errorf("part %d has %+v, %v; want %q", i, files, err, piece)
		}
	}
}
