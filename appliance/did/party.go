package did

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
)

// A document may come from an attacker.
const (
	maxMethods = 64 // that are searched for a key
	maxKeys    = 16 // for each purpose
)

// ErrNotDocument means that a text is not a DID document.
var ErrNotDocument = errors.New("not a DID document")

// Party is the part of a DID document that is needed to exchange messages with its subject. The lists
// are in the order of the document.
type Party struct {
	ID        ID
	Agreement []AgreementKey // at most 16 of keyAgreement
	Signing   []NamedKey     // at most 16 of authentication, without keys of unsupported kinds
	Routes    []Route        // at most 16

	// HasV1Service is true if the document has a service for DIDComm v1, which is not among the routes.
	HasV1Service bool

	aliases map[string]string // the fragments that some libraries use, and the ones that they stand for
}

// NamedKey is a signing key with its id.
type NamedKey struct {
	ID  string // with the DID
	Key Key
}

// partyDocument has the members of a document that a Party is made from.
type partyDocument struct {
	ID        string            `json:"id"`
	Methods   []json.RawMessage `json:"verificationMethod"`
	Agreement []json.RawMessage `json:"keyAgreement"`
	Signing   []json.RawMessage `json:"authentication"`
	Services  []json.RawMessage `json:"service"`
}

// ParseParty parses the document of id. The caller must know that it is the document of that DID. Keys of
// other DIDs are omitted.
func ParseParty(document []byte, id ID) (Party, error) {
	var doc partyDocument
	if json.Unmarshal(document, &doc) != nil {
		return Party{}, ErrNotDocument
	}
	return doc.party(id), nil
}

func (d partyDocument) party(id ID) Party {
	p := Party{ID: id, Routes: parseRoutes(d.Services, id), HasV1Service: slices.ContainsFunc(d.Services, isV1Service)}
	for _, m := range d.methods(d.Agreement, id) {
		p.Agreement = append(p.Agreement, m.agreementKey(m.ID))
	}
	for _, m := range d.methods(d.Signing, id) {
		if key, err := m.key(); err == nil {
			p.Signing = append(p.Signing, NamedKey{m.ID, key})
		}
	}
	return p
}

// methods returns the methods of a purpose, each once, with ids that begin with id.
func (d partyDocument) methods(entries []json.RawMessage, id ID) (found []verificationMethod) {
	for _, entry := range entries[:min(len(entries), maxKeys)] {
		m, ok := findMethod(entry, d.Methods[:min(len(d.Methods), maxMethods)], id)
		owner, fragment, _ := strings.Cut(m.ID, "#")
		own := owner == "" || owner == d.ID || ID(owner).Canonical() == id.Canonical()
		m.ID = string(id) + "#" + fragment
		repeated := slices.ContainsFunc(found, func(other verificationMethod) bool { return other.ID == m.ID })
		if ok && own && !repeated && fragment != "" && len(fragment) <= maxEncodedPoint {
			found = append(found, m)
		}
	}
	return found
}

// AgreementKey returns the key of keyAgreement that has the id kid.
func (p Party) AgreementKey(kid string) (key AgreementKey, ok bool) {
	kid = p.keyID(kid)
	if i := slices.IndexFunc(p.Agreement, func(k AgreementKey) bool { return k.ID == kid }); i >= 0 {
		return p.Agreement[i], true
	}
	return AgreementKey{}, false
}

// SigningKey returns the key of authentication that has the id kid.
func (p Party) SigningKey(kid string) (key Key, ok bool) {
	kid = p.keyID(kid)
	if i := slices.IndexFunc(p.Signing, func(k NamedKey) bool { return k.ID == kid }); i >= 0 {
		return p.Signing[i].Key, true
	}
	return Key{}, false
}

// keyID returns a key id as p spells it, or "" if it belongs to another DID.
func (p Party) keyID(kid string) string {
	owner, fragment, _ := strings.Cut(kid, "#")
	if ID(owner).Canonical() != p.ID.Canonical() {
		return ""
	}
	if name, ok := p.aliases[fragment]; ok {
		fragment = name
	}
	return string(p.ID) + "#" + fragment
}
