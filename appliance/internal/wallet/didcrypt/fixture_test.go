package didcrypt

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"strings"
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

// letter returns a plain message. It omits from and to if they are "".
func letter(t testing.TB, from, to did.ID) []byte {
	t.Helper()
	m := Basic(from, to, "hello", noon())
	if to == "" {
		m.To = nil
	}
	text, err := m.encode()
	check(t, err)
	return text
}

// sealed returns an envelope with any header and content.
func sealed(t testing.TB, content []byte, h header, sender *ecdh.PrivateKey, to person) []byte {
	t.Helper()
	envelope, err := new(buffers).encrypt(content, h, sender, to.Agreement)
	check(t, err)
	return envelope
}

func anonymous(t testing.TB, content []byte, to person) []byte {
	t.Helper()
	return sealed(t, content, header{Algorithm: anoncrypt, Cipher: xChaCha}, nil, to)
}

func (p person) header() header {
	return header{Algorithm: authcrypt, Cipher: cbcHMAC, SenderKeyID: p.secret.KeyID, PartyU: octets(p.secret.KeyID)}
}

func (p person) authcrypt(t testing.TB, content []byte, to person) []byte {
	t.Helper()
	return sealed(t, content, p.header(), p.secret.Key, to)
}

// sign returns a flattened JWS with a protected header, in which KID stands for the id of the signing key.
func (p person) sign(content []byte, header string) []byte {
	protected := toBase64([]byte(strings.ReplaceAll(header, "KID", p.Signing[0].ID)))
	signature := ed25519.Sign(p.signing, []byte(protected+"."+toBase64(content)))
	return fmt.Appendf(nil, `{"protected":%q,"payload":%q,"signature":%q}`, protected, toBase64(content), toBase64(signature))
}

const edDSA = `{"alg":"EdDSA","kid":"KID"}`

// draft3 returns authcrypt in Veramo's dialect, and the key of its content.
func (p person) draft3(t testing.TB, content []byte, cipher string, to ...person) (envelope, key []byte) {
	t.Helper()
	ephemeral := newPerson(t, "ephemeral").secret.Key
	h := header{Type: MediaType, Algorithm: authcrypt, Cipher: cipher, SenderKeyID: p.secret.KeyID, Ephemeral: jwkOf(ephemeral.PublicKey())}
	var e jwe
	key, err := e.seal(h, content)
	check(t, err)
	for _, r := range to {
		shared, err := agree(exchange{ephemeral, r.Agreement[0].Key}, exchange{p.secret.Key, r.Agreement[0].Key})
		check(t, err)
		wrapped, err := h.wrap(key, shared, nil)
		check(t, err)
		e.Recipients = append(e.Recipients, recipient{recipientHeader{KeyID: r.secret.KeyID}, wrapped})
	}
	envelope, err = encode(e)
	check(t, err)
	return envelope, key
}

// edited returns an envelope after a change.
func edited(t testing.TB, envelope []byte, change func(*jwe)) []byte {
	t.Helper()
	e, err := decode[jwe](envelope, "the envelope")
	check(t, err)
	change(&e)
	envelope, err = encode(e)
	check(t, err)
	return envelope
}

// withHeader returns an envelope after a change to its protected header.
func withHeader(t testing.TB, envelope []byte, change func(*header)) []byte {
	t.Helper()
	return edited(t, envelope, func(e *jwe) {
		h, err := decodeHeader[header](e.Protected)
		check(t, err)
		change(&h)
		text, err := encode(h)
		check(t, err)
		e.Protected = toBase64(text)
	})
}
