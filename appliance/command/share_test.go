//go:build slow && linux

package command

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The test types the first letters of words and the tab key into an interactive shell. The program
// that the shell then starts is a script that prints its arguments.
func TestCompletionsWorkInTheShells(t *testing.T) {
	program := t.TempDir()
	if err := os.WriteFile(filepath.Join(program, "holdmail"), []byte("#!/bin/sh\necho \"arguments: $*.\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, shell := range []struct{ command, load string }{
		{"bash --norc --noprofile -i", "source " + absolute(t, bashFile)},
		{"zsh -f -i", "fpath=(" + filepath.Dir(absolute(t, zshFile)) + " $fpath); autoload -U compinit; compinit -u -D"},
		{"fish --no-config -i", "source " + absolute(t, fishFile)},
	} {
		for typed, want := range map[string]string{
			"ident\tn\t--fi\tkey":                      "identity new --file key",
			"mailb\tsh\thttps://relay.example --arc\t": "mailbox show https://relay.example --archive",
			"ser\t--po\t4300":                          "serve --port 4300",
			"policy ch\tru\t":                          "policy check rules.json",
			"fetch --id\tru\t":                         "fetch --identity rules.json",
		} {
			t.Run(shell.command[:4]+" "+want, func(t *testing.T) {
				t.Parallel()
				// script runs the shell in a terminal.
				terminal := exec.CommandContext(t.Context(), "script", "--quiet", "--command", shell.command, "/dev/null")
				terminal.Dir = t.TempDir()
				if err := os.WriteFile(filepath.Join(terminal.Dir, "rules.json"), nil, 0o600); err != nil {
					t.Fatal(err)
				}
				terminal.Env = append(os.Environ(), "HOME="+terminal.Dir, "TERM=xterm", "PATH="+program+":"+os.Getenv("PATH"))
				terminal.Stdin = strings.NewReader(shell.load + "\nholdmail " + typed + "\nexit\n")
				out, err := terminal.CombinedOutput()
				_, got, _ := strings.Cut(string(out), "arguments: ")
				got, _, _ = strings.Cut(got, ".\r\n")
				// zsh writes --file=key.
				if got = strings.TrimSpace(strings.ReplaceAll(got, "=", " ")); got != want {
					t.Errorf("the shell called holdmail with %q, want %q; %v\n%q", got, want, err, out)
				}
			})
		}
	}
}

func absolute(t *testing.T, file string) string {
	t.Helper()
	path, err := filepath.Abs(file)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func TestManualHasNoErrorsOfFormat(t *testing.T) {
	if out, err := exec.Command("mandoc", "-T", "lint", "-W", "error,stop", manualFile).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
