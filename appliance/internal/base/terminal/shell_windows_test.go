package terminal

import "testing"

func TestShellWordQuotesForPowerShell(t *testing.T) {
	for word, want := range map[string]string{
		`C:\Users\JÖRG~1\identity.json`: `C:\Users\JÖRG~1\identity.json`,
		`https://ann@relay.example:8/x`: `https://ann@relay.example:8/x`,
		`--file`:                        `--file`,
		``:                              `''`,
		`C:\Ann Lee\a`:                  `'C:\Ann Lee\a'`,
		`O'Neil`:                        `'O''Neil'`,
		`O’Neil‘‚‛`:                     `'O’’Neil‘‘‚‚‛‛'`,
		`“a”`:                           `'“a”'`,
		`a,b`:                           `'a,b'`,
		`@home`:                         `'@home'`,
		`~\a`:                           `'~\a'`,
		`-a.txt`:                        `'-a.txt'`,
		`--%`:                           `'--%'`,
		`$env:TEMP;a`:                   `'$env:TEMP;a'`,
		"a\n":                           "'a\n'",
	} {
		if got := ShellWord(word); got != want {
			t.Errorf("ShellWord(%q) = %s, want %s", word, got, want)
		}
	}
}
