package mailbox

import (
	"bytes"
	"encoding/base64"
	"encoding/json"

	"github.com/go-json-experiment/json/jsontext"
)

// maxVersion1Header is the length of the longest protected header that isVersion1 decodes, in bytes.
const maxVersion1Header = 64 << 10

var errVersion1 = notEnvelope("this is DIDComm v1, and the relay takes only DIDComm v2")

// isVersion1 reports whether packed is an envelope of DIDComm v1 (Aries RFC 0019). That has its recipients
// in the protected header, and names them by their keys instead of DIDs.
func isVersion1(packed []byte) (found bool) {
	in := newDecoder(packed)
	if in.PeekKind() != jsontext.KindBeginObject {
		return false
	}
	_ = eachMember(in, func(m member) error { // a fault after the header changes nothing
		if m != protected {
			return skip(in)
		}
		raw, err := stringValue(in, "")
		found = err == nil && len(raw) <= maxVersion1Header && isVersion1Header(unquote(raw))
		return err
	})
	return found
}

func isVersion1Header(encoded []byte) bool {
	var h struct {
		Type      string `json:"typ"`
		Algorithm string `json:"alg"`
	}
	text, err := base64.RawURLEncoding.AppendDecode(nil, bytes.TrimRight(encoded, "="))
	return err == nil && json.Unmarshal(text, &h) == nil && (h.Type == "JWM/1.0" || h.Algorithm == "Authcrypt" || h.Algorithm == "Anoncrypt")
}
