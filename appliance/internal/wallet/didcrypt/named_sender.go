package didcrypt

import (
	"cmp"
	"encoding/json/jsontext"
	"io"

	"github.com/holdmail/holdmail/appliance/did"
)

// NamedSender returns the sender that the outer header of an envelope names, which is only a claim. It returns "" for
// an anonymous or a damaged envelope. It decrypts nothing, and stops reading after the header.
func NamedSender(envelope io.Reader) did.ID {
	h, err := decodeHeader[header](protectedOf(envelope))
	if err != nil || h.Algorithm != authcrypt {
		return ""
	}
	id, _ := did.OfKeyID(cmp.Or(h.SenderKeyID, string(h.PartyU))) // Open reports the error.
	return id
}

// protectedOf returns the member protected of an envelope, or "".
func protectedOf(envelope io.Reader) string {
	in := jsontext.NewDecoder(envelope, jsontext.AllowInvalidUTF8(true))
	if start, err := in.ReadToken(); err != nil || start.Kind() != jsontext.KindBeginObject {
		return ""
	}
	for range maxItems {
		name, err := in.ReadToken()
		if err != nil || name.Kind() != jsontext.KindString {
			return ""
		}
		if name.String() == "protected" {
			value, err := in.ReadToken()
			if err != nil {
				return ""
			}
			return value.String()
		}
		if in.SkipValue() != nil {
			return ""
		}
	}
	return ""
}
