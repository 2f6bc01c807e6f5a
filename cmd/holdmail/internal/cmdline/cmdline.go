// Package cmdline takes a command line through the steps of kong, and runs its command.
//
// kong's own Parse, Validate and Run look up methods by name. The linker then has to keep every exported method of every
// library, which is a tenth of the binary. Here the hooks of commands are interfaces.
package cmdline

import (
	"context"
	"fmt"
	"reflect"
	"strings"

	"github.com/alecthomas/kong"
)

type (
	// beforeReset is called before flags get their defaults and variables. The flag --help has the second form.
	beforeReset interface{ BeforeReset() error }
	helpFlag    interface{ BeforeReset(*kong.Context) error }

	// beforeResolve is called after that, and may add resolvers.
	beforeResolve interface{ BeforeResolve(*kong.Context) error }

	// checker is called last, when all flags and arguments have their values. With the name Validate, the linker would
	// keep kong's method of that name.
	checker interface{ CheckFlags() error }
)

// Parse fills the commands of parser from args. After an error, the line has as much as could be parsed.
func Parse(parser *kong.Kong, args []string) (*kong.Context, error) {
	line, err := kong.Trace(parser, args)
	if err != nil {
		return line, err
	}
	steps := []func() error{
		func() error { return line.Error },
		func() error { return hook(line, func(h helpFlag) error { return h.BeforeReset(line) }) },
		func() error { return hook(line, beforeReset.BeforeReset) },
		line.Reset,
		func() error { return hook(line, func(h beforeResolve) error { return h.BeforeResolve(line) }) },
		line.Resolve,
		func() error { _, err := line.Apply(); return err },
		func() error { return CheckTags(line) },
		func() error { return checkFlags(line) },
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return line, err
		}
	}
	return line, nil
}

// hook calls the hook H of each command and flag on the line that has one.
func hook[H any](line *kong.Context, call func(H) error) error {
	for _, part := range line.Path {
		target, _ := targetOf(part)
		if h, ok := target.Addr().Interface().(H); ok {
			if err := call(h); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkFlags(line *kong.Context) error {
	for _, part := range line.Path {
		target, name := targetOf(part)
		if c, ok := target.Addr().Interface().(checker); ok {
			if err := c.CheckFlags(); err != nil {
				return fmt.Errorf("%s%w", strings.TrimPrefix(name+": ", ": "), err)
			}
		}
	}
	return nil
}

// targetOf returns the field that a part of the line fills, and its name for errors.
func targetOf(part *kong.Path) (target reflect.Value, name string) {
	switch {
	case part.Flag != nil:
		return part.Flag.Target, part.Flag.ShortSummary()
	case part.Positional != nil:
		return part.Positional.Target, part.Positional.ShortSummary()
	}
	return part.Node().Target, part.Node().Path()
}

// Runner returns the method Run of a command, or nil if it has none.
func Runner(command *kong.Node) func(context.Context) error {
	switch c := command.Target.Addr().Interface().(type) {
	case interface{ Run(context.Context) error }:
		return c.Run
	case interface{ Run() error }:
		return func(context.Context) error { return c.Run() }
	}
	return nil
}

// Run runs the command of a line that Parse has accepted.
func Run(ctx context.Context, line *kong.Context) error {
	run := Runner(Command(line))
	if run == nil {
		return fmt.Errorf("%s cannot be run", Command(line).FullPath())
	}
	return run(ctx)
}

// Command returns the last command that the line names.
func Command(line *kong.Context) *kong.Node {
	if selected := line.Selected(); selected != nil {
		return selected
	}
	return line.Model.Node
}
