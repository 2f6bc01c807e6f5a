package command

import (
	"regexp"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
)

func TestTheHelpHasOneLineForEachCommand(t *testing.T) {
	t.Setenv("COLUMNS", "80")
	parser := newParser()
	help := outcomeOf(parser, []string{"--help"})
	if words := len(strings.Fields(help)); words > 420 || strings.Contains(help, "\n   ") {
		t.Errorf("got %d words, want at most 420 and no wrapped line:\n%s", words, help)
	}
	for _, command := range newParser().Model.Children {
		if !strings.Contains(help, "\n  "+command.Name+" ") {
			t.Errorf("the help lacks %s", command.Name)
		}
		own := strings.Join(strings.Fields(outcomeOf(parser, []string{command.Name, "--help"})), " ")
		if !strings.Contains(own, command.Help) {
			t.Errorf("the help of %s lacks %q:\n%s", command.Name, command.Help, own)
		}
	}
}

func TestTheExamplesInTheHelpAreValidCommandLines(t *testing.T) {
	installedtest.SetHome(t.Setenv, t.TempDir())
	example, word := regexp.MustCompile(`(?m)^    holdmail ([^#<\n]*)`), regexp.MustCompile(`"([^"]*)"|'([^']*)'|(\S+)`)
	atLeast := map[string]int{"send": 3, "read": 3, "hook new": 3, "backup": 3, "policy": 3}
	for _, command := range nodesOf(newParser().Model.Node) {
		examples := example.FindAllStringSubmatch(command.Detail, -1)
		if want := atLeast[command.Path()]; len(examples) < want {
			t.Errorf("%s has %d examples, want %d", command.Path(), len(examples), want)
		}
		for _, found := range examples {
			var args []string
			for _, w := range word.FindAllStringSubmatch(found[1], -1) {
				args = append(args, w[1]+w[2]+w[3])
			}
			if line, err := parserFor(args[0]).Parse(args); err != nil {
				t.Errorf("%s: %v", found[1], err)
			} else if warnings := argumentWarnings(line); warnings != nil {
				t.Errorf("%s: got the warnings %q", found[1], warnings)
			}
		}
	}
}
