package identity

import (
	"crypto/ecdh"
	"encoding/base64"
	"errors"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
)

// archonAgreementKey is the name that Archon's wallets give to the key for DIDComm.
const archonAgreementKey = "#key-agreement-1"

// AgreementKey returns the X25519 key that opens the identity's mail, whose id is KeyID. It returns nil if the identity
// has only a key that signs.
func (i *Identity) AgreementKey() *ecdh.PrivateKey { return i.agreement }

// FormerAgreementKey returns the key that an older Archon wallet has published in place of AgreementKey, or nil.
func (i *Identity) FormerAgreementKey() *ecdh.PrivateKey { return i.former }

// agreementJWK returns an X25519 key as a JWK, or nil for nil.
func agreementJWK(key *ecdh.PrivateKey) *jwk {
	if key == nil {
		return nil
	}
	encode := base64.RawURLEncoding.EncodeToString
	return &jwk{Type: "OKP", Curve: "X25519", X: encode(key.PublicKey().Bytes()), Private: encode(key.Bytes())}
}

// agreementKey returns the X25519 key with the id keyID. If the DID contains its keys, it must be one of them.
func (j jwk) agreementKey(id did.ID, keyID string) (*ecdh.PrivateKey, error) {
	private, err := base64.RawURLEncoding.DecodeString(j.Private)
	if err != nil || j.Type != "OKP" || j.Curve != "X25519" || len(private) != keyBytes || keyID == "" {
		return nil, errors.New("want agreementKeyJwk as a private X25519 key, and its id as kid")
	}
	key, err := ecdh.X25519().NewPrivateKey(private)
	if err != nil {
		return nil, err
	}
	party, err := id.Party()
	inDID := func(k did.AgreementKey) bool { return key.PublicKey().Equal(k.Key) }
	if j.X != "" && j.X != agreementJWK(key).X || err == nil && !slices.ContainsFunc(party.Agreement, inDID) {
		return nil, errors.New("agreementKeyJwk does not belong to the DID")
	}
	return key, nil
}
