package systemd

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// plainWord matches words that need no quotes.
var plainWord = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[\w/.,=+@%$-]+$`) })

// Quote returns a word as an argument for a line such as ExecStart=. The program gets exactly that word: systemd expands
// no specifier and no variable in it. The name of the program itself has other rules: see PullService.
func Quote(word string) string {
	literal := strings.NewReplacer("%", "%%", "$", "$$").Replace(word)
	if plainWord().MatchString(word) {
		return literal
	}
	var b strings.Builder
	for len(literal) > 0 {
		r, size := utf8.DecodeRuneInString(literal)
		switch {
		case r == '"' || r == '\\':
			b.WriteString(`\` + string(r))
		case r == utf8.RuneError || !unicode.IsPrint(r):
			for _, c := range []byte(literal[:size]) {
				fmt.Fprintf(&b, `\x%02x`, c)
			}
		default:
			b.WriteRune(r)
		}
		literal = literal[size:]
	}
	return `"` + b.String() + `"`
}

// QuotePath returns a path as an entry for a list such as BindPaths=, ReadWritePaths= or RequiresMountsFor=. For
// BindPaths=, quote source and destination apart. These lists cannot name a path with a line break, so callers should
// refuse one. QuotePath writes it as a question mark, so that it cannot begin another setting.
func QuotePath(path string) string {
	literal := strings.NewReplacer("%", "%%", `\`, `\\`, `"`, `\"`, "\n", "?", "\r", "?", "\x00", "?").Replace(path)
	if plainWord().MatchString(path) {
		return literal
	}
	return `"` + literal + `"`
}
