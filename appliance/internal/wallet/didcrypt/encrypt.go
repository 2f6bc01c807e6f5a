package didcrypt

import (
	"bytes"
	"crypto/ecdh"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
)

// Anoncrypt returns an envelope that proves no sender. It is encrypted for the first usable key of the
// recipient, and for its other keys on the same curve. It returns ErrNoKey if no key is usable.
func Anoncrypt(m Message, to did.Party) ([]byte, error) {
	envelope, _, err := Encrypt(m, nil, to, nil)
	return envelope, err
}

// anoncryptFor adds the algorithms to h.
func anoncryptFor(m Message, h header, keys []did.AgreementKey) ([]byte, ContentKey, error) {
	keys, err := usable(keys, nil)
	if err != nil {
		return nil, nil, err
	}
	content, err := m.encode()
	if err != nil {
		return nil, nil, err
	}
	// Every library opens this cipher, and Veramo lacks the one that the specification requires.
	h.Algorithm, h.Cipher = anoncrypt, gcm
	return new(buffers).encrypt(content, h, nil, keys, nil)
}

// Authcrypt returns an envelope that proves its sender to the recipient alone. It is encrypted for all keys
// of the recipient on the curve of the sender's key, and returns ErrNoKey if that leaves none. m.From must
// be the DID of the sender's key.
func Authcrypt(m Message, from Secret, to did.Party) ([]byte, error) {
	envelope, _, err := Encrypt(m, &from, to, nil)
	return envelope, err
}

// Encrypt is Authcrypt, or Anoncrypt if from is nil. It also returns the key for Reopen. earlier is nil, or an envelope
// with the same message that the recipient may have. The result names the first envelope of that message: see Repeats.
func Encrypt(m Message, from *Secret, to did.Party, earlier []byte) ([]byte, ContentKey, error) {
	var h header
	if earlier != nil {
		digest, isRepeat := Repeats(bytes.NewReader(earlier))
		if !isRepeat {
			digest = sha256.Sum256(earlier)
		}
		h.Repeats = []byte(`"` + toBase64(digest[:]) + `"`)
	}
	if from == nil {
		return anoncryptFor(m, h, to.Agreement)
	}
	if !owns(did.ID(m.From), from.KeyID) {
		return nil, nil, because(ErrFalseSender, "from is not the DID of the key")
	}
	keys, err := usable(to.Agreement, from.Key.Curve())
	if err != nil {
		return nil, nil, err
	}
	content, err := m.encode()
	if err != nil {
		return nil, nil, err
	}
	h.Algorithm, h.Cipher, h.SenderKeyID, h.PartyU = authcrypt, cbcHMAC, from.KeyID, octets(from.KeyID)
	return new(buffers).encrypt(content, h, from.Key, keys, nil)
}

// usable returns the keys on a curve. A nil curve means the curve of the first supported key.
func usable(keys []did.AgreementKey, curve ecdh.Curve) ([]did.AgreementKey, error) {
	if len(keys) == 0 {
		return nil, because(ErrNoKey, "its document lists none under keyAgreement")
	}
	valid := slices.DeleteFunc(slices.Clone(keys), func(k did.AgreementKey) bool { return k.Key == nil })
	if len(valid) == 0 {
		return nil, fmt.Errorf("%w: its key (%+.20q) is not a valid key on X25519, P-256, P-384 or P-521", ErrNoKey, keys[0].Curve)
	}
	first := valid[0].Key.Curve()
	if curve == nil {
		curve = first
	}
	valid = slices.DeleteFunc(valid, func(k did.AgreementKey) bool { return k.Key.Curve() != curve })
	if len(valid) == 0 {
		return nil, fmt.Errorf("%w: its key is on %v and the sender's on %v, so only an anonymous message can reach it", ErrNoKey, first, curve)
	}
	return valid, nil
}

// buffers has the memory of the last envelope, which the next one overwrites.
type buffers struct{ ciphertext, envelope []byte }

// encrypt returns an envelope for keys, which are on one curve. It adds typ, epk and apv to the header. The
// sender is nil for anoncrypt, and contentKey is nil for a new one.
func (b *buffers) encrypt(content []byte, h header, sender *ecdh.PrivateKey, keys []did.AgreementKey, contentKey ContentKey) ([]byte, ContentKey, error) {
	ephemeral, err := keys[0].Key.Curve().GenerateKey(rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	e := jwe{Ciphertext: b.ciphertext}
	for _, key := range keys {
		e.Recipients = append(e.Recipients, recipient{Header: recipientHeader{KeyID: key.ID}})
	}
	h.Type, h.Ephemeral, h.PartyV = MediaType, jwkOf(ephemeral.PublicKey()), e.recipientsHash()
	contentKey, err = e.seal(h, content, contentKey)
	if err != nil {
		return nil, nil, err
	}
	for i, key := range keys {
		exchanges, tag := []exchange{{ephemeral, key.Key}}, []byte(nil)
		if sender != nil {
			exchanges, tag = append(exchanges, exchange{sender, key.Key}), e.Tag
		}
		shared, err := agree(exchanges...)
		if err != nil {
			return nil, nil, fmt.Errorf("%w: %w", ErrNoKey, err)
		}
		if e.Recipients[i].WrappedKey, err = h.wrap(contentKey, shared, tag); err != nil {
			return nil, nil, err
		}
	}
	b.ciphertext = e.Ciphertext
	b.envelope, err = e.encodeInto(b.envelope)
	return b.envelope, contentKey, err
}

// seal sets the header and the content of e, and returns the key of the content. It makes one if key is nil.
func (e *jwe) seal(h header, content []byte, key ContentKey) (ContentKey, error) {
	c, err := cipherNamed(h.Cipher)
	if err != nil {
		return nil, err
	}
	protected, err := encode(h)
	if err != nil {
		return nil, err
	}
	if key == nil {
		key = random(c.keyBytes)
	}
	e.Protected = toBase64(protected)
	return key, c.seal(e, key, content)
}
