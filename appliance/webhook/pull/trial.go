package pull

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// trialHeader marks an event of holdmail hook test. Its value is a token, a dot and trialProof.
const trialHeader = "Holdmail-Test"

// trialProof returns what only the owner of the key can write, so that nobody can mark a real event, which would then
// supersede nothing.
func trialProof(key seal.Key, h Hook, token string, body []byte) (string, error) {
	secret, err := key.Derive("holdmail/test/v1")
	if err != nil {
		return "", err
	}
	mac := hmac.New(sha256.New, secret)
	for _, s := range []string{h.ID, token, string(body)} {
		add(mac, s)
	}
	return hex.EncodeToString(mac.Sum(nil)), nil
}

// trialOf returns the token of an event of holdmail hook test, and "" for all other requests.
func trialOf(key seal.Key, h Hook, r webhook.Request) string {
	values := r.Values(trialHeader)
	if len(values) != 1 {
		return ""
	}
	token, proof, _ := strings.Cut(values[0], ".")
	if want, err := trialProof(key, h, token, r.Body); err != nil || !hmac.Equal([]byte(proof), []byte(want)) {
		return ""
	}
	return token
}
