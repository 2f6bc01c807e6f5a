package didcrypt

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/sha256"
	"encoding/binary"

	josecipher "github.com/go-jose/go-jose/v4/cipher"
)

// wrapOverhead is how many bytes longer a wrapped key is than the key (RFC 3394).
const wrapOverhead = 8

// exchange is one Diffie-Hellman agreement.
type exchange struct {
	own   *ecdh.PrivateKey
	other *ecdh.PublicKey
}

// agree returns the results of the exchanges, one after the other. It fails if the curves of two keys
// differ, and for a point of low order.
func agree(exchanges ...exchange) (shared []byte, err error) {
	for _, x := range exchanges {
		z, err := x.own.ECDH(x.other)
		if err != nil {
			return nil, err
		}
		shared = append(shared, z...)
	}
	return shared, nil
}

// derive returns a key of at most 32 bytes by the Concat KDF (RFC 7518 §4.6.2). Since draft 4, ECDH-1PU also
// derives it from the tag of the content. Otherwise tag is nil.
func (h header) derive(shared, tag []byte, keyBytes int) []byte {
	input := append([]byte{0, 0, 0, 1}, shared...)
	for _, field := range [][]byte{[]byte(h.Algorithm), h.PartyU, h.PartyV} {
		input = appendField(input, field)
	}
	input = binary.BigEndian.AppendUint32(input, uint32(8*keyBytes))
	if tag != nil {
		input = appendField(input, tag)
	}
	key := sha256.Sum256(input)
	return key[:keyBytes]
}

func appendField(b, field []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(field))), field...)
}

// wrap encrypts the key of the content for one recipient.
func (h header) wrap(key, shared, tag []byte) ([]byte, error) {
	return josecipher.KeyWrap(h.wrapper(shared, tag), key)
}

// unwrap reverses wrap.
func (h header) unwrap(wrapped, shared, tag []byte) (key []byte, ok bool) {
	key, err := josecipher.KeyUnwrap(h.wrapper(shared, tag), wrapped)
	return key, err == nil
}

func (h header) wrapper(shared, tag []byte) cipher.Block {
	block, err := aes.NewCipher(h.derive(shared, tag, 32))
	if err != nil {
		panic("pack: " + err.Error()) // only a wrong length is an error
	}
	return block
}
