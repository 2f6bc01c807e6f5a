// Package onion recognises the names of onion services (Tor's rend-spec-v3).
//
// It does not use Tor and does not check that a service exists.
package onion

import (
	"crypto/sha3"
	"encoding/base32"
	"strings"
)

// A name of version 3 is the base32 encoding of a public key, a checksum and the
// version.
const (
	suffix    = ".onion"
	keyBytes  = 32
	sumBytes  = 2
	version   = 3
	nameBytes = keyBytes + sumBytes + 1
	nameChars = nameBytes * 8 / 5 // without padding
)

// Valid reports whether host is the name of an onion service of version 3, without a
// port, a subdomain or a trailing dot. Case does not matter. It checks the checksum, so
// it rejects mistyped names.
func Valid(host string) bool {
	name, found := strings.CutSuffix(strings.ToLower(host), suffix)
	if !found || len(name) != nameChars {
		return false
	}
	raw, err := base32.StdEncoding.DecodeString(strings.ToUpper(name))
	if err != nil || raw[nameBytes-1] != version {
		return false
	}
	key, sum := raw[:keyBytes], raw[keyBytes:keyBytes+sumBytes]
	return string(sum) == string(checksum(key))
}

// Is reports whether host ends in .onion, valid or not. Case and a trailing dot do not
// matter. Such a name must never be looked up by DNS, which would reveal it (RFC 7686).
func Is(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	return host == suffix[1:] || strings.HasSuffix(host, suffix)
}

// ValidHost reports whether host is a valid name or a subdomain of one. Tor connects
// both to the same service.
func ValidHost(host string) bool {
	below, found := strings.CutSuffix(strings.ToLower(host), suffix)
	return found && Valid(below[strings.LastIndex(below, ".")+1:]+suffix)
}

// checksum returns the checksum that follows the key in a name.
func checksum(key []byte) []byte {
	sum := sha3.Sum256(append(append([]byte(".onion checksum"), key...), version))
	return sum[:sumBytes]
}
