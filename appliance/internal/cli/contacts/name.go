package contacts

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
)

const (
	maxName = 64 // characters
	// nameMarks are the characters of ASCII that a name may have besides letters and digits. A colon would make it look
	// like a DID, and # like a comment.
	nameMarks = " ._@'+-&,/!?()"
	// joiners are the invisible characters that some scripts and emoji need.
	joiners = "\u200b\u200c\u200d"
)

// verdict matches what read prints after the name of a sender.
var verdict = lazy.Regexp(`(?i)\(.*proved`)

// parseName returns a name with single spaces. It refuses one that could be mistaken for a DID, a flag, a comment or a
// remark of the program.
func parseName(text string) (string, error) {
	name := singleSpaced(text)
	if !utf8.ValidString(name) {
		return "", fmt.Errorf("the name %s is not in UTF-8: save the file as UTF-8", displayname.Quote(name))
	}
	runes := []rune(name)
	length := min(len(runes), len([]rune(norm.NFC.String(name))))
	if length == 0 || length > maxName || !unicode.In(runes[0], unicode.L, unicode.N, unicode.So) ||
		strings.ContainsFunc(name, isBarred) || strings.HasSuffix(name, ",") || verdict().MatchString(name) {
		return "", fmt.Errorf(`%s is not a name: want up to %d letters, digits, spaces and %s, with a letter or digit first, and without "(proved)"`,
			displayname.Quote(name), maxName, nameMarks[1:])
	}
	return name, nil
}

func isBarred(c rune) bool {
	if c <= unicode.MaxASCII {
		return !unicode.In(c, unicode.L, unicode.N) && !strings.ContainsRune(nameMarks, c)
	}
	return c == unicode.ReplacementChar || !unicode.IsPrint(c) && !strings.ContainsRune(joiners, c)
}

func singleSpaced(name string) string { return strings.Join(strings.Fields(name), " ") }

// sameName reports whether two names differ only in case, or in what depends on the keyboard: the Unicode normalization
// form, the kind of apostrophe or hyphen, and invisible characters.
func sameName(a, b string) bool { return strings.EqualFold(plainName(a), plainName(b)) }

// Fold returns a text without the differences that do not count between names.
func Fold(text string) string { return strings.ToLower(strings.ToUpper(plainName(text))) }

func plainName(name string) string {
	return norm.NFC.String(strings.Map(func(c rune) rune {
		switch {
		case strings.ContainsRune("’‘ʼ´", c):
			return '\''
		case unicode.Is(unicode.Pd, c):
			return '-'
		case strings.ContainsRune(joiners, c) || unicode.Is(unicode.Variation_Selector, c):
			return -1
		}
		return c
	}, name))
}

// foldCase returns the same text for all names that strings.EqualFold finds equal.
func foldCase(name string) string {
	return strings.Map(func(c rune) rune {
		least := c
		for other := unicode.SimpleFold(c); other != c; other = unicode.SimpleFold(other) {
			least = min(least, other)
		}
		return least
	}, name)
}
