// Package parts recognises the envelopes in which the form sends the pieces of a large file.
//
// It reads only the protected header, which any sender can write. It neither opens nor joins parts.
package parts

import (
	"bytes"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
)

// CopySpareBytes is the room that an extra copy of a part must leave to its sender. A file may never become whole, and
// must not keep whole messages out.
const CopySpareBytes = 2 << 20

// ErrNoRoomForCopy means that an extra copy of a part would not leave CopySpareBytes.
var ErrNoRoomForCopy = errors.New("the room that is left is kept for whole messages, and not for copies of parts")

// NeededHeader, with the value "1", says that a relay's copy is no extra one, because no mailbox has the envelope yet.
const NeededHeader = "Holdmail-Needed"

// maxHeaderBytes is the length of the longest protected header that Is decodes. The form writes about 300 bytes.
const maxHeaderBytes = 8 << 10

// Is reports whether the protected header of a packed envelope has "holdmail_part":true.
func Is(packed []byte) bool {
	text, err := base64.RawURLEncoding.DecodeString(protectedOf(packed))
	if err != nil {
		return false
	}
	var header struct {
		Part bool `json:"holdmail_part"`
	}
	return json.Unmarshal(text, &header) == nil && header.Part
}

// MayBe is like Is for a stored envelope, of which it reads only the beginning. In doubt it returns true.
func MayBe(body io.WriterTo) bool {
	var b beginning
	_, err := body.WriteTo(&b)
	return Is(b) || (err != nil && protectedOf(b) == "")
}

// beginning is a writer that fails once it has more than a protected header needs.
type beginning []byte

func (b *beginning) Write(p []byte) (int, error) {
	n := min(len(p), 2*maxHeaderBytes-len(*b))
	*b = append(*b, p[:n]...)
	if n < len(p) {
		return n, io.ErrShortWrite
	}
	return n, nil
}

// protectedOf returns the encoded protected header of an envelope, or "". It stops at that member, which usually
// comes before the ciphertext.
func protectedOf(packed []byte) string {
	// The decoder reads a bytes.Buffer in place. Its check for duplicate names would need many times the input's size.
	in := jsontext.NewDecoder(bytes.NewBuffer(packed), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if first, err := in.ReadToken(); err != nil || first.Kind() != jsontext.KindBeginObject {
		return ""
	}
	for {
		name, err := in.ReadValue()
		if err != nil {
			return ""
		}
		isProtected := string(name) == `"protected"`
		value, err := in.ReadValue()
		if err != nil || (isProtected && len(value) > maxHeaderBytes) {
			return ""
		}
		if isProtected {
			return string(bytes.Trim(value, `"`))
		}
	}
}
