package auth

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/big"

	"github.com/decred/dcrd/dcrec/secp256k1/v4"
	es256k "github.com/decred/dcrd/dcrec/secp256k1/v4/ecdsa"

	"github.com/holdmail/holdmail/appliance/did"
)

// signature consists of two numbers of 32 bytes each: r and s of ECDSA, or R and S of
// EdDSA.
type signature [64]byte

// parseSignature decodes 128 hex digits, in upper or lower case.
func parseSignature(text string) (s signature, err error) {
	if len(text) != hex.EncodedLen(len(s)) {
		return s, fmt.Errorf("%w: want 128 hex digits", ErrSignature)
	}
	if _, err := hex.Decode(s[:], []byte(text)); err != nil {
		return s, fmt.Errorf("%w: want hex digits only", ErrSignature)
	}
	return s, nil
}

// verify returns nil if s is a signature of text with key, and otherwise ErrSignature.
// The curve of the key determines the algorithm; the client cannot choose it.
func (s signature) verify(text string, key did.Key) error {
	point := []byte(key.Point)
	switch key.Curve {
	case did.Secp256k1:
		return s.verifyES256K(text, point)
	case did.P256:
		return s.verifyES256(text, point)
	case did.Ed25519:
		return s.verifyEdDSA(text, point)
	}
	return fmt.Errorf("%w: %w", ErrSignature, did.ErrNoKey)
}

// verifyES256K verifies an ECDSA signature on secp256k1 over the SHA-256 of text. Both r
// and s must be in the range from 1 to the curve order minus 1, and s in its lower half: of
// the two signatures that are mathematically valid, only one is accepted.
func (s signature) verifyES256K(text string, point []byte) error {
	var r1, s1 secp256k1.ModNScalar
	if r1.SetByteSlice(s[:32]) || s1.SetByteSlice(s[32:]) || r1.IsZero() || s1.IsZero() {
		return fmt.Errorf("%w: r or s out of range", ErrSignature)
	}
	if s1.IsOverHalfOrder() {
		return fmt.Errorf("%w: s is not in the lower half", ErrSignature)
	}
	key, err := secp256k1.ParsePubKey(point)
	if err != nil {
		return fmt.Errorf("%w: the key is not a point on secp256k1", ErrSignature)
	}
	hash := sha256.Sum256([]byte(text))
	return errUnless(es256k.NewSignature(&r1, &s1).Verify(hash[:], key))
}

// verifyES256 verifies an ECDSA signature on P-256 over the SHA-256 of text (RFC 7518
// §3.4). It accepts s in both halves, because ES256 allows both and browsers produce
// both. The second valid signature is useless to an attacker, since a challenge can be
// used only once.
func (s signature) verifyES256(text string, point []byte) error {
	key, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), point)
	if err != nil {
		return fmt.Errorf("%w: the key is not a point on P-256", ErrSignature)
	}
	hash := sha256.Sum256([]byte(text))
	return errUnless(ecdsa.Verify(key, hash[:], new(big.Int).SetBytes(s[:32]), new(big.Int).SetBytes(s[32:])))
}

// verifyEdDSA verifies an Ed25519 signature over text itself (RFC 8032 §5.1.7). It
// accepts only an S below the group order, so each R has one valid S. Package did has
// already refused keys of small order.
func (s signature) verifyEdDSA(text string, point []byte) error {
	return errUnless(len(point) == ed25519.PublicKeySize && ed25519.Verify(point, []byte(text), s[:]))
}

// errUnless returns ErrSignature unless ok is true.
func errUnless(ok bool) error {
	if !ok {
		return ErrSignature
	}
	return nil
}
