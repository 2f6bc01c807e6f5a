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
	aead, err := summaryCipher(secret, envelopeID)
	if err != nil {
		return nil, err
	}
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
	return aead.Seal(nil, nil, text, nil), nil
}

// OpenSummary is the reverse of SealSummary. It fails for a summary of another secret, envelope or version.
func OpenSummary(sealed []byte, secret Secret, envelopeID string) (o Opened, err error) {
	aead, err := summaryCipher(secret, envelopeID)
	if err != nil {
		return o, err
	}
	text, err := aead.Open(nil, nil, sealed, nil)
	if err != nil {
		return o, err
	}
	err = json.Unmarshal(text, &o)
	return o, err
}

func summaryCipher(secret Secret, envelopeID string) (cipher.AEAD, error) {
	info := fmt.Sprintf("holdmail summary %d %s %s", summaryVersion, envelopeID, secret.KeyID)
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
