package didcrypt

import (
	"crypto/ecdh"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
)

// maxAttempts bounds the agreements that one envelope can ask of a secret.
const maxAttempts = 16

// attempt is an entry of recipients, and a secret that may unwrap its key.
type attempt struct {
	recipient
	secret *ecdh.PrivateKey
	owner  did.ID
}

// decrypt returns the content of one envelope, and notes what it proves.
func (o *opener) decrypt(e *jwe, h header) ([]byte, error) {
	c, err := cipherNamed(h.Cipher)
	if err != nil {
		return nil, err
	}
	attempts := o.attempts(e)
	if len(attempts) == 0 {
		return nil, because(ErrNotForUs, "it is encrypted for other keys")
	}
	for _, a := range attempts {
		h := h.forRecipient(a.Header)
		others, err := o.publicKeys(h)
		if err != nil {
			return nil, err
		}
		if len(a.WrappedKey) != c.keyBytes+wrapOverhead {
			continue
		}
		key, bound, ok := a.unwrap(h, others, e.Tag)
		if !ok {
			continue
		}
		o.recipient = a.owner
		if h.Algorithm == authcrypt {
			// Every recipient knows the key of the content. Only a tag that is part of the derivation, and that
			// fits no second content, keeps it from writing to the others in the sender's name. The number
			// of recipients shows nothing, because a forger can remove itself from the list. Without apv, the
			// envelope may have been meant for another DID that has copied our public key.
			o.Proof = Weak
			if bound && h.Cipher == cbcHMAC && len(h.PartyV) > 0 {
				o.Proof = Proved
			}
		}
		return c.open(e, key)
	}
	return nil, ErrDecrypt
}

// attempts pairs the recipients of e with the secrets of the same DID. It ignores the fragments of key ids,
// because libraries disagree on the fragments in a did:peer:2.
func (o *opener) attempts(e *jwe) (found []attempt) {
	for _, secret := range o.secrets {
		owner, err := did.OfKeyID(secret.KeyID)
		if err != nil || secret.Key == nil {
			continue
		}
		limit := len(found) + maxAttempts
		for _, r := range e.Recipients {
			if len(found) < limit && owns(owner, r.Header.KeyID) {
				found = append(found, attempt{r, secret.Key, owner})
			}
		}
	}
	return found
}

// publicKeys returns the ephemeral key of an envelope, and for authcrypt also the sender's key.
func (o *opener) publicKeys(h header) ([]*ecdh.PublicKey, error) {
	if h.Ephemeral == (jwk{}) {
		return nil, because(ErrMalformed, "its header has no epk")
	}
	curve := did.Curve(h.Ephemeral.Curve)
	if !slices.Contains([]did.Curve{did.X25519, did.P256, did.P384, did.P521}, curve) {
		return nil, unsupported("the curve of epk", string(curve))
	}
	ephemeral := did.JWK(h.Ephemeral).AgreementKey()
	if ephemeral == nil {
		return nil, ErrDecrypt
	}
	if h.Algorithm == anoncrypt {
		return []*ecdh.PublicKey{ephemeral}, nil
	}
	kid := h.SenderKeyID
	if kid == "" {
		kid = string(h.PartyU) // the specification allows that
	}
	if len(h.PartyU) > 0 && string(h.PartyU) != kid {
		return nil, because(ErrFalseSender, "apu and skid differ")
	}
	sender, err := o.sender(kid)
	if err != nil {
		return nil, err
	}
	key, ok := sender.AgreementKey(kid)
	switch {
	case !ok:
		return nil, because(ErrFalseSender, "its key is not in the keyAgreement of its DID")
	case key.Key == nil:
		return nil, ErrDecrypt
	}
	return []*ecdh.PublicKey{ephemeral, key.Key}, nil
}

// unwrap returns the key of the content, and whether it was bound to the tag.
func (a attempt) unwrap(h header, others []*ecdh.PublicKey, tag []byte) (key []byte, bound, ok bool) {
	var exchanges []exchange
	for _, other := range others {
		exchanges = append(exchanges, exchange{a.secret, other})
	}
	shared, err := agree(exchanges...)
	if err != nil {
		return nil, false, false
	}
	if h.Algorithm == authcrypt {
		// A header without apv may be Veramo's, which follows draft 3.
		if key, ok = h.unwrap(a.WrappedKey, shared, tag); ok || len(h.PartyV) > 0 {
			return key, true, ok
		}
	}
	key, ok = h.unwrap(a.WrappedKey, shared, nil)
	return key, false, ok
}
