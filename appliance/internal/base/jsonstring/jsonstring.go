// Package jsonstring spares a JSON decoder the long strings of an envelope, which it would read byte by byte.
//
// It does not check the JSON around them.
package jsonstring

import (
	"bytes"
	"encoding/binary"
	"encoding/json/jsontext"
	"slices"
	"strings"
	"unicode/utf8"
)

// maxRest is the most that Shorten copies.
const maxRest = 8 << 10

// Shorten returns a document that is valid if the given one is, and only then, apart from the UTF-8 of text. If nearly all of the
// document is one string without escapes, short has only the first byte of that text, at the offset start. Otherwise short is
// the document, and text is nil.
//
// The string belongs to a member at any depth, and name may be only the end of its name.
func Shorten(document []byte, name string) (short, text []byte, start int) {
	if len(document) <= maxRest {
		return document, nil, 0
	}
	_, rest, _ := bytes.Cut(document[:maxRest], []byte(`"`+name+`":`))
	rest, ok := bytes.CutPrefix(bytes.TrimLeft(rest, " "), []byte(`"`))
	if !ok {
		return document, nil, 0
	}
	start = maxRest - len(rest)
	length := bytes.IndexByte(document[start:], '"')
	if length < 1 || len(document)-length > maxRest || !NeedsNoEscape(document[start:start+length]) {
		return document, nil, 0
	}
	return slices.Concat(document[:start+1], document[start+length:]), document[start : start+length], start
}

// NeedsNoEscape reports whether text has neither backslashes nor control characters. It looks at eight bytes at a time.
func NeedsNoEscape(text []byte) bool {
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

// IsWhole reports whether the start of a JSON string ends with the closing quote.
func IsWhole(quoted []byte) bool {
	before, isQuote := bytes.CutSuffix(quoted[1:], []byte(`"`))
	return isQuote && (len(before)-len(bytes.TrimRight(before, `\`)))%2 == 0 // an odd number of backslashes escapes it
}

// Unquote returns the text of a JSON string that ends at its first unescaped quote, or an error if it is not valid. It is quick
// if only quotes are escaped, as in most envelopes.
func Unquote(quoted []byte) (string, error) {
	var text strings.Builder
	text.Grow(len(quoted) - bytes.Count(quoted, []byte(`\`)))
	quote := ""
	for piece := range bytes.SplitSeq(quoted[1:len(quoted)-1], []byte(`\"`)) {
		if !NeedsNoEscape(piece) || !utf8.Valid(piece) {
			text, err := jsontext.AppendUnquote(nil, quoted)
			return string(text), err
		}
		text.WriteString(quote)
		text.Write(piece)
		quote = `"`
	}
	return text.String(), nil
}
