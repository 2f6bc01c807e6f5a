package main

import (
	"fmt"
	"slices"

	"github.com/alecthomas/kong"
)

// printHelp prints kong's help. The help of the whole program begins with where to start.
func printHelp(options kong.HelpOptions, command *kong.Context) error {
	if command.Selected() == nil {
		if _, err := fmt.Fprint(command.Stdout, whereToStart(), "\n"); err != nil {
			return err
		}
	}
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
