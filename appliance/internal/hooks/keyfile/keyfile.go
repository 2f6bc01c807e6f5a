// Package keyfile writes and reads the file with a home computer's key, and binds it to that computer.
//
// It does not interpret the key: package pairing does.
package keyfile

import (
	"encoding/json"
	"errors"

	"github.com/holdmail/holdmail/storage/durable"
)

const (
	fileMode = 0o600
	maxFile  = 64 << 10 // bytes
)

// ErrExposed means that other users can read the key file, and so may know the key.
var ErrExposed = errors.New("other users can read this key: pair again with a new one, or protect it (chmod 600)")

// Create stores a key in a new file that belongs to a computer. It never overwrites a file. Once it returns nil, the file
// survives a crash.
func Create(path string, key json.Marshaler, c Computer) error {
	text, err := json.Marshal(key)
	if err != nil {
		return err
	}
	if text, err = withComputer(text, c); err != nil {
		return err
	}
	return durable.CreateFile(path, text, fileMode)
}

// Read returns the JSON in a key file. It returns ErrExposed if other users can read the file.
func Read(path string) ([]byte, error) {
	return durable.ReadSecret(path, "a key file of holdmail pair", maxFile, ErrExposed)
}
