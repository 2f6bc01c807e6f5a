package identity

import (
	"encoding/json"
	"fmt"

	"github.com/holdmail/holdmail/storage/durable"
)

// SetRelays replaces the list of relays in the identity file at path. The other members stay,
// also those that this program does not know. After a crash the file has either the old list or
// the new one.
func SetRelays(path string, relays []string) error {
	if _, err := Open(path); err != nil {
		return err
	}
	text, err := withRelays(path, relays)
	if err != nil {
		return fmt.Errorf("changing %s: %w", path, err)
	}
	f := durable.TextFile{Path: path, Check: func(candidate string) error {
		_, err := Open(candidate) // the file has the only copy of the key
		return err
	}}
	return f.Replace(string(text))
}

// withRelays returns the contents of an identity file with another list of relays.
func withRelays(path string, relays []string) ([]byte, error) {
	text, err := read(path)
	if err != nil {
		return nil, err
	}
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return nil, err
	}
	delete(members, "relays")
	if len(relays) > 0 {
		if members["relays"], err = json.Marshal(relays); err != nil {
			return nil, err
		}
	}
	text, err = json.MarshalIndent(members, "", "  ")
	return append(text, '\n'), err
}
