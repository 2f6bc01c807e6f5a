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
	"github.com/holdmail/holdmail/storage/durable"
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
// A phrase also gives the AgreementKey, unless the DID contains its keys. For a DID from NewAddress it must be the
// phrase of that address, which may stand among other text.
//
// secret may also be the contents of an identity file. Only then may name be "".
//
// If the DID contains its public key, Import checks that both belong together. For other
// DIDs, such as did:cid, only a relay can tell. Import's errors never contain the key.
func Import(name string, secret []byte, position Position) (*Identity, error) {
	text, undecoded := durable.DecodeText(secret)
	if undecoded == nil && isFile(text) {
		return importFile(name, text)
	}
	id, err := did.OfKeyID(name)
	if err != nil {
		return nil, fmt.Errorf("%w: want one such as did:cid:..., or the id of one of its keys", err)
	}
	if err := id.CheckForm(); err != nil {
		return nil, err
	}
	if undecoded != nil {
		return nil, TextError{undecoded}
	}
	if address, err := RecoverAt(secret, endpointsOf(id)); err == nil && address.id == id {
		return address, nil
	}
	key, words, err := parseKey(id, text, position)
	if err != nil {
		return nil, TextError{err}
	}
	if public, _, _ := publicKey(id); words != nil && id.Method() == "peer" && public.Curve == did.Ed25519 {
		return nil, errOtherDID // Recover has tried the words
	}
	keyID := name
	if _, fragment, _ := strings.Cut(name, "#"); fragment == "" {
		keyID = ""
	}
	i, err := newIdentity(id, keyID, key)
	if _, inDID, _ := publicKey(id); err != nil || inDID || words == nil {
		return i, err
	}
	// What remains is the phrase of an Archon wallet, which also gives the keys that open mail.
	i.keyID = cmp.Or(keyID, string(id)+archonAgreementKey)
	i.agreement, i.former, err = position.agreementKeys(words)
	return i, err
}

// importFile returns the identity in the text of an identity file. It must be the one with this name, unless that is "".
func importFile(name, text string) (*Identity, error) {
	i, err := parse([]byte(text))
	if err != nil {
		return nil, TextError{fmt.Errorf("this identity file is damaged: %w", err)}
	}
	if name != "" && did.ID(name).Canonical() != i.id.Canonical() && name != i.KeyID() {
		return nil, TextError{errors.New("this identity file belongs to another DID")}
	}
	return i, nil
}

func withoutComments(text string) string {
	var lines []string
	for line := range strings.Lines(text) {
		if entry, _ := durable.CutComment(line); entry != "" {
			lines = append(lines, entry)
		}
	}
	return strings.Join(lines, "\n")
}

// parseKey also returns the words, if text is a recovery phrase.
func parseKey(id did.ID, text string, position Position) (key privateKey, words []string, err error) {
	if strings.HasPrefix(strings.TrimSpace(text), "{") {
		key, err = parseJWK([]byte(text))
		return key, nil, err
	}
	text = withoutComments(text)
	if block, _ := pem.Decode([]byte(text)); block != nil {
		key, err = parsePEM(block)
		return key, nil, err
	}
	text = strings.ToLower(text)
	if digits := strings.TrimPrefix(text, "0x"); len(digits) == hex.EncodedLen(keyBytes) && !strings.ContainsFunc(digits, unicode.IsSpace) {
		key, err = parseHex(id, digits)
		return key, nil, err
	}
	if words, err = phraseWords(text); err != nil {
		return privateKey{}, nil, err
	}
	if words != nil {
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
