package identity

import (
	"cmp"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/durable"
)

// TextError is an error of Import that means that no key can be read from the secret.
type TextError struct{ error }

// Unwrap returns the cause.
func (e TextError) Unwrap() error { return e.error }

// Import returns the identity of an existing DID. name is the DID, or the id of the key that
// senders encrypt for, which begins with the DID.
//
// secret is the signing key: a JWK, an Ed25519 key in PEM, 64 hex digits, or the recovery phrase of a
// wallet, in which position tells the key. Hex digits are a secp256k1 key unless the DID contains a key
// on another curve. The text may be saved in any way that durable.DecodeText reads. Except for a JWK, it may have comments.
// A phrase also gives the AgreementKey, unless the DID contains its keys.
//
// If the DID contains its public key, Import checks that both belong together. For other
// DIDs, such as did:cid, only a relay can tell. Import's errors never contain the key.
func Import(name string, secret []byte, position Position) (*Identity, error) {
	id, err := did.OfKeyID(name)
	if err != nil {
		return nil, fmt.Errorf("%w: want one such as did:cid:..., or the id of one of its keys", err)
	}
	if err := id.CheckForm(); err != nil {
		return nil, err
	}
	text, err := durable.DecodeText(secret)
	if err != nil {
		return nil, TextError{err}
	}
	key, words, err := parseKey(id, text, position)
	if err != nil {
		return nil, TextError{err}
	}
	keyID := name
	if _, fragment, _ := strings.Cut(name, "#"); fragment == "" {
		keyID = ""
	}
	i, err := newIdentity(id, keyID, key)
	if _, inDID, _ := publicKey(id); err != nil || inDID || words == nil {
		return i, err
	}
	i.keyID = cmp.Or(keyID, string(id)+archonAgreementKey)
	i.agreement, i.former, err = position.agreementKeys(words)
	return i, err
}

// parseKey also returns the words, if text is a recovery phrase.
func parseKey(id did.ID, text string, position Position) (key privateKey, words []string, err error) {
	if strings.HasPrefix(strings.TrimSpace(text), "{") {
		key, err = parseJWK([]byte(text))
		return key, nil, err
	}
	var lines []string
	for line := range strings.Lines(text) {
		if entry, _ := durable.CutComment(line); entry != "" {
			lines = append(lines, entry)
		}
	}
	text = strings.Join(lines, "\n")
	if block, _ := pem.Decode([]byte(text)); block != nil {
		key, err = parsePEM(block)
		return key, nil, err
	}
	text = strings.ToLower(text)
	if digits := strings.TrimPrefix(text, "0x"); len(digits) == hex.EncodedLen(keyBytes) && !strings.ContainsFunc(digits, unicode.IsSpace) {
		key, err = parseHex(id, digits)
		return key, nil, err
	}
	if words := phraseWords(text); words != nil {
		private, err := position.key(words)
		if err != nil {
			return privateKey{}, nil, err
		}
		key, err = newPrivateKey(did.Secp256k1, private)
		return key, words, err
	}
	return privateKey{}, nil, errors.New("want the key as a JWK, as 64 hex digits, or as a recovery phrase of 12 to 24 words")
}

func parseJWK(text []byte) (privateKey, error) {
	if err := durable.CheckJSON(text); err != nil {
		return privateKey{}, fmt.Errorf("the key is not a JWK: %w", err)
	}
	var j jwk
	if json.Unmarshal(text, &j) != nil {
		return privateKey{}, errors.New("the key is not a JWK")
	}
	return j.key()
}

func parsePEM(block *pem.Block) (privateKey, error) {
	parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
	if key, ok := parsed.(ed25519.PrivateKey); ok {
		return newPrivateKey(did.Ed25519, key.Seed())
	}
	return privateKey{}, errors.New("a key in PEM must be an Ed25519 key without a password")
}

func parseHex(id did.ID, digits string) (privateKey, error) {
	private, err := hex.DecodeString(digits)
	if err != nil {
		return privateKey{}, errors.New("the key is not in hex digits")
	}
	curve := did.Secp256k1
	if public, ok, err := publicKey(id); ok && err == nil {
		curve = public.Curve
	}
	return newPrivateKey(curve, private)
}
