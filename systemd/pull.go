package systemd

import (
	_ "embed"
	"strings"
	"unicode"
	"unicode/utf8"
)

//go:embed holdmail-pull.service
var pullService string

// PullService returns a unit that runs holdmail pull for a user as a service of the machine. It is
// otherwise like the service of a user, holdmail-pull.service. For the user "", it returns that service.
func PullService(user, program string) string {
	text := strings.Replace(pullService, "%h/.local/bin/holdmail", command(program), 1)
	if user == "" {
		return text
	}
	return strings.NewReplacer(
		"[Service]\n", "[Service]\nUser="+strings.ReplaceAll(user, "%", "%%")+"\n",
		"\nWantedBy=default.target", "\nWantedBy=multi-user.target",
	).Replace(text)
}

// command returns the start of a command line that runs a program. systemd expands no variable in the name of a
// program, and refuses quotes, backslashes and control characters in it. A shell starts such a program.
func command(program string) string {
	if strings.ContainsAny(program, `"'\`) || strings.ContainsFunc(program, unicode.IsControl) || !utf8.ValidString(program) {
		return "/bin/sh -c " + Quote(`exec "$0" "$@"`) + " " + Quote(program)
	}
	return QuotePath(program)
}
