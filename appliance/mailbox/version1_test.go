package mailbox_test

import (
	"encoding/base64"
	"errors"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/mailbox"
)

func TestVersion1IsRefusedByName(t *testing.T) {
	const recipients = `"recipients":[{"encrypted_key":"AA==","header":{"kid":"GJ1SzoWzavQYfNL9XkaJdrQejfztN4XqdsiV4ct3LXKL"}}]`
	for header, want := range map[string]bool{
		`{"enc":"xchacha20poly1305_ietf","typ":"JWM/1.0","alg":"Authcrypt",` + recipients + `}`: true,
		`{"typ": "JWM\/1.0", ` + recipients + `}`:                                               true,
		`{"alg":"Anoncrypt",` + recipients + `}`:                                                true,
		`{"typ":"application/didcomm-encrypted+json","alg":"ECDH-ES+A256KW"}`:                   false,
	} {
		for _, encoding := range []*base64.Encoding{base64.URLEncoding, base64.RawURLEncoding} {
			packed := `{"iv":"AA==","protected":"` + encoding.EncodeToString([]byte(header)) + `","ciphertext":"AA==","tag":"AA=="}`
			_, err := mailbox.Recipients([]byte(packed), 10)
			if !errors.Is(err, mailbox.ErrNotEnvelope) || strings.Contains(err.Error(), "DIDComm v1") != want {
				t.Errorf("%s: %v; want a refusal, which names DIDComm v1: %t", header, err, want)
			}
		}
	}
}
