package hookcmd

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
)

// curlScript writes the options and the body to files, because each version of PowerShell changes the quotes in the
// arguments of a program in its own way, and what goes through a pipe. Without .exe, curl is another command there.
const curlScript = `& {
  $options, $body = [IO.Path]::GetTempFileName(), [IO.Path]::GetTempFileName()
  [IO.File]::WriteAllBytes($options, %s)
  [IO.File]::WriteAllBytes($body, %s)
  try { curl.exe --globoff --path-as-is --config $options%s } finally { [IO.File]::Delete($options); [IO.File]::Delete($body) }
}`

// curl returns a command for PowerShell that sends a request with curl, exact to the byte. It is safe to paste:
// whatever the sender wrote, the shell and the terminal see only printable ASCII in quotes.
func curl(r *http.Request, body []byte) string {
	options := []string{curlOption("url", r.URL.String()), curlOption("request", r.Method)}
	if r.Method == http.MethodHead {
		options[1] = "head"
	}
	if strings.Contains(r.URL.RawQuery, "#") { // curl omits it, and all that follows
		options = append(options, curlOption("request-target", r.URL.RequestURI()))
	}
	for _, header := range curlHeaders(r, len(body)) {
		options = append(options, curlOption("header", header))
	}
	data := ""
	if len(body) > 0 {
		data = ` --data-binary "@$body"`
	}
	return fmt.Sprintf(curlScript, powerShellBytes(strings.Join(options, "\n")), powerShellBytes(string(body)), data)
}

// curlOption returns a line of a file for curl --config.
func curlOption(name, value string) string {
	return name + ` = "` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`).Replace(value) + `"`
}

// powerShellBytes returns an expression for the bytes of a text. Only ASCII stays readable: PowerShell takes several
// other characters for quotes. Lines are joined by the expression, since pasting may change their ends.
func powerShellBytes(text string) string {
	if strings.ContainsFunc(text, func(c rune) bool { return (c < ' ' || c > '~') && c != '\n' }) {
		return "[Convert]::FromBase64String('" + base64.StdEncoding.EncodeToString([]byte(text)) + "')"
	}
	lines := strings.NewReplacer("'", "''", "\n", "',\n    '").Replace(text)
	return "[Text.Encoding]::ASCII.GetBytes((@('" + lines + "') -join \"`n\"))"
}
