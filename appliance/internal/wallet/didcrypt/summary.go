package didcrypt

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// summaryVersion must rise when the fields of Opened change, or when Open gives another result for some envelope.
const summaryVersion = 2

// SealSummary encrypts the content of an envelope, without the contents of its attachments. Only the holder of the secret
// can make or open the result, so its Proof can be trusted.
func SealSummary(o Opened, secret Secret, envelopeID string) ([]byte, error) {
	o.Message.Attachments = slices.Clone(o.Message.Attachments)
	for i := range o.Message.Attachments {
		o.Message.Attachments[i].Content = nil
	}
	if _, err := o.Message.Created.MarshalJSON(); err != nil { // a sender can write any year
		o.Message.Created = time.Time{}
	}
	text, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	return SealCache(text, secret, envelopeID)
}

// OpenSummary is the reverse of SealSummary. It fails for a summary of another secret, envelope or version.
func OpenSummary(sealed []byte, secret Secret, envelopeID string) (o Opened, err error) {
	text, err := OpenCache(sealed, secret, envelopeID)
	if err != nil {
		return o, err
	}
	err = json.Unmarshal(text, &o)
	return o, err
}

// SealCache encrypts a text that is made from opened envelopes. Only the holder of the secret can make or open the result.
func SealCache(text []byte, secret Secret, name string) ([]byte, error) {
	aead, err := cacheCipher(secret, name)
	if err != nil {
		return nil, err
	}
	return aead.Seal(nil, nil, text, nil), nil
}

// OpenCache is the reverse of SealCache. It fails for a text of another secret, name or version.
func OpenCache(sealed []byte, secret Secret, name string) ([]byte, error) {
	aead, err := cacheCipher(secret, name)
	if err != nil {
		return nil, err
	}
	return aead.Open(nil, nil, sealed, nil)
}

func cacheCipher(secret Secret, name string) (cipher.AEAD, error) {
	info := fmt.Sprintf("holdmail summary %d %s %s", summaryVersion, name, secret.KeyID)
	key, err := hkdf.Key(sha256.New, secret.Key.Bytes(), nil, info, 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
