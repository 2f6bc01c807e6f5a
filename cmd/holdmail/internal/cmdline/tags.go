package cmdline

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"
)

// CheckTags returns an error if a line is incomplete, or its values do not fit the tags enum, required and xor.
func CheckTags(line *kong.Context) error {
	for _, check := range []func(*kong.Context) error{checkChoices, checkRequired, checkComplete, checkExclusive} {
		if err := check(line); err != nil {
			return err
		}
	}
	return nil
}

func checkChoices(line *kong.Context) error {
	for _, part := range line.Path {
		if part.Node() == nil {
			continue
		}
		for _, v := range part.Node().Values() {
			if choices := v.EnumSlice(); v.Enum != "" && v.Set && !slices.Contains(choices, v.Target.String()) {
				return fmt.Errorf(`%s must be one of "%s" but got %q`, v.ShortSummary(), strings.Join(choices, `","`), v.Target.String())
			}
		}
	}
	return nil
}

// checkRequired looks for missing flags. Of flags that exclude each other, one is enough.
func checkRequired(line *kong.Context) error {
	var missing []string
	flags := line.Flags()
	for _, flag := range flags {
		var either []string
		for _, other := range flags {
			if other == flag || exclude(flag, other) {
				either = append(either, other.Summary())
			}
		}
		given := slices.ContainsFunc(flags, func(other *kong.Flag) bool { return other.Set && (other == flag || exclude(flag, other)) })
		if flag.Required && !given {
			missing = append(missing, strings.Join(either, " or "))
		}
	}
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(missing)
	return errors.New("missing flags: " + strings.Join(slices.Compact(missing), ", "))
}

// checkComplete looks for missing arguments, and for a missing sub-command.
func checkComplete(line *kong.Context) error {
	command := Command(line)
	var arguments, expected []string
	for _, argument := range command.Positional {
		if argument.Required && !argument.Set {
			arguments = append(arguments, argument.Summary())
		}
	}
	if len(arguments) > 0 {
		return fmt.Errorf("expected %q", strings.Join(arguments, " "))
	}
	for _, child := range command.Children {
		if !child.Hidden && Runner(command) == nil {
			expected = append(expected, strconv.Quote(child.Name))
		}
	}
	const named = 5
	switch {
	case len(expected) == 0:
		return nil
	case len(expected) == 1:
		return errors.New("expected " + expected[0])
	case len(expected) > named:
		expected = append(expected[:named], "...")
	}
	return errors.New("expected one of " + strings.Join(expected, ", "))
}

func checkExclusive(line *kong.Context) error {
	flags := line.Flags()
	for i, flag := range flags {
		for _, earlier := range flags[:i] {
			if flag.Set && earlier.Set && exclude(flag, earlier) {
				return fmt.Errorf("--%s and --%s can't be used together", earlier.Name, flag.Name)
			}
		}
	}
	return nil
}

// exclude reports whether two flags share a group of the tag xor.
func exclude(a, b *kong.Flag) bool {
	return slices.ContainsFunc(a.Xor, func(group string) bool { return slices.Contains(b.Xor, group) })
}
