package didcrypt

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/sha256"
	"math/big"

	"github.com/decred/dcrd/dcrec/secp256k1/v4"
	secpecdsa "github.com/decred/dcrd/dcrec/secp256k1/v4/ecdsa"

	"github.com/holdmail/holdmail/appliance/did"
)

// curveOf has the curve for each supported algorithm of a signature.
var curveOf = map[string]did.Curve{"EdDSA": did.Ed25519, "Ed25519": did.Ed25519, "ES256": did.P256, "ES256K": did.Secp256k1}

// jws is a signed message in the general or the flattened JSON form (RFC 7515 §7.2).
type jws struct {
	Payload    string          `json:"payload"`
	Signatures list[signature] `json:"signatures"`
	signature                  // of the flattened form
}

type signature struct {
	Protected string          `json:"protected"`
	Header    signatureHeader `json:"header"`
	Value     octets          `json:"signature"`
}

type signatureHeader struct {
	Algorithm string       `json:"alg"`
	KeyID     string       `json:"kid"`
	Critical  list[string] `json:"crit"`
}

// verify returns the payload of a signed message. A message has one sender, so only the first signature counts.
func (o *opener) verify(signed []byte) ([]byte, error) {
	m, err := decode[jws](signed, "the signed message")
	if err != nil {
		return nil, err
	}
	s := append(m.Signatures, m.signature)[0]
	h, err := decodeHeader[signatureHeader](s.Protected)
	if err != nil {
		return nil, err
	}
	curve, known := curveOf[h.Algorithm]
	payload, err := fromBase64(m.Payload)
	switch {
	case !known:
		return nil, unsupported("the signature's alg", h.Algorithm)
	case len(h.Critical) > 0:
		return nil, unsupported("the signature's crit", h.Critical[0])
	case err != nil:
		return nil, because(ErrMalformed, "the signed payload is not base64url")
	}
	kid := cmp.Or(h.KeyID, s.Header.KeyID)
	signer, err := o.sender(kid)
	if err != nil {
		return nil, err
	}
	key, ok := signer.SigningKey(kid)
	if !ok {
		return nil, because(ErrFalseSender, "its key is not in the authentication of its DID")
	}
	if key.Curve != curve || !verifies(key, []byte(s.Protected+"."+m.Payload), s.Value) {
		return nil, because(ErrFalseSender, "its signature is wrong")
	}
	o.Proof = max(o.Proof, Weak)
	return payload, nil
}

// verifies reports whether sig is a signature of text, in the form that a JWS has.
func verifies(key did.Key, text, sig []byte) bool {
	if len(sig) != 64 {
		return false
	}
	if key.Curve == did.Ed25519 {
		return ed25519.Verify(ed25519.PublicKey(key.Point), text, sig)
	}
	hash := sha256.Sum256(text)
	if key.Curve == did.P256 {
		public, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), []byte(key.Point))
		return err == nil && ecdsa.Verify(public, hash[:], new(big.Int).SetBytes(sig[:32]), new(big.Int).SetBytes(sig[32:]))
	}
	var r, s secp256k1.ModNScalar
	overflows := r.SetByteSlice(sig[:32]) || s.SetByteSlice(sig[32:])
	public, err := secp256k1.ParsePubKey([]byte(key.Point))
	return err == nil && !overflows && secpecdsa.NewSignature(&r, &s).Verify(hash[:], public)
}
