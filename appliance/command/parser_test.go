package command

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// nodesOf returns a command and all below it.
func nodesOf(n *kong.Node) []*kong.Node {
	all := []*kong.Node{n}
	for _, child := range n.Children {
		all = append(all, nodesOf(child)...)
	}
	return all
}

// exited is the panic that stands for the end of the program after its help.
type exited int

// outcomeOf returns all that a parser makes of a line: the help, the error, or the warnings and the values of the flags.
func outcomeOf(parser *kong.Kong, args []string) (outcome string) {
	var out strings.Builder
	parser.Stdout, parser.Stderr, parser.Exit = &out, &out, func(code int) { panic(exited(code)) }
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case exited:
			outcome = fmt.Sprint(out.String(), "exit ", cause)
		default:
			panic(cause)
		}
	}()
	parser.Model.HelpFlag.Set = false // kong remembers it from the last line, and then selects no default command
	line, err := parser.Parse(args)
	if err != nil {
		return fmt.Sprint(out.String(), err, rightForm(err), namedCommand(err))
	}
	fmt.Fprintln(&out, line.Command(), argumentWarnings(line))
	for _, part := range line.Path {
		if part.Node() == nil {
			continue
		}
		for _, v := range part.Node().Values() {
			fmt.Fprintln(&out, v.Name, reflect.Indirect(v.Target))
		}
	}
	return out.String()
}

// linesFor returns right, wrong and odd lines for a command.
func linesFor(n *kong.Node) (lines [][]string) {
	endings := []string{"", "--help", "-h a", "a", "a b", "a b c d", "--", "-- --help", "-- -a", "--hlep", "-x", "send", "shwo", "\xff"}
	for _, f := range n.Flags {
		name := "--" + f.Name
		endings = append(endings, name, name+"=1 a", name+" off "+name+" on a", name+"x")
	}
	words := strings.Fields(n.FullPath())[1:]
	for _, ending := range endings {
		lines = append(lines, slices.Concat(words, strings.Fields(ending)))
	}
	return lines
}

// compareParsers fails the test for each line that the parser for its first word treats otherwise than the full parser.
func compareParsers(t *testing.T, lines [][]string) {
	t.Helper()
	full, quick := newParser(), map[string]*kong.Kong{}
	wallettest.Printed(t, func() error { // hides the warnings about wrong variables
		for _, args := range lines {
			args = spellOut(args)
			if quick[args[0]] == nil {
				quick[args[0]] = parserFor(args[0])
			}
			if got, want := outcomeOf(quick[args[0]], args), outcomeOf(full, args); got != want {
				t.Errorf("%q: got\n%s\nwant\n%s", args, got, want)
			}
		}
		return nil
	})
}

func TestTheParserForOneCommandAnswersAsTheFullOne(t *testing.T) {
	installedtest.SetHome(t.Setenv, t.TempDir())
	lines := [][]string{{"help"}, {"help", "send"}, {"--version"}, {"-h", "read"}, {"--identity", "a", "read"}, {"--", "read"},
		{"sned"}, {"Send"}, {"sen"}, {"payload"}, {"clientcommands"}, {""}}
	for _, n := range nodesOf(newParser().Model.Node) {
		lines = append(lines, linesFor(n)...)
	}
	compareParsers(t, lines)
}

func TestTheParserForOneCommandReadsVariablesAsTheFullOne(t *testing.T) {
	for _, value := range []string{"", "1", "wrong value"} {
		t.Run(value, func(t *testing.T) {
			installedtest.SetHome(t.Setenv, t.TempDir())
			var lines [][]string
			for _, n := range nodesOf(newParser().Model.Node) {
				words := strings.Fields(n.FullPath())[1:]
				lines = append(lines, words, append(slices.Clip(words), "a"))
				for _, name := range variablesOf(n) {
					t.Setenv(name, value)
				}
			}
			compareParsers(t, lines)
		})
	}
}

// variablesOf returns the variables that stand for the flags of a command and of all below it.
func variablesOf(command *kong.Node) (names []string) {
	for _, n := range nodesOf(command) {
		for _, f := range n.Flags {
			names = append(names, f.Envs...)
		}
	}
	return names
}

// Package settings takes the names that pull.env may have from the model, and warns of all others.
func TestACommandThatReadsTheSettingsOfPullKnowsAllTheirVariables(t *testing.T) {
	ofPull := func(model *kong.Node) []string {
		return slices.DeleteFunc(variablesOf(model), func(name string) bool {
			return !strings.HasPrefix(name, "HOLDMAIL_PULL_") && name != "HOLDMAIL_ALERT_URL"
		})
	}
	full, readers := newParser().Model.Node, 0
	for _, command := range full.Children {
		reads := slices.ContainsFunc(nodesOf(command), func(n *kong.Node) bool { return hasSettings(n.Target.Type()) })
		if !reads && command.Name != "setup" { // setup --pull parses the line of its service
			continue
		}
		readers++
		if got, want := ofPull(parserFor(command.Name).Model.Node), ofPull(full); !slices.Equal(got, want) {
			t.Errorf("%s knows the variables %v, want %v", command.Name, got, want)
		}
	}
	if readers < 2 {
		t.Errorf("%d commands read the settings, want several", readers)
	}
}

func hasSettings(t reflect.Type) bool {
	return t == reflect.TypeFor[settings.Settings]() ||
		t.Kind() == reflect.Struct && slices.ContainsFunc(slices.Collect(t.Fields()), func(f reflect.StructField) bool { return hasSettings(f.Type) })
}

func TestACommandBuildsOnlyTheModelsThatItNeeds(t *testing.T) {
	full := newParser().Model.Children
	for _, command := range full {
		own := parserFor(command.Name).Model.Children
		if len(own) == len(full) || len(own) > 1 && !readsPullSettings(command.Name) {
			t.Errorf("the parser for %s has %d of the %d commands", command.Name, len(own), len(full))
		}
		if len(command.Aliases) > 0 {
			t.Errorf("%s has the aliases %v, for which parserFor builds all commands", command.Name, command.Aliases)
		}
	}
}
