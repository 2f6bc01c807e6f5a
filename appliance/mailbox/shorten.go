package mailbox

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// maxShortened is the most that shortened copies, in bytes.
const maxShortened = 8 << 10

// shortened returns an envelope that the parser judges as it does packed. If nearly all of packed is a ciphertext without
// escapes, the result has only the first byte of that, because the decoder reads a string byte by byte.
//
// In valid JSON the text found is the end of a name. Whichever that is, the parser only asks if its value is empty.
func shortened(packed []byte) []byte {
	if len(packed) <= maxShortened {
		return packed
	}
	_, rest, _ := bytes.Cut(packed[:maxShortened], []byte(`"ciphertext":`))
	rest, ok := bytes.CutPrefix(bytes.TrimLeft(rest, " "), []byte(`"`))
	if !ok {
		return packed
	}
	start := maxShortened - len(rest)
	length := bytes.IndexByte(packed[start:], '"')
	if length < 1 || len(packed)-length > maxShortened || !isPlain(packed[start:start+length]) {
		return packed
	}
	return slices.Concat(packed[:start+1], packed[start+length:])
}

// isPlain reports whether text has neither backslashes nor control characters. It looks at eight bytes at a time.
func isPlain(text []byte) bool {
	const each = 0x0101010101010101
	if bytes.IndexByte(text, '\\') >= 0 {
		return false
	}
	var below uint64
	for ; len(text) >= 8; text = text[8:] {
		word := binary.LittleEndian.Uint64(text)
		below |= (word - each*' ') &^ word // sets the highest bit of the first byte that is below a space
	}
	return below&(each*0x80) == 0 && !slices.ContainsFunc(text, func(b byte) bool { return b < ' ' })
}
