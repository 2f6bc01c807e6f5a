package terminal

import (
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/lazy"
)

var plainWord = lazy.Regexp(`^[\w/.,:=+@%-]+$`)

// ShellWord returns a word for a command that the reader may paste into a shell.
func ShellWord(word string) string {
	if plainWord().MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
