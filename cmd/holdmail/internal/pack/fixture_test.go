package pack

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/sha256"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
)

// person has an address, and its secrets.
type person struct {
	did.Party
	secret  Secret
	signing ed25519.PrivateKey
}

// newPerson returns the same keys for the same name.
func newPerson(t testing.TB, name string, endpoints ...string) person {
	t.Helper()
	seed := sha256.Sum256([]byte(name))
	key, err := ecdh.X25519().NewPrivateKey(seed[:])
	check(t, err)
	signing := ed25519.NewKeyFromSeed(seed[:])
	id := did.PeerAddress(key.PublicKey(), signing.Public().(ed25519.PublicKey), endpoints...)
	party, err := id.Party()
	check(t, err)
	return person{party, Secret{string(id) + did.AddressKey, key}, signing}
}

func (p person) open(envelope []byte) (Opened, error) {
	return Open(envelope, []Secret{p.secret}, did.ID.Party)
}

func noon() time.Time { return time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC) }

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
