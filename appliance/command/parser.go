package command

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/hookcmd"
)

// newParser returns the parser with all commands. The manual page and the completions in packaging/share are generated
// from its model.
func newParser() *kong.Kong { return parserOf(commandFields()) }

// parserFor returns a parser for a line that begins with word. If word is a command, the parser leaves out the commands
// that this one does not need. Their model would take most of a short command's time, and megabytes of a relay's memory.
func parserFor(word string) *kong.Kong {
	needed := slices.DeleteFunc(commandFields(), func(f reflect.StructField) bool {
		return nameOf(f) != word && !(readsPullSettings(word) && readsPullSettings(nameOf(f)))
	})
	if len(needed) == 0 {
		return newParser()
	}
	return parserOf(needed)
}

// readsPullSettings reports whether a command may read pull.env. Such commands need each other, because each checks the
// file against the flags of all.
func readsPullSettings(command string) bool {
	return slices.Contains([]string{"pair", "hook", "pull", "doctor", "setup"}, command)
}

// commandFields returns a field for each command of this system, in the order of the help.
func commandFields() []reflect.StructField {
	return slices.DeleteFunc(reflect.VisibleFields(reflect.TypeFor[commands]()), func(f reflect.StructField) bool { return f.Anonymous })
}

// nameOf returns the word for a command.
func nameOf(f reflect.StructField) string { return cmp.Or(f.Tag.Get("name"), strings.ToLower(f.Name)) }

// parserOf returns the parser for a list of commands.
func parserOf(fields []reflect.StructField) *kong.Kong {
	list := reflect.New(reflect.StructOf(fields))
	var options []kong.Option
	for _, command := range list.Elem().Fields() {
		options = append(options, prepare(command)...)
		if command.Type() == reflect.TypeFor[hookcmd.Hooks]() {
			options = append(options, kong.Vars(hookcmd.HelpVariables()))
		}
	}
	parser, err := kong.New(list.Interface(), append(options,
		kong.Name("holdmail"),
		kong.Description("holdmail keeps encrypted messages and webhooks until their recipient comes online. The server that keeps them is called a relay."),
		cli.Spellings(), commandGroups(), kong.Help(printHelp),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, NoExpandSubcommands: true}))...)
	if err != nil {
		panic(err) // a bug in commands
	}
	return parser
}
