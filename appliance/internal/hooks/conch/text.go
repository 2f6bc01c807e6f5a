package conch

import (
	"fmt"
	"iter"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// runes yields the characters of UTF-8. Like JavaScript's TextDecoder, it yields U+FFFD for each byte that is
// invalid, and once for a character that is cut short.
func runes(text []byte) iter.Seq[rune] {
	return func(yield func(rune) bool) {
		for rest := text; len(rest) > 0; {
			r, size := utf8.DecodeRune(rest)
			for r == utf8.RuneError && size < len(rest) && !utf8.FullRune(rest[:size+1]) {
				size++
			}
			if !yield(r) {
				return
			}
			rest = rest[size:]
		}
	}
}

// valid returns a text as valid UTF-8.
func valid(text []byte) string {
	var out strings.Builder
	for r := range runes(text) {
		out.WriteRune(r)
	}
	return out.String()
}

// latin1 returns a text with one character for each byte, as JavaScript reads the value of a header.
func latin1(text string) string {
	decoded, _ := charmap.ISO8859_1.NewDecoder().String(text) // each byte is a character
	return decoded
}

// Length returns the length of a text in JavaScript, which counts a character above U+FFFF twice.
func Length(text []byte) (n int) {
	for r := range runes(text) {
		n += utf16.RuneLen(r)
	}
	return n
}

// The characters that JSON writes as a backslash and a letter, and those letters.
const (
	escaped       = "\"\\\b\f\n\r\t"
	escapeLetters = `"\bfnrt`
)

// quotedSize returns how many bytes appendQuoted appends.
func quotedSize(text []byte) int {
	size := len(`""`)
	for r := range runes(text) {
		switch {
		case r >= ' ' && r != '"' && r != '\\':
			size += utf8.RuneLen(r)
		case strings.ContainsRune(escaped, r):
			size += len(`\n`)
		default:
			size += len(`\u0000`)
		}
	}
	return size
}

// appendQuoted appends a text as the shortest JSON string.
func appendQuoted(dst, text []byte) []byte {
	dst = append(dst, '"')
	for r := range runes(text) {
		switch {
		case r >= ' ' && r != '"' && r != '\\':
			dst = utf8.AppendRune(dst, r)
		case strings.ContainsRune(escaped, r):
			dst = append(dst, '\\', escapeLetters[strings.IndexRune(escaped, r)])
		default:
			dst = fmt.Appendf(dst, `\u%04x`, r)
		}
	}
	return append(dst, '"')
}
