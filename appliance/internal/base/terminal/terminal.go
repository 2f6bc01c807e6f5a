// Package terminal makes text of an untrusted party safe to print on a terminal.
//
// A control character can move the cursor, hide what was printed, or answer on behalf of
// the user. Characters that change the direction of text make it read as another text.
package terminal

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// maxLine is the length limit of a Line, in bytes.
const maxLine = 500

// Text returns text with its invisible characters escaped as in a Go string, such as
// \x1b. Line feeds, tabs and spaces stay.
func Text(text string) string {
	return escape(text, func(c rune) bool { return unicode.IsPrint(c) || c == '\n' || c == '\t' })
}

// Line returns text from the network as one short line of ASCII. All other characters
// are escaped: a terminal that does not expect UTF-8 reads the bytes of some letters as
// control characters.
func Line(text string) string {
	line := escape(text[:min(len(text), maxLine)], func(c rune) bool { return ' ' <= c && c <= '~' })
	if len(text) > maxLine || len(line) > maxLine {
		return line[:min(len(line), maxLine)] + "..."
	}
	return line
}

// escape escapes the characters of text for which isSafe returns false, and bytes that
// are not UTF-8.
func escape(text string, isSafe func(rune) bool) string {
	var b strings.Builder
	for text != "" {
		c, size := utf8.DecodeRuneInString(text)
		invalid := c == utf8.RuneError && size == 1
		if isSafe(c) && !invalid {
			b.WriteString(text[:size])
		} else {
			quoted := strconv.QuoteToASCII(text[:size])
			b.WriteString(quoted[1 : len(quoted)-1])
		}
		text = text[size:]
	}
	return b.String()
}

// JSON returns a writer that writes JSON to w in ASCII. It replaces all other characters
// with \u escapes, so that the JSON means the same. Each Write must have whole characters.
func JSON(w io.Writer) io.Writer { return asciiWriter{w} }

type asciiWriter struct{ out io.Writer }

// Write implements io.Writer.
func (w asciiWriter) Write(p []byte) (int, error) {
	clean := 0
	for clean < len(p) && p[clean] < 0x7f {
		clean++
	}
	if clean == len(p) {
		return w.out.Write(p)
	}
	ascii := append(make([]byte, 0, len(p)+len(p)/8), p[:clean]...)
	for rest := p[clean:]; len(rest) > 0; {
		c, size := utf8.DecodeRune(rest)
		rest = rest[size:]
		if c < 0x7f {
			ascii = append(ascii, byte(c))
			continue
		}
		for _, unit := range utf16.AppendRune(nil, c) {
			ascii = fmt.Appendf(ascii, `\u%04x`, unit)
		}
	}
	if _, err := w.out.Write(ascii); err != nil {
		return 0, err
	}
	return len(p), nil
}
