package did

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// ErrElsewhere means that a DID does not contain its document, which must be looked up.
var ErrElsewhere = errors.New("the DID does not contain its document")

// Party returns the keys and routes that a DID contains: a did:key, a did:jwk, or a did:peer of kind 0, 2 or
// 4 in its long form. It returns ErrElsewhere for other DIDs, and the error of CheckForm for a damaged one.
func (id ID) Party() (Party, error) {
	if _, err := Parse(string(id)); err != nil {
		return Party{}, err
	}
	if err := id.CheckForm(); err != nil {
		return Party{}, err
	}
	if key, ok := strings.CutPrefix(string(id), keyPrefix); ok {
		return keyParty(id, key), nil
	}
	if key, ok := strings.CutPrefix(string(id), peerPrefix+"0"); ok {
		return keyParty(id, key), nil
	}
	if key, ok := strings.CutPrefix(string(id), "did:jwk:"); ok {
		return jwkParty(id, key)
	}
	if elements, ok := strings.CutPrefix(string(id), peerPrefix+"2."); ok {
		return peer2Party(id, elements), nil
	}
	if _, _, ok := id.splitLongForm(); !ok {
		return Party{}, ErrElsewhere
	}
	document, err := peer4Document(id)
	if err != nil {
		return Party{}, ErrNotDocument
	}
	return ParseParty(document, id)
}

// keyParty returns the party of a DID that is one key. An Ed25519 key implies an X25519 key (did:key
// specification §3.1.3).
func keyParty(id ID, multikey string) Party {
	p, name := Party{ID: id}, multikey
	if key, err := base58Key(multikey); err == nil {
		p.Signing = []NamedKey{{string(id) + "#" + multikey, key}}
		if key.Curve == Ed25519 {
			name = x25519Name(key)
		}
	}
	p.Agreement = []AgreementKey{verificationMethod{Multikey: name}.agreementKey(string(id) + "#" + name)}
	p.aliases = map[string]string{multikey[1:]: multikey, name[1:]: name}
	return p
}

// jwkParty returns the party of a did:jwk. Its key serves both purposes, unless it states one.
func jwkParty(id ID, text string) (Party, error) {
	var k struct {
		JWK
		Use string `json:"use"`
	}
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || json.Unmarshal(b, &k) != nil {
		return Party{}, ErrNotDocument
	}
	var doc partyDocument
	method := []json.RawMessage{encode(verificationMethod{ID: "#0", JWK: &k.JWK})}
	if k.Use != "enc" {
		doc.Signing = method
	}
	if k.Use != "sig" {
		doc.Agreement = method
	}
	return doc.party(id), nil
}

// peer2Party returns the party of a did:peer:2. Its keys are numbered by position, whatever their purpose.
// Until 2023 the id of a key was the key itself or its first eight digits, and some libraries still write that.
func peer2Party(id ID, elements string) Party {
	var doc partyDocument
	aliases, position := map[string]string{}, 0
	for element := range strings.SplitSeq(elements, ".") {
		if element[0] == 'S' { // CheckForm has refused empty elements
			continue
		}
		position++
		name, key := fmt.Sprintf("key-%d", position), element[1:]
		method := encode(verificationMethod{ID: "#" + name, Multikey: key})
		switch element[0] {
		case 'E':
			doc.Agreement = append(doc.Agreement, method)
		case 'V':
			doc.Signing = append(doc.Signing, method)
		default:
			continue
		}
		for _, alias := range []string{key, key[1:], key[1:min(len(key), 9)]} {
			aliases[alias] = name
		}
	}
	for _, service := range peer2Services(elements) {
		doc.Services = append(doc.Services, encode(service))
	}
	p := doc.party(id)
	p.aliases = aliases
	return p
}
