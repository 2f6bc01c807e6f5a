//go:build slow && linux

package terminal

import (
	"os/exec"
	"strings"
	"testing"
)

func TestEachShellReadsAWordAsItWas(t *testing.T) {
	words := []string{"", "=ls", "%self", "~", "a b", "$(id)", "(id)", "*", "{a,b}", "#", "é\n"}
	for i := 0; len(words) < 2000; i++ {
		for _, c := range `\'"n` {
			words = append(words, words[i]+string(c))
		}
	}
	script := `printf '%s|'`
	for _, word := range words {
		script += " " + ShellWord(word)
	}
	for _, shell := range []string{"sh", "bash", "zsh", "fish"} {
		if got, err := exec.Command(shell, "-c", script).Output(); err != nil || string(got) != strings.Join(words, "|")+"|" {
			t.Errorf("%s prints %.300s, %v; want %q and so on", shell, got, err, words[:20])
		}
	}
}
