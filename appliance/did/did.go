// Package did parses decentralized identifiers (DIDs) and finds the keys and services in a DID
// document.
//
// It derives the documents of did:key, did:jwk and did:peer from the DID itself. It does
// no I/O: package resolve retrieves all other documents.
//
// This package is a part of the program holdmail. To make and use a DID, begin with
// [github.com/holdmail/holdmail/appliance/client/identity].
//
// The room did may import: no other room.
package did

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/mr-tron/base58"
)

// MaxLength is the maximum length of a DID in bytes.
const MaxLength = 8 << 10

// ErrNotDID means that a text is not a bare DID. The error does not quote the text,
// because it may be logged and a DID must not appear in a log.
var ErrNotDID = errors.New("not a bare DID")

// ID is a bare DID: did:method:something without path, query or fragment. It is kept byte
// for byte, so two spellings are two DIDs.
type ID string

// Parse returns s, unchanged, as an ID. It returns ErrNotDID if s is not a bare DID of at
// most MaxLength bytes (DID Core §3.1).
func Parse(s string) (ID, error) {
	if len(s) > MaxLength {
		return "", ErrNotDID
	}
	rest, ok := strings.CutPrefix(s, "did:")
	if !ok {
		return "", ErrNotDID
	}
	method, id, ok := strings.Cut(rest, ":")
	if !ok || !isMethod(method) || !isSpecificID(id) {
		return "", ErrNotDID
	}
	return ID(s), nil
}

// OfKeyID returns the DID in a key id: the part before the first '#', or else the whole id.
// It returns ErrNotDID if that part is empty or has a path or a query.
func OfKeyID(kid string) (ID, error) {
	s, _, _ := strings.Cut(kid, "#")
	return Parse(s)
}

// Method returns the name of the DID's method, such as "key".
func (id ID) Method() string {
	method, _, _ := strings.Cut(strings.TrimPrefix(string(id), "did:"), ":")
	return method
}

func isMethod(s string) bool {
	for i := range len(s) {
		if !isLower(s[i]) && !isDigit(s[i]) {
			return false
		}
	}
	return s != ""
}

// isSpecificID reports whether s is a method-specific id: segments separated by colons.
// Only the last segment must not be empty.
func isSpecificID(s string) bool {
	for i := 0; i < len(s); i++ {
		switch {
		case s[i] == '%':
			if i+2 >= len(s) || !isHex(s[i+1]) || !isHex(s[i+2]) {
				return false
			}
			i += 2
		case s[i] != ':' && !isIDChar(s[i]):
			return false
		}
	}
	return s != "" && s[len(s)-1] != ':'
}

func isIDChar(c byte) bool {
	return isLower(c) || 'A' <= c && c <= 'Z' || isDigit(c) || c == '.' || c == '-' || c == '_'
}

func isLower(c byte) bool { return 'a' <= c && c <= 'z' }
func isDigit(c byte) bool { return '0' <= c && c <= '9' }
func isHex(c byte) bool   { return isDigit(c) || 'a' <= c && c <= 'f' || 'A' <= c && c <= 'F' }

var (
	errKeyForm  = errors.New("it does not contain a whole public key")
	errHashForm = errors.New("it does not contain a whole hash")
)

// CheckForm returns an error if id cannot exist, because it contradicts the fixed form or the hash of its method. It knows
// did:key, did:jwk, did:peer and did:web, and returns nil for all other methods. Use it for a DID that a person enters. It
// cannot find every typo: a did:key has no checksum, and a changed one may have another valid key.
func (id ID) CheckForm() error {
	method := id.Method()
	rest := strings.TrimPrefix(string(id), "did:"+method+":")
	var err error
	switch method {
	case "key":
		err = checkMultikey(rest)
	case "jwk":
		err = checkJWK(rest)
	case "peer":
		err = checkPeer(id, rest)
	case "web":
		_, err = WebURL(id)
	}
	if err != nil {
		return fmt.Errorf("the did:%s is mistyped or cut off: %w", method, err)
	}
	return nil
}

// checkMultikey also accepts keys of kinds that the relay cannot verify, by their length.
func checkMultikey(text string) error {
	digits, ok := strings.CutPrefix(text, "z")
	b, err := base58.Decode(digits)
	if !ok || err != nil || len(b) < 2 {
		return errKeyForm
	}
	const p384, p521, blsG1, blsG2, rsa, jwk = "\x81\x24", "\x82\x24", "\xea\x01", "\xeb\x01", "\x85\x24", "\xd1\xd6"
	switch codec, key := string(b[:2]), b[2:]; codec {
	case codecX25519:
		ok = len(key) == 32 && isEd25519(edwards(key))
	case p384, p521, blsG1, blsG2:
		ok = len(key) == map[string]int{p384: 49, p521: 67, blsG1: 48, blsG2: 96}[codec]
	case rsa, jwk: // these keys have no fixed length
	default:
		_, err := multicodecKey(b)
		ok = err == nil
	}
	if !ok {
		return errKeyForm
	}
	return nil
}

func checkJWK(text string) error {
	var k struct {
		JWK
		Private json.RawMessage `json:"d"`
	}
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || json.Unmarshal(b, &k) != nil || k.Type == "" {
		return errKeyForm
	}
	if k.Private != nil {
		return errors.New("it contains a private key")
	}
	if curve := Curve(k.Curve); curve == Secp256k1 || curve == P256 || curve == Ed25519 {
		if _, err := k.Key(); err != nil {
			return errKeyForm
		}
	}
	return nil
}

func checkPeer(id ID, text string) error {
	switch kind, rest := text[:min(1, len(text))], text[min(1, len(text)):]; {
	case kind == "0":
		return checkMultikey(rest)
	case kind == "2":
		return checkPeer2(rest)
	case kind == "4" && strings.Contains(rest, ":"):
		if id.canonicalPeer() == id {
			return errors.New("its hash does not match its document")
		}
		return nil
	case kind == "1", kind == "3", kind == "4":
		return checkMultihash(rest)
	}
	return errors.New("it does not begin with a kind from 0 to 4")
}

func checkPeer2(text string) error {
	elements, ok := strings.CutPrefix(text, ".")
	for element := range strings.SplitSeq(elements, ".") {
		switch {
		case !ok || element == "" || !strings.Contains("AEVIDS", element[:1]):
			return errors.New("it has an element without a purpose")
		case element[0] != 'S':
			if err := checkMultikey(element[1:]); err != nil {
				return err
			}
		case decodePeer2(element[1:]) == nil:
			return errors.New("it has a service that is not whole")
		}
	}
	return nil
}

func checkMultihash(text string) error {
	digits, ok := strings.CutPrefix(text, "z")
	b, err := base58.Decode(digits)
	if hash, isSHA256 := strings.CutPrefix(string(b), sha256Multihash); !ok || err != nil || !isSHA256 || len(hash) != sha256.Size {
		return errHashForm
	}
	return nil
}
