package opening

import (
	"bufio"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/bidi"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
)

const (
	// margin begins each line of a sender's text, so that none can pass for a line of the program.
	margin   = "  | "
	tabWidth = 4

	joiner    = '\u200d'
	blackFlag = '\U0001f3f4'
	// breaks say where a word may or may not be broken or joined: the soft hyphen, Mongolian's vowel separator, the word
	// break of Khmer and Thai, the non-joiner and the word joiner.
	breaks = "\u00ad\u180e\u200b\u200c\u2060"
	// overrides reverse the order of letters. Ordinary text has no use for them.
	overrides = "\u202d\u202e"
)

// regionFlag matches a flag such as Scotland's. Anywhere else, tag characters are hidden text.
var regionFlag = lazy.Regexp(`^\x{1f3f4}[\x{e0030}-\x{e0039}\x{e0061}-\x{e007a}]{3,7}\x{e007f}`)

func printText(out *bufio.Writer, text string, columns int) {
	for line := range strings.Lines(text) {
		printLine(out, visible(strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r")), columns)
	}
}

// printLine breaks a line between words. It breaks a word or a cluster only if that is longer than a line.
func printLine(out *bufio.Writer, line string, columns int) {
	out.WriteString(margin)
	column := len(margin)
	makeRoom := func(needed int) {
		if columns > 2*len(margin) && column > len(margin) && column+needed > columns {
			out.WriteString("\n" + margin)
			column = len(margin)
		}
	}
	for last := ' '; line != ""; {
		size, needed := firstCluster(line)
		needed = max(needed, wordColumns(last, line, columns-len(margin)))
		for _, c := range line[:size] {
			last = c
			if columns > 0 && c == '\t' {
				out.WriteString(strings.Repeat(" ", max(0, min(tabWidth, columns-column))))
				column += tabWidth
				continue
			}
			makeRoom(max(needed, width(c)))
			out.WriteRune(c)
			column, needed = column+width(c), 0
		}
		line = line[size:]
	}
	out.WriteByte('\n')
}

// wordColumns returns the width of the word that begins a text after the character last. It returns 0 if no word begins
// there, or if the word is wider than limit. A run of ASCII also counts as a word, because some scripts have no spaces.
func wordColumns(last rune, text string, limit int) int {
	endsRun := func(c rune) bool { return c <= ' ' || c > unicode.MaxASCII }
	for _, isBoundary := range []func(rune) bool{unicode.IsSpace, endsRun} {
		if !isBoundary(last) {
			continue
		}
		columns := 0
		for _, c := range text {
			if isBoundary(c) || columns > limit {
				break
			}
			columns += width(c)
		}
		if columns <= limit {
			return columns
		}
	}
	return 0
}

// firstCluster returns the bytes and the columns of the first character of a line, together with the characters that
// are drawn as part of it: accents, vowel signs, and the parts of an emoji.
func firstCluster(line string) (size, columns int) {
	var last rune
	for i, c := range line {
		isSkinTone, isTag := 0x1f3fb <= c && c <= 0x1f3ff, 0xe0020 <= c && c <= 0xe007f
		endsFlag := i == utf8.RuneLen(last) && unicode.Is(unicode.Regional_Indicator, last) && unicode.Is(unicode.Regional_Indicator, c)
		if i > 0 && !(unicode.IsMark(c) || c == joiner || last == joiner || isSkinTone || isTag || endsFlag) {
			return i, columns
		}
		last, columns = c, columns+width(c)
	}
	return len(line), columns
}

// Escaped returns a stranger's text as Print shows it, without the margin.
func Escaped(text string) string { return visible(strings.ReplaceAll(text, "\r\n", "\n")) }

// ForBrowser is like Escaped for the text of a message on a page. Line separators become line ends. A line with
// right-to-left letters keeps its marks of direction, without which the groups of a number would change places.
func ForBrowser(text string) string {
	var b strings.Builder
	for line := range strings.Lines(lineEnds.Replace(text)) {
		b.WriteString(escape(line, strings.ContainsFunc(line, isRightToLeft)))
	}
	return b.String()
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\u2028", "\n", "\u2029", "\n")

func isRightToLeft(c rune) bool {
	if c <= unicode.MaxASCII || !unicode.IsLetter(c) {
		return false
	}
	p, _ := bidi.LookupRune(c)
	return p.Class() == bidi.R || p.Class() == bidi.AL
}

// visible returns a line without the characters that set the direction of text. It escapes the others that are not text.
func visible(line string) string { return escape(line, false) }

func escape(line string, keepsDirection bool) string {
	var b strings.Builder
	last := ' '
	for line != "" {
		c, size := utf8.DecodeRuneInString(line)
		if c == blackFlag {
			size = max(size, len(regionFlag().FindString(line)))
		}
		piece := line[:size]
		line = line[size:]
		switch {
		case isText(c), c == joiner && (last > unicode.MaxASCII || line != "" && line[0] > unicode.MaxASCII):
			b.WriteString(piece)
		case c == '\ufeff':
		case unicode.Is(unicode.Bidi_Control, c) && !strings.ContainsRune(overrides, c):
			// Phones and browsers add these unasked, around names and numbers.
			if keepsDirection {
				b.WriteString(piece)
			}
		default:
			b.WriteString(terminal.Text(piece))
		}
		last = c
	}
	return b.String()
}

// isText reports whether a terminal only draws a character. That includes the letters and emoji that are newer than Go's
// tables. It excludes the replacement character, which may stand for a byte that is not UTF-8.
func isText(c rune) bool {
	switch {
	case unicode.IsGraphic(c):
		return c != utf8.RuneError
	case unicode.Is(unicode.Cf, c):
		return strings.ContainsRune(breaks, c) || unicode.Is(unicode.Prepended_Concatenation_Mark, c)
	}
	return !unicode.In(c, unicode.Cc, unicode.Z, unicode.Noncharacter_Code_Point, unicode.Other_Default_Ignorable_Code_Point)
}

// width returns how many columns a character may take at most. Wide ones begin with Hangul.
func width(c rune) int {
	if c >= 0x1100 {
		return 2
	}
	return 1
}
