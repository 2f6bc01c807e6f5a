package didcrypt_test

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

func TestTheSenderThatAHeaderNames(t *testing.T) {
	encode := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }
	protected := func(header string) string { return `"protected":"` + encode(header) + `"` }
	bySkid := protected(`{"alg":"ECDH-1PU+A256KW","skid":"did:cid:ann#1"}`)
	for _, tt := range []struct {
		name, envelope string
		want           did.ID
	}{
		{"the rest is not read", `{` + bySkid + `,"ciphertext":"cut`, "did:cid:ann"},
		{"the header comes last", `{"ciphertext":"x","recipients":[{"protected":"y"}],` + bySkid + `}`, "did:cid:ann"},
		{"only apu names it", `{` + protected(`{"alg":"ECDH-1PU+A256KW","apu":"`+encode("did:cid:ann#1")+`"}`) + `}`, "did:cid:ann"},
		{"anoncrypt has no sender", `{` + protected(`{"alg":"ECDH-ES+A256KW","apu":"`+encode("did:cid:ann#1")+`"}`) + `}`, ""},
		{"the header is no string", `{"protected":{}}`, ""},
		{"there is no header", `{}`, ""},
		{"it is no JSON", `junk`, ""},
	} {
		if got := didcrypt.NamedSender(strings.NewReader(tt.envelope)); got != tt.want {
			t.Errorf("%s: the sender is %q, want %q", tt.name, got, tt.want)
		}
	}
}
