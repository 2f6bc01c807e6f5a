// Package pairing stores a home computer's key and token in a file that only its owner can
// read, and binds the file to that computer.
//
// Call [Create] once, and [Open] at each later start. The relay needs key.Setup().Code() in its setting
// CONCH_RELAY_SETUP, and [github.com/holdmail/holdmail/appliance/webhook/pull] takes the key and its token.
//
// The package makes no calls. The file is the only copy: deliveries for a lost key
// can never be decrypted.
package pairing

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	fileMode = 0o600
	maxFile  = 64 << 10 // bytes
)

// ErrExposed means that other users can read the key file, and so may know the key.
var ErrExposed = errors.New("other users can read this key: pair again with a new one, or protect it (chmod 600)")

// Create generates a key and stores it in a new file. It never overwrites a file. Once it
// returns nil, the file survives a crash.
func Create(path string, hybrid bool) (seal.Key, error) { return CreateFor(path, hybrid, Computer{}) }

// CreateFor is like Create, for a file that belongs to a computer from the start.
func CreateFor(path string, hybrid bool, c Computer) (seal.Key, error) {
	k, err := seal.NewKey(hybrid)
	if err != nil {
		return seal.Key{}, err
	}
	text, err := json.Marshal(k)
	if err == nil {
		text, err = withComputer(text, c)
	}
	if err != nil {
		return seal.Key{}, err
	}
	return k, durable.CreateFile(path, text, fileMode)
}

// Open reads the key from a file. It returns ErrExposed if other users can read the file.
// Its errors do not contain the secrets.
func Open(path string) (seal.Key, error) {
	b, err := read(path)
	if err != nil {
		return seal.Key{}, err
	}
	var k seal.Key
	if err := k.UnmarshalJSON(b); err != nil {
		return seal.Key{}, fmt.Errorf("%s is not a key file of holdmail pair: %w", path, err)
	}
	return k, nil
}

func read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	stat, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if !stat.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a key file of holdmail pair", path)
	}
	if durable.IsExposed(stat) {
		return nil, fmt.Errorf("%s: %w", path, ErrExposed)
	}
	text, err := durable.ReadJSON(f, maxFile)
	if err != nil {
		return nil, fmt.Errorf("%s is not a key file of holdmail pair: %w", path, err)
	}
	return text, nil
}
