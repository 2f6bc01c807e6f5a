package parts

import (
	"encoding/base64"
	"strings"
	"testing"
)

func TestOnlyTheProtectedHeaderMakesAPart(t *testing.T) {
	protected := func(header string) string {
		return `"protected":"` + base64.RawURLEncoding.EncodeToString([]byte(header)) + `"`
	}
	marked := protected(`{"enc":"A256GCM","holdmail_part":true}`)
	for _, tt := range []struct {
		name, packed string
		want         bool
	}{
		{"the header comes first", `{` + marked + `,"ciphertext":"x"}`, true},
		{"the header comes last", `{ "ciphertext": "x", "recipients": [{}], ` + marked + ` }`, true},
		{"no mark", `{` + protected(`{"enc":"A256GCM"}`) + `}`, false},
		{"false", `{` + protected(`{"holdmail_part":false}`) + `}`, false},
		{"a string", `{` + protected(`{"holdmail_part":"true"}`) + `}`, false},
		{"other letter case", `{` + protected(`{"Holdmail_Part":true}`) + `}`, false},
		{"a mark inside the key", `{` + protected(`{"epk":{"holdmail_part":true}}`) + `}`, false},
		{"a mark outside the header", `{"holdmail_part":true,"unprotected":{` + marked + `},` + protected(`{}`) + `}`, false},
		{"a huge header", `{` + protected(`{"holdmail_part":true,"x":"`+strings.Repeat("x", maxHeaderBytes)+`"}`) + `}`, false},
		{"no header", `{"ciphertext":"x"}`, false},
		{"no object", `["protected","e30"]`, false},
		{"nothing", ``, false},
	} {
		if got := Is([]byte(tt.packed)); got != tt.want {
			t.Errorf("%s: Is = %t, want %t", tt.name, got, tt.want)
		}
	}
}
