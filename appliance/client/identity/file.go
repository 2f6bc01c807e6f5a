package identity

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	fileMode = 0o600
	maxFile  = 64 << 10 // bytes
)

// ErrExposed means that users other than its owner may read or write the identity file,
// so the key may be known to them.
var ErrExposed = errors.New("other users can access this identity file: protect the file (chmod 600), as a copy from another system often needs; " +
	"if they may have read it, create a new identity")

// file is the contents of an identity file: the DID and its key as a JWK, a format that
// other programs can read.
type file struct {
	DID    did.ID   `json:"did"`
	KeyID  string   `json:"kid,omitempty"` // of the key that senders encrypt for
	Key    jwk      `json:"privateKeyJwk"`
	Relays []string `json:"relays,omitempty"`

	Agreement *jwk `json:"agreementKeyJwk,omitempty"` // the key of KeyID
	Former    *jwk `json:"formerAgreementKeyJwk,omitempty"`

	Phrase string `json:"phrase,omitempty"` // from which the keys of an address follow
}

// Save saves the identity in a new file, with mode 0600. It returns fs.ErrExist, wrapped, if
// path exists. Once it returns nil the file survives a crash.
func (i *Identity) Save(path string) error {
	b, err := json.MarshalIndent(file{i.id, i.keyID, i.key.jwk(), i.relays, agreementJWK(i.agreement), agreementJWK(i.former), i.phrase}, "", "  ")
	if err != nil {
		return err
	}
	return durable.CreateFile(path, append(b, '\n'), fileMode)
}

// Open reads an identity file. It returns ErrExposed, wrapped, if other users may read
// or write the file.
func Open(path string) (*Identity, error) {
	b, err := read(path)
	if err != nil {
		return nil, err
	}
	i, err := parse(b)
	if err != nil {
		return nil, fmt.Errorf("%s is not an identity file: %w", path, err)
	}
	return i, nil
}

func read(path string) ([]byte, error) {
	return durable.ReadSecret(path, "an identity file", maxFile, ErrExposed)
}

// isFile reports whether a text is meant as an identity file. It may be a damaged one.
func isFile(text string) bool {
	return strings.HasPrefix(strings.TrimSpace(text), "{") && (strings.Contains(text, `"privateKeyJwk"`) || strings.Contains(text, `"did"`)) && !isJWK(text)
}

func isJWK(text string) bool {
	var j jwk
	return json.Unmarshal([]byte(text), &j) == nil && j.Type != ""
}

// parse reads the contents of an identity file. Its errors never contain the key.
func parse(b []byte) (*Identity, error) {
	var f file
	if json.Unmarshal(b, &f) != nil {
		return nil, errors.New("want JSON with did and privateKeyJwk")
	}
	id, err := did.Parse(string(f.DID))
	if err != nil {
		return nil, err
	}
	if f.KeyID != "" {
		if owner, err := did.OfKeyID(f.KeyID); err != nil || owner != id {
			return nil, errors.New("kid does not begin with did")
		}
	}
	key, err := f.Key.key()
	if err != nil {
		return nil, err
	}
	i, err := newIdentity(id, f.KeyID, key)
	if err != nil {
		return nil, err
	}
	if f.Agreement != nil {
		if i.agreement, err = f.Agreement.agreementKey(id, f.KeyID); err != nil {
			return nil, err
		}
	}
	if f.Former != nil {
		if i.former, err = f.Former.agreementKey(id, f.KeyID); err != nil {
			return nil, err
		}
	}
	i.relays, i.phrase = f.Relays, f.Phrase
	return i, nil
}
