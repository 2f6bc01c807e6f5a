package didcrypt

import (
	"encoding/hex"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
)

// clockSkew is how far the clocks of a sender and of a relay may differ.
const clockSkew = time.Hour

// maxRotation is the size limit of from_prior, in bytes. A reader keeps many of them while their keys are looked up.
const maxRotation = 2 * maxHeader

// rotationText is the value of from_prior. A value that is no string becomes a text that is no JWT, so that it hides no
// message and is still warned of.
type rotationText string

func (t *rotationText) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	kind := in.PeekKind()
	err := (*loose)(t).UnmarshalJSONFrom(in)
	if kind != jsontext.KindString && kind != jsontext.KindNull {
		*t = "?"
	}
	return err
}

// Rotation is the header from_prior, by which one DID names another as its successor (DIDComm Messaging v2.1,
// "DID Rotation"). It is a stranger's claim until Verify has accepted it.
type Rotation struct {
	Prior did.ID // Prior is the claim iss.
	Next  did.ID // Next is the claim sub, or "" if that is missing or no DID.

	claims rotationClaims
	parts  []string // The parts of the JWT are its header, its claims and its signature.
}

type rotationHeader struct {
	Type      loose        `json:"typ"`
	Algorithm string       `json:"alg"`
	KeyID     string       `json:"kid"`
	Critical  list[string] `json:"crit,omitempty"`
}

type rotationClaims struct {
	Issuer    loose  `json:"iss"`
	Subject   loose  `json:"sub"`
	Issued    moment `json:"iat"`
	NotBefore moment `json:"nbf,omitzero"`
	Expires   moment `json:"exp,omitzero"`
}

// Signer has a private key. Sign returns the 64 bytes of a signature in hex.
type Signer interface {
	Sign(text string) string
}

// SignRotation returns the header by which prior names next as its successor. The key of signer must be in the
// authentication of prior.
func SignRotation(prior did.Party, signer Signer, next did.ID, now time.Time) (string, error) {
	algorithms := map[did.Curve]string{did.Ed25519: "EdDSA", did.P256: "ES256", did.Secp256k1: "ES256K"}
	claims, _ := encode(rotationClaims{Issuer: loose(prior.ID), Subject: loose(next), Issued: momentOf(now)}) // Strings can always be encoded.
	for _, k := range prior.Signing {
		header, _ := encode(rotationHeader{Type: "JWT", Algorithm: algorithms[k.Key.Curve], KeyID: k.ID})
		text := toBase64(header) + "." + toBase64(claims)
		sig, err := hex.DecodeString(signer.Sign(text))
		if err == nil && verifies(k.Key, []byte(text), sig) {
			return text + "." + toBase64(sig), nil
		}
	}
	return "", errors.New("the document of the DID lacks the identity's signing key, so nobody could check its signature")
}

// ParseRotation reads the value of from_prior. It returns an error if that names no prior DID, and leaves all other
// checks to Verify.
func ParseRotation(jwt string) (Rotation, error) {
	if len(jwt) > maxRotation {
		return Rotation{}, errors.New("it is too long")
	}
	r := Rotation{parts: strings.SplitN(jwt, ".", 4)}
	if len(r.parts) != 3 {
		return Rotation{}, errors.New("it is no signed JWT")
	}
	var err error
	if r.claims, err = decodeHeader[rotationClaims](r.parts[1]); err != nil {
		return Rotation{}, errors.New("its claims are damaged or too long")
	}
	if r.Prior, err = did.Parse(string(r.claims.Issuer)); err != nil {
		return Rotation{}, errors.New("its claim iss is no DID")
	}
	if next, err := did.Parse(string(r.claims.Subject)); err == nil {
		r.Next = next
	}
	return r, nil
}

// Verify returns nil if a key in the authentication of prior has signed the rotation, and if that was valid when its
// message arrived. The caller must check that Next is the proved sender of the message.
func (r Rotation) Verify(prior did.Party, arrived time.Time) error {
	if err := r.verifySignature(prior); err != nil {
		return err
	}
	expires, notBefore := r.claims.Expires.time(), r.claims.NotBefore.time()
	switch {
	case r.Next == "":
		return errors.New("it names no new DID")
	case r.Next.Canonical() == r.Prior.Canonical():
		return errors.New("it names the same DID as the old and the new one")
	case !expires.IsZero() && arrived.After(expires.Add(clockSkew)):
		return errors.New("it had expired when the message arrived")
	case arrived.Before(notBefore.Add(-clockSkew)):
		return errors.New("it was not valid yet when the message arrived")
	}
	return nil
}

func (r Rotation) verifySignature(prior did.Party) error {
	if len(r.parts) != 3 || prior.ID.Canonical() != r.Prior.Canonical() {
		return errors.New("it is about another DID")
	}
	h, err := decodeHeader[rotationHeader](r.parts[0])
	if err != nil {
		return errors.New("its header is damaged or too long")
	}
	curve, known := curveOf[h.Algorithm]
	if strings.HasPrefix(h.KeyID, "#") {
		h.KeyID = string(r.Prior) + h.KeyID
	}
	key, authorized := prior.SigningKey(h.KeyID)
	sig, _ := fromBase64(r.parts[2]) // A damaged signature fails below.
	switch {
	case !known:
		return fmt.Errorf("its algorithm %+.40q is not supported", h.Algorithm)
	case len(h.Critical) > 0:
		return fmt.Errorf("its critical parameter %+.40q is not supported", h.Critical[0])
	case !authorized:
		return errors.New("its key is not in the authentication of the old DID")
	case key.Curve != curve || !verifies(key, []byte(r.parts[0]+"."+r.parts[1]), sig):
		return errors.New("its signature is wrong")
	}
	return nil
}
