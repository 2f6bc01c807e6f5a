package did

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/mr-tron/base58"
)

const peerPrefix = "did:peer:"

// PeerDocument returns the document of a did:peer of the kinds (numalgo) 0 and 2, and of
// kind 4 in its long form (Peer DID Method Specification, "Generation Method"). For any
// other DID it returns ErrNoKey.
func PeerDocument(id ID) (Document, error) {
	rest, _ := strings.CutPrefix(string(id), peerPrefix)
	var key Key
	err := fmt.Errorf("%w: not a did:peer of numalgo 0, 2 or 4 in its long form", ErrNoKey)
	switch {
	case len(rest) == len(id) || rest == "":
	case rest[0] == '0':
		key, err = base58Key(rest[1:])
	case rest[0] == '2':
		key, err = peer2Key(rest[1:])
	case rest[0] == '4':
		key, err = peer4Key(id)
	}
	if err != nil {
		return Document{}, err
	}
	return Document{ID: string(id), SigningKey: key}, nil
}

// peer2Key returns the first authentication key of a did:peer:2. Each element begins with
// a dot and the letter of its purpose. An encryption key often comes first.
func peer2Key(elements string) (Key, error) {
	first, elements, _ := strings.Cut(elements, ".")
	if first != "" || elements == "" {
		return Key{}, fmt.Errorf("%w: did:peer:2 has no elements", ErrNoKey)
	}
	var signing string
	for element := range strings.SplitSeq(elements, ".") {
		if len(element) < 2 || !strings.Contains("AEVIDS", element[:1]) {
			return Key{}, fmt.Errorf("%w: did:peer:2 has an element without a purpose", ErrNoKey)
		}
		if element[0] == 'V' && signing == "" {
			signing = element[1:]
		}
	}
	if signing == "" {
		return Key{}, fmt.Errorf("%w: did:peer:2 has no authentication key", ErrNoKey)
	}
	return base58Key(signing)
}

const (
	peer4Prefix     = peerPrefix + "4zQm"   // "Qm" begins every SHA-256 multihash in base58
	peer4Length     = len(peer4Prefix) + 44 // bytes of the short form
	sha256Multihash = "\x12\x20"            // multihash: SHA2-256, 32 bytes
	jsonMulticodec  = "\x80\x04"            // multicodec json (0x0200), as a varint
)

// canonicalPeer returns the short form if id is the long form of a did:peer:4, and otherwise id
// itself.
//
// If the hash of a long form does not match its document, canonicalPeer returns it unchanged.
// Even if a resolver accepts such a DID, a proof of control over it must not give access
// to the mailbox of the short form.
func (id ID) canonicalPeer() ID {
	short, document, ok := id.splitLongForm()
	if hash := sha256.Sum256([]byte(document)); ok && string(short) == peerPrefix+"4z"+base58.Encode(append([]byte(sha256Multihash), hash[:]...)) {
		return short
	}
	return id
}

// splitLongForm splits the long form of a did:peer:4 into the short form and the encoded
// document. It does not check the hash.
func (id ID) splitLongForm() (short ID, document string, ok bool) {
	if len(id) <= peer4Length || id[peer4Length] != ':' || !id[:peer4Length].IsShort() {
		return "", "", false
	}
	return id[:peer4Length], string(id[peer4Length+1:]), true
}

// IsShort reports whether id is the short form of a did:peer:4: a hash, from which the
// key cannot be derived.
func (id ID) IsShort() bool {
	return len(id) == peer4Length && strings.HasPrefix(string(id), peer4Prefix) && !strings.Contains(string(id[len(peerPrefix):]), ":")
}

// peer4Key returns the first authentication key in the long form of a did:peer:4.
func peer4Key(id ID) (Key, error) {
	text, err := peer4Document(id)
	if err != nil {
		return Key{}, err
	}
	doc, err := ParseAuthentication(text, id)
	return doc.SigningKey, err
}

// peer4Document returns the document in the long form of a did:peer:4. That form consists of
// "did:peer:4", a hash, ":" and the document. Hash and document are in multibase, and the hash covers the encoded
// document.
func peer4Document(id ID) ([]byte, error) {
	short, document, ok := id.splitLongForm()
	if !ok {
		return nil, fmt.Errorf("%w: did:peer:4 without its document", ErrNoKey)
	}
	if id.canonicalPeer() != short {
		return nil, fmt.Errorf("%w: the hash of did:peer:4 does not match its document", ErrNoKey)
	}
	digits, ok := strings.CutPrefix(document, "z")
	if !ok {
		return nil, fmt.Errorf("%w: the document in did:peer:4 is not base58btc", ErrNoKey)
	}
	b, err := base58.Decode(digits)
	if err != nil {
		return nil, fmt.Errorf("%w: the document in did:peer:4 is not base58", ErrNoKey)
	}
	text, ok := strings.CutPrefix(string(b), jsonMulticodec)
	if !ok {
		return nil, fmt.Errorf("%w: the document in did:peer:4 is not JSON", ErrNoKey)
	}
	return []byte(text), nil
}

// didCommType is the type of a service that takes DIDComm envelopes. A did:peer:2 calls it "dm".
const didCommType = "DIDCommMessaging"

// PeerServices returns the services that a did:peer contains. Only the kind 2 and the long form of the
// kind 4 can contain any.
func PeerServices(id ID) []Service {
	if elements, ok := strings.CutPrefix(string(id), peerPrefix+"2."); ok {
		_, services := ParseServices(encode(map[string]any{"service": peer2Services(elements)}))
		return services
	}
	document, err := peer4Document(id)
	if err != nil {
		return nil
	}
	_, services := ParseServices(document)
	return services
}

// peer2Services returns the services in the elements of a did:peer:2. Those without an id are called
// "#service", "#service-1" and so on (Peer DID Method Specification, "Resolving a did:peer:2").
func peer2Services(elements string) (services []map[string]any) {
	for element := range strings.SplitSeq(elements, ".") {
		if text, ok := strings.CutPrefix(element, "S"); ok {
			services = append(services, decodePeer2(text)...)
		}
	}
	unnamed := 0
	for _, service := range services {
		lengthen(service)
		if service == nil || service["id"] != nil { // null is valid JSON
			continue
		}
		service["id"] = "#service"
		if unnamed > 0 {
			service["id"] = fmt.Sprintf("#service-%d", unnamed)
		}
		unnamed++
	}
	return services
}

// decodePeer2 decodes an element with a service. Until 2023 an element could have a list of them.
func decodePeer2(text string) (services []map[string]any) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return nil
	}
	if json.Unmarshal(b, &services) == nil {
		return services
	}
	var service map[string]any
	if json.Unmarshal(b, &service) != nil {
		return nil
	}
	return []map[string]any{service}
}

// lengthen replaces the abbreviations in a service of a did:peer:2 and in its endpoints.
func lengthen(value any) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			lengthen(item)
		}
	case map[string]any:
		for short, name := range map[string]string{"t": "type", "s": "serviceEndpoint", "r": "routingKeys", "a": "accept"} {
			if _, ok := value[name]; !ok && value[short] != nil {
				value[name] = value[short]
				delete(value, short)
			}
		}
		if value["type"] == "dm" {
			value["type"] = didCommType
		}
		lengthen(value["serviceEndpoint"])
	}
}

// AddressKey is the id of the X25519 key of a DID from PeerAddress, without the DID.
const AddressKey = "#key-1"

// PeerAddress returns the did:peer:2 with an X25519 key, an Ed25519 key, and a DIDComm service for each
// endpoint. It contains all that a sender needs.
func PeerAddress(agreement *ecdh.PublicKey, signing ed25519.PublicKey, endpoints ...string) ID {
	var id strings.Builder
	id.WriteString(peerPrefix + "2.Ez" + base58.Encode(append([]byte(codecX25519), agreement.Bytes()...)) +
		".Vz" + base58.Encode(append([]byte(codecEd25519), signing...)))
	// Veramo refuses a service with "-" or "_" in its base64url. In ASCII only these characters lead to
	// them, and ">", which encode escapes.
	escapes := strings.NewReplacer("~", `\u007e`, "?", `\u003f`)
	for _, endpoint := range endpoints {
		service := `{"t":"dm","s":{"uri":` + escapes.Replace(string(encode(endpoint))) + `,"a":["` + didCommProfile + `"]}}`
		id.WriteString(".S" + base64.RawURLEncoding.EncodeToString([]byte(service)))
	}
	return ID(id.String())
}
