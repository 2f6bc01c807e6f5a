package didcrypt

import (
	"crypto/ecdh"
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
)

// Anoncrypt returns an envelope that proves no sender. It is encrypted for the first usable key of the
// recipient, and for its other keys on the same curve. It returns ErrNoKey if no key is usable.
func Anoncrypt(m Message, to did.Party) ([]byte, error) {
	return anoncryptFor(m, header{}, to.Agreement)
}

// anoncryptFor adds the algorithms to h.
func anoncryptFor(m Message, h header, keys []did.AgreementKey) ([]byte, error) {
	keys, err := usable(keys, nil)
	if err != nil {
		return nil, err
	}
	content, err := m.encode()
	if err != nil {
		return nil, err
	}
	// Every library opens this cipher, and Veramo lacks the one that the specification requires.
	h.Algorithm, h.Cipher = anoncrypt, gcm
	return new(buffers).encrypt(content, h, nil, keys)
}

// Authcrypt returns an envelope that proves its sender to the recipient alone. It is encrypted for all keys
// of the recipient on the curve of the sender's key, and returns ErrNoKey if that leaves none. m.From must
// be the DID of the sender's key.
func Authcrypt(m Message, from Secret, to did.Party) ([]byte, error) {
	if !owns(did.ID(m.From), from.KeyID) {
		return nil, because(ErrFalseSender, "from is not the DID of the key")
	}
	keys, err := usable(to.Agreement, from.Key.Curve())
	if err != nil {
		return nil, err
	}
	content, err := m.encode()
	if err != nil {
		return nil, err
	}
	h := header{Algorithm: authcrypt, Cipher: cbcHMAC, SenderKeyID: from.KeyID, PartyU: octets(from.KeyID)}
	return new(buffers).encrypt(content, h, from.Key, keys)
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
// sender is nil for anoncrypt.
func (b *buffers) encrypt(content []byte, h header, sender *ecdh.PrivateKey, keys []did.AgreementKey) ([]byte, error) {
	ephemeral, err := keys[0].Key.Curve().GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	e := jwe{Ciphertext: b.ciphertext}
	for _, key := range keys {
		e.Recipients = append(e.Recipients, recipient{Header: recipientHeader{KeyID: key.ID}})
	}
	h.Type, h.Ephemeral, h.PartyV = MediaType, jwkOf(ephemeral.PublicKey()), e.recipientsHash()
	contentKey, err := e.seal(h, content)
	if err != nil {
		return nil, err
	}
	for i, key := range keys {
		exchanges, tag := []exchange{{ephemeral, key.Key}}, []byte(nil)
		if sender != nil {
			exchanges, tag = append(exchanges, exchange{sender, key.Key}), e.Tag
		}
		shared, err := agree(exchanges...)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrNoKey, err)
		}
		if e.Recipients[i].WrappedKey, err = h.wrap(contentKey, shared, tag); err != nil {
			return nil, err
		}
	}
	b.ciphertext = e.Ciphertext
	b.envelope, err = e.encodeInto(b.envelope)
	return b.envelope, err
}

// seal sets the header and the content of e, and returns the key of the content.
func (e *jwe) seal(h header, content []byte) ([]byte, error) {
	c, err := cipherNamed(h.Cipher)
	if err != nil {
		return nil, err
	}
	protected, err := encode(h)
	if err != nil {
		return nil, err
	}
	key := random(c.keyBytes)
	e.Protected = toBase64(protected)
	return key, c.seal(e, key, content)
}
