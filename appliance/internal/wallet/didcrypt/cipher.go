package didcrypt

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"

	josecipher "github.com/go-jose/go-jose/v4/cipher"
	"golang.org/x/crypto/chacha20poly1305"
)

// The ciphers for content.
const (
	cbcHMAC = "A256CBC-HS512"
	gcm     = "A256GCM"
	xChaCha = "XC20P"
)

// contentCipher is the algorithm that enc names.
type contentCipher struct {
	keyBytes, ivBytes, tagBytes int
	new                         func(key []byte) (cipher.AEAD, error)
}

func cipherNamed(name string) (contentCipher, error) {
	switch name {
	case cbcHMAC:
		return contentCipher{64, aes.BlockSize, 32, newCBCHMAC}, nil
	case gcm:
		return contentCipher{32, 12, 16, newGCM}, nil
	case xChaCha:
		return contentCipher{32, chacha20poly1305.NonceSizeX, 16, chacha20poly1305.NewX}, nil
	}
	return contentCipher{}, unsupported("enc", name)
}

func newCBCHMAC(key []byte) (cipher.AEAD, error) { return josecipher.NewCBCHMAC(key, aes.NewCipher) }

func newGCM(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

// seal encrypts the content of e, whose protected header must be set. It overwrites any ciphertext.
func (c contentCipher) seal(e *jwe, key, content []byte) error {
	aead, err := c.new(key)
	if err != nil {
		return err
	}
	e.IV = random(c.ivBytes)
	sealed := aead.Seal(e.Ciphertext[:0], e.IV, content, e.additionalData())
	e.Ciphertext, e.Tag = sealed[:len(sealed)-c.tagBytes], sealed[len(sealed)-c.tagBytes:]
	return nil
}

// maxTagBytes is the longest tag of a cipher.
const maxTagBytes = 32

// open returns the content of e, or ErrDecrypt. It overwrites the ciphertext.
func (c contentCipher) open(e *jwe, key []byte) ([]byte, error) {
	// The ciphers panic on an IV of another length, and a shorter key would select a weaker cipher.
	if len(key) != c.keyBytes || len(e.IV) != c.ivBytes || len(e.Tag) != c.tagBytes || len(e.Ciphertext) == 0 {
		return nil, ErrDecrypt
	}
	aead, err := c.new(key)
	if err != nil {
		return nil, ErrDecrypt
	}
	sealed := append(e.Ciphertext, e.Tag...)
	content, err := aead.Open(sealed[:0], e.IV, sealed, e.additionalData())
	if err != nil {
		return nil, ErrDecrypt
	}
	return content, nil
}

func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b) // never fails
	return b
}
