package wallettest

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"testing"

	josecipher "github.com/go-jose/go-jose/v4/cipher"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

// InParts cuts a file into parts of a size, as the form does. It returns their envelopes, and the attachment that links to them.
func InParts(t testing.TB, to did.ID, name string, content []byte, size int) (parts []string, file didcrypt.Attachment) {
	t.Helper()
	file.Filename = name
	for piece := range slices.Chunk(content, size) {
		part := sealPart(t, to, fmt.Sprintf(`{"id":"1","type":%q,"body":{"content":"a part"},"attachments":[{"filename":"%s.%03d","data":{"base64":"%s"}}]}`,
			didcrypt.BasicType, name, len(parts)+1, base64.RawURLEncoding.EncodeToString(piece)))
		parts, file.Links = append(parts, part), append(file.Links, PartLink(part, len(piece)))
	}
	return parts, file
}

// InRawParts is like InParts for parts whose plaintext is the piece itself.
func InRawParts(t testing.TB, to did.ID, name string, content []byte, size int) (parts []string, file didcrypt.Attachment) {
	t.Helper()
	party, _ := to.Party() // without it, Seal fails
	file.Filename = name
	for piece := range slices.Chunk(content, size) {
		part, err := (&didcrypt.RawSealer{To: party}).Seal(piece)
		if err != nil {
			t.Fatal(err)
		}
		parts, file.Links = append(parts, string(part)), append(file.Links, PartLink(string(part), len(piece)))
	}
	return parts, file
}

// PartLink returns the link to an envelope whose attachment has a size.
func PartLink(envelope string, size int) string {
	digest := sha256.Sum256([]byte(envelope))
	return fmt.Sprintf("part:%s:%d", base64.RawURLEncoding.EncodeToString(digest[:]), size)
}

// sealPart encrypts a message with the header of a part, which package didcrypt never writes.
func sealPart(t testing.TB, to did.ID, message string) string {
	t.Helper()
	party, errParty := to.Party()
	ephemeral, errKey := ecdh.X25519().GenerateKey(rand.Reader)
	if err := errors.Join(errParty, errKey); err != nil {
		t.Fatal(err)
	}
	shared, errShared := ephemeral.ECDH(party.Agreement[0].Key)
	wrapping := sha256.Sum256(fmt.Appendf(nil, "\x00\x00\x00\x01%s\x00\x00\x00\x0eECDH-ES+A256KW\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01\x00", shared))
	key, nonce := sha256.Sum256([]byte(rand.Text())), make([]byte, 12)
	wrapper, _ := aes.NewCipher(wrapping[:]) // both keys have a valid length
	block, _ := aes.NewCipher(key[:])
	wrapped, errWrap := josecipher.KeyWrap(wrapper, key[:])
	gcm, errGCM := cipher.NewGCM(block)
	if err := errors.Join(errShared, errWrap, errGCM); err != nil {
		t.Fatal(err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	header := encode(fmt.Appendf(nil, `{"alg":"ECDH-ES+A256KW","enc":"A256GCM","epk":{"kty":"OKP","crv":"X25519","x":%q},"holdmail_part":true}`,
		encode(ephemeral.PublicKey().Bytes())))
	sealed := gcm.Seal(nil, nonce, []byte(message), []byte(header))
	return fmt.Sprintf(`{"protected":%q,"recipients":[{"header":{"kid":%q},"encrypted_key":%q}],"iv":%q,"ciphertext":"%s","tag":%q}`,
		header, party.Agreement[0].ID, encode(wrapped), encode(nonce), encode(sealed[:len(message)]), encode(sealed[len(message):]))
}
