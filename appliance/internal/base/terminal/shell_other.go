//go:build !windows

package terminal

import (
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

// At the start of a word, zsh expands = and fish expands %.
var plainWord = lazy.Regexp(`^[\w/.,:+@-][\w/.,:=+@%-]*$`)

// escapeQuotes writes each single quote outside the quotes. It does the same for a backslash that fish would take for an
// escape, which is one before a backslash or a quote, including the closing quote.
func escapeQuotes(word string) string {
	var b strings.Builder
	for i, c := range []byte(word) {
		if c == '\'' || c == '\\' && (i+1 == len(word) || word[i+1] == '\\' || word[i+1] == '\'') {
			b.Write([]byte{'\'', '\\', c, '\''})
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}
