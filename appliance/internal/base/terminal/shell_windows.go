package terminal

import "github.com/holdmail/holdmail/appliance/internal/base/lazy"

// In PowerShell a comma makes a list, a leading @ names a variable, and a word with a leading hyphen ends at a dot or a colon.
var plainWord = lazy.Regexp(`^([\pL\d_/\\.][\pL\d_/\\.:=+@%~-]*|--?\w[\w-]*)$`)

// PowerShell takes the typographic single quotes for plain ones.
var singleQuote = lazy.Regexp(`['‘’‚‛]`)

func escapeQuotes(word string) string { return singleQuote().ReplaceAllString(word, "$0$0") }
