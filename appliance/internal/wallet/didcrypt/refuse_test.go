package didcrypt

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha512"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
)

func wantRefused(t *testing.T, by person, want error, envelopes map[string][]byte) {
	t.Helper()
	for name, envelope := range envelopes {
		if o, err := by.open(envelope); !errors.Is(err, want) || o.Sender != "" || o.Message.Type != "" {
			t.Errorf("%s: %+v, %v; want %v", name, o, err, want)
		}
	}
}

func TestEveryChangedByteIsRefused(t *testing.T) {
	ann, bob := newPerson(t, "ann"), newPerson(t, "bob")
	plain := []byte(`{"type":"t"}`)
	envelopes := map[string][]byte{"authcrypt": ann.authcrypt(t, plain, bob)}
	for _, cipher := range []string{cbcHMAC, gcm, xChaCha} {
		envelopes[cipher] = sealed(t, plain, header{Algorithm: anoncrypt, Cipher: cipher}, nil, bob)
	}
	for name, envelope := range envelopes {
		_, err := bob.open(envelope)
		check(t, err)
		for i := range envelope {
			changed := bytes.Clone(envelope)
			changed[i] ^= 1
			if _, err := bob.open(changed); err == nil {
				t.Errorf("%s opens with a change to byte %d of %s", name, i, envelope)
			}
		}
	}
}

func TestFalseSenderIsRefused(t *testing.T) {
	ann, bob, eve := newPerson(t, "ann"), newPerson(t, "bob"), newPerson(t, "eve")
	fromAnn := letter(t, ann.ID, bob.ID)
	byEve := func(skid, apu string) []byte {
		return sealed(t, fromAnn, header{Algorithm: authcrypt, Cipher: cbcHMAC, SenderKeyID: skid, PartyU: octets(apu)}, eve.secret.Key, bob)
	}
	veramo, _ := eve.draft3(t, fromAnn, gcm, bob)
	wantRefused(t, bob, ErrFalseSender, map[string][]byte{
		"from":                      eve.authcrypt(t, fromAnn, bob),
		"from of a hidden sender":   anonymous(t, eve.authcrypt(t, fromAnn, bob), bob),
		"from in draft 3":           veramo,
		"from that is not a DID":    eve.authcrypt(t, letter(t, "Ann", bob.ID), bob),
		"from of a signed message":  anonymous(t, eve.sign(fromAnn, edDSA), bob),
		"apu":                       byEve(eve.secret.KeyID, ann.secret.KeyID),
		"skid":                      byEve(ann.secret.KeyID, eve.secret.KeyID),
		"skid of a signing key":     byEve(ann.Signing[0].ID, ""),
		"skid of a missing key":     byEve(string(ann.ID)+"#key-9", ""),
		"kid of a signature":        anonymous(t, eve.sign(fromAnn, `{"alg":"EdDSA","kid":"`+ann.Signing[0].ID+`"}`), bob),
		"kid of an agreement key":   anonymous(t, ann.sign(fromAnn, `{"alg":"EdDSA","kid":"`+ann.secret.KeyID+`"}`), bob),
		"alg of another curve":      anonymous(t, ann.sign(fromAnn, `{"alg":"ES256","kid":"KID"}`), bob),
		"somebody else's signature": eve.authcrypt(t, ann.sign(fromAnn, edDSA), bob),
	})
	wantRefused(t, bob, ErrDecrypt, map[string][]byte{
		"skid and apu":               byEve(ann.secret.KeyID, ann.secret.KeyID),
		"authcrypt without a sender": sealed(t, fromAnn, ann.header(), nil, bob),
	})
	if _, err := Authcrypt(Basic(ann.ID, bob.ID, "", noon()), eve.secret, bob.Party); !errors.Is(err, ErrFalseSender) {
		t.Errorf("writing a false from: %v, want ErrFalseSender", err)
	}
}

func TestMessageToSomebodyElseIsRefused(t *testing.T) {
	ann, bob, eve := newPerson(t, "ann"), newPerson(t, "bob"), newPerson(t, "eve")
	toEve := letter(t, ann.ID, eve.ID)
	wantRefused(t, bob, ErrNotForUs, map[string][]byte{
		"kid":                  ann.authcrypt(t, toEve, eve),
		"to":                   ann.authcrypt(t, toEve, bob),
		"signed and passed on": anonymous(t, ann.sign(toEve, edDSA), bob),
		"inner envelope":       anonymous(t, ann.authcrypt(t, toEve, eve), bob),
	})
}

func TestBadKeysAndLengthsGiveOneError(t *testing.T) {
	ann, bob := newPerson(t, "ann"), newPerson(t, "bob")
	for _, cipher := range []string{cbcHMAC, gcm, xChaCha} {
		good := sealed(t, letter(t, "", bob.ID), header{Algorithm: anoncrypt, Cipher: cipher}, nil, bob)
		withPoint := func(x string) []byte { return withHeader(t, good, func(h *header) { h.Ephemeral.X = x }) }
		wantRefused(t, bob, ErrDecrypt, map[string][]byte{
			"short IV":        edited(t, good, func(e *jwe) { e.IV = e.IV[1:] }),
			"short tag":       edited(t, good, func(e *jwe) { e.Tag = e.Tag[:12] }),
			"moved tag":       edited(t, good, func(e *jwe) { e.Ciphertext, e.Tag = slices.Concat(e.Ciphertext, e.Tag), nil }),
			"no ciphertext":   edited(t, good, func(e *jwe) { e.Ciphertext = nil }),
			"no wrapped key":  edited(t, good, func(e *jwe) { e.Recipients[0].WrappedKey = nil }),
			"added aad":       edited(t, good, func(e *jwe) { e.AAD = "AA" }),
			"zero as epk":     withPoint(toBase64(make([]byte, 32))),
			"epk of order 8":  withPoint("4Ot6fDtBuK4WVuP68Z_EatoJjeucMrH9hmIFFl9JuAA"),
			"short epk":       withPoint("AAAA"),
			"epk off a curve": withHeader(t, good, func(h *header) { h.Ephemeral = jwk{"EC", "P-256", h.Ephemeral.X, h.Ephemeral.X} }),
		})
	}
	// With a sender's key of low order, anyone knows the result of the agreement.
	_, err := Open(ann.authcrypt(t, letter(t, "", ""), bob), []Secret{bob.secret}, func(id did.ID) (did.Party, error) {
		return did.ParseParty([]byte(`{"keyAgreement":[{"id":"#key-1","type":"X25519KeyAgreementKey2019","publicKeyBase58":"`+strings.Repeat("1", 32)+`"}]}`), id)
	})
	if !errors.Is(err, ErrDecrypt) {
		t.Errorf("a sender's key of low order: %v, want ErrDecrypt", err)
	}
}

// A sender knows the key, and so can give a correct tag to a ciphertext with wrong padding or length.
func TestAuthenticGarbageIsRefused(t *testing.T) {
	c, err := cipherNamed(cbcHMAC)
	check(t, err)
	key := make([]byte, c.keyBytes)
	for size := range 40 {
		e := jwe{IV: make([]byte, c.ivBytes), Ciphertext: make([]byte, size)}
		mac := hmac.New(sha512.New, key[:32])
		mac.Write(binary.BigEndian.AppendUint64(slices.Concat(e.IV, e.Ciphertext), 0))
		e.Tag = mac.Sum(nil)[:c.tagBytes]
		if _, err := c.open(&e, key); !errors.Is(err, ErrDecrypt) {
			t.Errorf("%d bytes: %v, want ErrDecrypt", size, err)
		}
	}
}

func TestMalformedIsRefused(t *testing.T) {
	ann, bob := newPerson(t, "ann"), newPerson(t, "bob")
	plain := letter(t, ann.ID, bob.ID)
	good := ann.authcrypt(t, plain, bob)
	inside := func(content string) []byte { return anonymous(t, []byte(content), bob) }
	wantRefused(t, bob, ErrMalformed, map[string][]byte{
		"nothing":            nil,
		"null":               []byte("null"),
		"not encrypted":      plain,
		"only signed":        ann.sign(plain, edDSA),
		"text after it":      append(bytes.Clone(good), "{}"...),
		"a member twice":     append([]byte(`{"t\u0061g":"",`), good[1:]...),
		"a header twice":     edited(t, good, func(e *jwe) { e.Protected = toBase64([]byte(`{"skid":"a","skid":"b"}`)) }),
		"from twice":         inside(`{"type":"t","from":"did:a:b","from":"did:a:c"}`),
		"text twice":         inside(`{"type":"t","body":{"content":"a","content":"b"}}`),
		"a long header":      withHeader(t, good, func(h *header) { h.Type = strings.Repeat("a", maxHeader) }),
		"both forms":         edited(t, good, func(e *jwe) { e.recipient = e.Recipients[0] }),
		"an added recipient": edited(t, good, func(e *jwe) { e.Recipients = append(e.Recipients, e.Recipients[0]) }),
		"many recipients":    edited(t, good, func(e *jwe) { e.Recipients = slices.Repeat(e.Recipients, maxItems+1) }),
		"many attachments":   inside(`{"type":"t","attachments":[{}` + strings.Repeat(",{}", maxItems) + `]}`),
		"deep nesting":       inside(`{"type":"t","body":` + strings.Repeat("[", 20_000) + strings.Repeat("]", 20_000) + `}`),
		"no type":            inside(`{"id":"1"}`),
		"text as content":    inside("hello"),
		"epk of authcrypt moved": edited(t, withHeader(t, good, func(h *header) { h.Ephemeral = jwk{} }), func(e *jwe) {
			e.Recipients[0].Header.Ephemeral = jwkOf(ann.secret.Key.PublicKey())
		}),
		"no sender":           withHeader(t, good, func(h *header) { h.SenderKeyID, h.PartyU = "", nil }),
		"anoncrypt twice":     anonymous(t, anonymous(t, plain, bob), bob),
		"authcrypt twice":     ann.authcrypt(t, good, bob),
		"anoncrypt inside":    ann.authcrypt(t, anonymous(t, plain, bob), bob),
		"a signed envelope":   anonymous(t, ann.sign(good, edDSA), bob),
		"a signed signature":  anonymous(t, ann.sign(ann.sign(plain, edDSA), edDSA), bob),
		"without a signature": inside(`{"payload":"` + toBase64(plain) + `","signatures":[]}`),
	})
	wantRefused(t, bob, ErrUnsupported, map[string][]byte{
		"XC20PKW":   withHeader(t, good, func(h *header) { h.Algorithm = "ECDH-1PU+XC20PKW" }),
		"no alg":    withHeader(t, good, func(h *header) { h.Algorithm = "" }),
		"A128GCM":   withHeader(t, good, func(h *header) { h.Cipher = "A128GCM" }),
		"zip":       withHeader(t, good, func(h *header) { h.Compression = "DEF" }),
		"crit":      withHeader(t, good, func(h *header) { h.Critical = list[string]{"x"} }),
		"secp256k1": withHeader(t, good, func(h *header) { h.Ephemeral.Curve = "secp256k1" }),
		"alg none":  anonymous(t, ann.sign(plain, `{"alg":"none","kid":"KID"}`), bob),
	})
}

func TestVersion1IsRefusedByName(t *testing.T) {
	protected := base64.URLEncoding.EncodeToString([]byte(`{"enc":"xchacha20poly1305_ietf","typ":"JWM/1.0","alg":"Anoncrypt","recipients":[{"encrypted_key":"AA==","header":{"kid":"GJ1S"}}]}`))
	wantRefused(t, newPerson(t, "bob"), ErrVersion1, map[string][]byte{
		"RFC 0019": []byte(`{"protected":"` + protected + `","iv":"AAAA","ciphertext":"AA==","tag":"AAA="}`),
	})
}
