package seal

import (
	"crypto/hkdf"
	"crypto/hpke"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
)

const tokenBytes = 32

// Key is the secret half of a pairing: the private key that decrypts deliveries, and the
// token for the calls to the relay. Its JSON contains both. Printing a Key shows neither.
type Key struct {
	version version
	private hpke.PrivateKey
	token   string
}

// NewKey generates a key and a token. A hybrid key also resists a quantum computer that
// breaks X25519.
func NewKey(hybrid bool) (Key, error) {
	v := versions()[0]
	if hybrid {
		v = versions()[1]
	}
	private, err := v.kem.GenerateKey()
	if err != nil {
		return Key{}, err
	}
	token := make([]byte, tokenBytes)
	rand.Read(token) // never fails
	return Key{version: v, private: private, token: encode(token)}, nil
}

// Setup returns the half that the relay needs.
func (k Key) Setup() Setup {
	return Setup{version: k.version, public: k.private.PublicKey(), token: sha256.Sum256([]byte(k.token))}
}

// Token returns the secret with which the home computer authenticates to the relay: 32
// random bytes in base64url. It must be sent only in the Authorization header.
func (k Key) Token() string { return k.token }

// Derive returns a secret of 32 bytes that follows from the private key. It differs for each
// purpose, and does not reveal the key.
func (k Key) Derive(purpose string) ([]byte, error) {
	private, err := k.private.Bytes()
	if err != nil {
		return nil, err
	}
	return hkdf.Key(sha256.New, private, nil, purpose, sha256.Size)
}

// String returns the name of the key, without its secrets.
func (k Key) String() string { return "key " + k.Setup().KeyID() }

// GoString returns the same as String, so that %#v does not show the secrets.
func (k Key) GoString() string { return k.String() }

// keyJSON is the JSON form of a key. The setup code makes the file easier to recognize, and
// proves that the other parts belong together.
type keyJSON struct {
	Setup   string `json:"setup"`
	Private string `json:"privateKey"`
	Token   string `json:"token"`
}

// MarshalJSON encodes the key with its secrets.
func (k Key) MarshalJSON() ([]byte, error) {
	private, err := k.private.Bytes()
	if err != nil {
		return nil, err
	}
	return json.Marshal(keyJSON{Setup: k.Setup().Code(), Private: encode(private), Token: k.token})
}

// UnmarshalJSON decodes a key, and refuses parts that do not belong together. Its errors
// do not contain the secrets.
func (k *Key) UnmarshalJSON(b []byte) error {
	var parts keyJSON
	if json.Unmarshal(b, &parts) != nil {
		return errors.New("want JSON with setup, privateKey and token")
	}
	setup, err := ParseSetup(parts.Setup)
	if err != nil {
		return err
	}
	if setup.IsConch() {
		return errors.New("setup is the code of a Conch gateway")
	}
	b, err = decode(parts.Private)
	if err != nil {
		return errors.New("privateKey is not base64url")
	}
	private, err := setup.version.kem.NewPrivateKey(b)
	if err != nil {
		return errors.New("privateKey does not have the version of the setup code")
	}
	read := Key{version: setup.version, private: private, token: parts.Token}
	if read.Setup().Code() != setup.Code() {
		return errors.New("setup is not the code of this privateKey and token")
	}
	*k = read
	return nil
}
