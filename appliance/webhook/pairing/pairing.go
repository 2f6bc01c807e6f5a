// Package pairing stores a home computer's key and token in a file that only its owner can
// read.
//
// Call [Create] once, and [Open] at each later start. The relay needs key.Setup().Code() in its setting
// CONCH_RELAY_SETUP, and [github.com/holdmail/holdmail/appliance/webhook/pull] takes the key and its token.
//
// The package makes no calls. The file is the only copy: deliveries for a lost key
// can never be decrypted.
package pairing

import (
	"fmt"

	"github.com/holdmail/holdmail/appliance/internal/hooks/keyfile"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// ErrExposed means that other users can read the key file, and so may know the key.
var ErrExposed = keyfile.ErrExposed

// Create generates a key and stores it in a new file. It never overwrites a file. Once it
// returns nil, the file survives a crash.
func Create(path string, hybrid bool) (seal.Key, error) {
	k, err := seal.NewKey(hybrid)
	if err != nil {
		return seal.Key{}, err
	}
	return k, keyfile.Create(path, k, keyfile.Computer{})
}

// Open reads the key from a file. It returns ErrExposed if other users can read the file.
// Its errors do not contain the secrets.
func Open(path string) (seal.Key, error) {
	b, err := keyfile.Read(path)
	if err != nil {
		return seal.Key{}, err
	}
	var k seal.Key
	if err := k.UnmarshalJSON(b); err != nil {
		return seal.Key{}, fmt.Errorf("%s is not a key file of holdmail pair: %w", path, err)
	}
	return k, nil
}
