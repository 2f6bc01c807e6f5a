//go:build !linux

// The other tests of this package run a relay, or check files for Linux.

package command

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

// eachCommand visits a command and those below it.
func eachCommand(n *kong.Node, visit func(*kong.Node)) {
	visit(n)
	for _, child := range n.Children {
		eachCommand(child, visit)
	}
}

func TestEachCommandOfLinuxExistsOrIsForTheRelay(t *testing.T) {
	var own []string
	eachCommand(parserFor("").Model.Node, func(n *kong.Node) { own = append(own, n.FullPath()) })
	text, err := os.ReadFile("testdata/released/names.txt")
	if err != nil {
		t.Fatal(err)
	}
	checked := 0
	for _, found := range regexp.MustCompile(`(?m)^command (holdmail(?: [a-z][a-z-]*)+) --help$`).FindAllStringSubmatch(string(text), -1) {
		words := strings.Fields(found[1])[1:]
		if !slices.Contains(own, found[1]) && !isForRelay(words[0], words[1:]) {
			t.Errorf("%s is unknown here", found[1])
		}
		checked++
	}
	if checked == 0 {
		t.Error("names.txt has no command")
	}
}

func TestTheHelpNamesNothingThatOnlyLinuxHas(t *testing.T) {
	ofLinux := regexp.MustCompile(`~/\.config|/etc/|XDG_|STATE_DIRECTORY|sudo|systemctl|systemd|journalctl|chmod|Ctrl-D|relay on this machine`)
	eachCommand(parserFor("").Model.Node, func(n *kong.Node) {
		texts := []string{n.Help, n.Detail}
		for _, f := range n.Flags {
			texts = append(texts, f.Help)
		}
		for _, p := range n.Positional {
			texts = append(texts, p.Help)
		}
		for _, text := range texts {
			if ofLinux.MatchString(text) {
				t.Errorf("%s: %s", n.FullPath(), text)
			}
		}
	})
}
