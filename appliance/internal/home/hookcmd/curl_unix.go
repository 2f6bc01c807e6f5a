//go:build unix

package hookcmd

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
)

// maxArgument is below the length that Linux allows for an argument, 128 KiB.
const maxArgument = 100 << 10

// curl returns a shell command that sends a request with curl, exact to the byte. It is safe to paste:
// whatever the sender wrote, the shell and the terminal see only printable characters in quotes.
func curl(r *http.Request, body []byte) string {
	var command strings.Builder
	command.WriteString("curl --globoff --path-as-is " + curlMethod(r.Method, len(body)) + shellQuote(r.URL.String()))
	if strings.Contains(r.URL.RawQuery, "#") { // curl omits it, and all that follows
		command.WriteString(" \\\n  --request-target " + shellQuote(r.URL.RequestURI()))
	}
	for _, header := range curlHeaders(r, len(body)) {
		command.WriteString(" \\\n  -H " + shellQuote(header))
	}
	switch {
	case len(body) == 0:
		return command.String()
	case isPlain(body):
		return command.String() + " \\\n  --data-raw " + shellQuote(string(body))
	default:
		return fmt.Sprintf("printf %%s %s | base64 -d | %s \\\n  --data-binary @-", shellQuote(base64.StdEncoding.EncodeToString(body)), command.String())
	}
}

// curlMethod returns the flag for a method, unless curl uses it by itself.
func curlMethod(method string, bodyBytes int) string {
	switch {
	case method == http.MethodHead:
		return "--head "
	case bodyBytes == 0 && method == http.MethodGet, bodyBytes > 0 && method == http.MethodPost:
		return ""
	default:
		return "--request " + shellQuote(method) + " "
	}
}

// isPlain reports whether a body can be read on a terminal and typed into a shell. A tab would make a shell
// complete a name.
func isPlain(body []byte) bool {
	return len(body) < maxArgument && utf8.Valid(body) && !strings.ContainsFunc(string(body), func(c rune) bool {
		return !unicode.IsPrint(c) && c != '\n'
	})
}

// shellQuote returns text as one word of a shell, always in quotes. printf makes the characters that are not printable
// ASCII.
func shellQuote(text string) string {
	if word := terminal.ShellWord(text); word == text {
		return "'" + word + "'"
	} else if isPlain([]byte(text)) {
		return word
	}
	var format strings.Builder
	for _, c := range []byte(text) {
		switch {
		case c == '%':
			format.WriteString("%%")
		case c < ' ' || c > '~' || c == '\'' || c == '\\' || c == '-' && format.Len() == 0: // printf would take the last for an option
			fmt.Fprintf(&format, `\%03o`, c)
		default:
			format.WriteByte(c)
		}
	}
	return `"$(printf ` + terminal.ShellWord(format.String()) + `)"`
}
