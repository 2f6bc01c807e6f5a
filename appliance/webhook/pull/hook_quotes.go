package pull

import (
	"encoding/hex"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance/internal/lazy"
	"github.com/holdmail/holdmail/appliance/webhook/pull/target"
)

// A quote has a meaning only where a filter begins, and where a full path must begin, before or after the exec: of to=.
// Anywhere else it is a part of its word, as in a URL.
var quotedValue = lazy.Regexp(`(?:([\t\pZ](?i:to)=)(?:exec:"|"exec:)|([\t\pZ](?i:on|if)=)")((?:[^"\n]|"")*)"`)

func quote(text string) string { return `"` + strings.ReplaceAll(text, `"`, `""`) + `"` }

func isFilter(option string) bool {
	return strings.EqualFold(option, "on") || strings.EqualFold(option, "if")
}

// quoteFilter returns the value of a filter as it is in the line of a hook.
func quoteFilter(value string) string {
	if strings.ContainsFunc(value, unicode.IsSpace) || strings.HasPrefix(value, `"`) || opensQuote(value) {
		return quote(value)
	}
	return value
}

// quoteTarget returns a target as it is in the line of a hook. Only the path of a program can have spaces.
func quoteTarget(to string) string {
	path, isCommand := target.Command(to)
	if !isCommand || !strings.ContainsFunc(path, unicode.IsSpace) {
		return to
	}
	return target.OfCommand(quote(path))
}

// opensQuote reports whether a value that maskQuoted has left begins a quote, which then lacks its end.
func opensQuote(value string) bool {
	return strings.HasPrefix(value, `exec:"`) || strings.HasPrefix(value, `"exec:`)
}

// mask comes before and after the hexadecimal form of a text in quotes. A decoded text has no zero byte.
const mask = "\x00"

// maskQuoted makes one word of each value with quotes, so that it is neither split nor cut off as a comment.
func maskQuoted(text string) string {
	if !strings.Contains(text, `"`) {
		return text // pull reads the file before each poll
	}
	return quotedValue().ReplaceAllStringFunc(text, func(quoted string) string {
		parts := quotedValue().FindStringSubmatch(quoted)
		masked := mask + hex.EncodeToString([]byte(strings.ReplaceAll(parts[3], `""`, `"`))) + mask
		if filter := parts[2]; filter != "" {
			return filter + masked
		}
		return parts[1] + target.OfCommand(masked)
	})
}

// unmask undoes maskQuoted for the value of an option. As in a shell, the value may go on after the quotes.
func unmask(value string) string {
	before, rest, _ := strings.Cut(value, mask)
	masked, after, _ := strings.Cut(rest, mask)
	text, _ := hex.DecodeString(masked) // maskQuoted has written it
	return before + string(text) + after
}
