package command

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/alecthomas/kong"
)

// printHelp prints kong's help. The help of the whole program begins with where to start, and has one line for each command.
func printHelp(options kong.HelpOptions, command *kong.Context) error {
	if command.Selected() != nil {
		return kong.DefaultHelpPrinter(options, command)
	}
	if _, err := fmt.Fprint(command.Stdout, whereToStart(), "\n"); err != nil {
		return err
	}
	for _, listed := range command.Model.Children { // kong uses one text for the list and for the command's help
		defer func(whole string) { listed.Help = whole }(listed.Help)
		listed.Help = cmp.Or(listed.Tag.Get("summary"), listed.Help)
	}
	options.FlagsLast = true
	return kong.DefaultHelpPrinter(options, command)
}

// spellOut rewrites the short forms of a command line that kong's model does not have.
func spellOut(args []string) []string {
	switch {
	case len(args) == 0:
		return []string{"--help"}
	case args[0] == "help":
		return slices.Concat(spellOut(args[1:]), []string{"--help"})
	case args[0] == "--version":
		return slices.Concat([]string{"version"}, args[1:])
	}
	return withDefaults(args)
}
