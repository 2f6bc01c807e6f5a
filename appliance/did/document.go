package did

import (
	"encoding/json"
	"fmt"
	"strings"
)

// Document is the part of a DID document that this program uses.
type Document struct {
	ID         string // the document's id, or ""
	SigningKey Key    // signatures with this key prove control of the DID
}

// ParseFirstMethod parses a document in which verificationMethod[0] has the signing key, as an Archon
// Gatekeeper's do. It returns ErrNoKey if that key is not on secp256k1, as a JWK or in base58, or if text
// is not a DID document. With ErrNoKey, the ID of the returned document is set if the document has one.
func ParseFirstMethod(text []byte) (Document, error) {
	var doc struct {
		ID      string            `json:"id"`
		Methods []json.RawMessage `json:"verificationMethod"`
	}
	if err := json.Unmarshal(text, &doc); err != nil {
		return Document{}, fmt.Errorf("%w: unreadable DID document", ErrNoKey)
	}
	found := Document{ID: doc.ID}
	if len(doc.Methods) == 0 {
		return found, fmt.Errorf("%w: the document has no verification method", ErrNoKey)
	}
	// The other methods are not decoded, since their form may be unknown.
	var members struct {
		Type   json.RawMessage `json:"type"`
		JWK    *JWK            `json:"publicKeyJwk"`
		Base58 json.RawMessage `json:"publicKeyBase58"`
	}
	if err := json.Unmarshal(doc.Methods[0], &members); err != nil {
		return found, fmt.Errorf("%w: unreadable first verification method", ErrNoKey)
	}
	first := verificationMethod{Type: members.Type, JWK: members.JWK, Base58: members.Base58}
	if curve, _ := first.point(); curve != Secp256k1 {
		return found, fmt.Errorf("%w: the first verification method is not a secp256k1 key, as JWK or in base58", ErrNoKey)
	}
	var err error
	found.SigningKey, err = first.key()
	return found, err
}

// ParseAuthentication parses the document of id. Its signing key is the first of
// authentication, which is either embedded there or refers to a verification method (DID
// Core §5.3.1). ParseAuthentication returns ErrNoKey if that key is missing or of an
// unsupported kind, or if text is not a DID document. With ErrNoKey, the ID of the
// returned document is set if the document has one.
func ParseAuthentication(text []byte, id ID) (Document, error) {
	var doc struct {
		ID      string            `json:"id"`
		Methods []json.RawMessage `json:"verificationMethod"`
		Signing []json.RawMessage `json:"authentication"`
	}
	if err := json.Unmarshal(text, &doc); err != nil {
		return Document{}, fmt.Errorf("%w: unreadable DID document", ErrNoKey)
	}
	found := Document{ID: doc.ID}
	if len(doc.Signing) == 0 {
		return found, fmt.Errorf("%w: the document has no authentication", ErrNoKey)
	}
	method, ok := findMethod(doc.Signing[0], doc.Methods, id)
	if !ok {
		return found, fmt.Errorf("%w: the first key of authentication is not in the document", ErrNoKey)
	}
	var err error
	found.SigningKey, err = method.key()
	return found, err
}

// findMethod returns the method that is embedded in an entry of authentication, or that
// the entry refers to.
func findMethod(entry json.RawMessage, methods []json.RawMessage, id ID) (m verificationMethod, ok bool) {
	var name string
	if json.Unmarshal(entry, &name) != nil {
		return m, json.Unmarshal(entry, &m) == nil
	}
	for _, method := range methods {
		var m verificationMethod
		// Ignore methods of an unknown form.
		if json.Unmarshal(method, &m) == nil && m.ID != "" && absolute(m.ID, id) == absolute(name, id) {
			return m, true
		}
	}
	return m, false
}

// absolute returns a key id with the DID that it is relative to.
func absolute(name string, id ID) string {
	if strings.HasPrefix(name, "#") {
		return string(id) + name
	}
	return name
}
