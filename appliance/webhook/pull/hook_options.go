package pull

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
)

// option is an option in the line of a hook.
type option struct {
	name   string
	spaces spaces
	field
}

// spaces says whether the value of an option may have spaces, and how the line keeps them.
type spaces int

const (
	noSpaces   spaces = iota
	dropped           // "10 min" is written as 10m
	quoted            // the line has the value in quotes
	quotedPath        // the line has the path after exec: in quotes
)

// options returns the table of all options, in the order of the line.
var options = sync.OnceValue(func() []option {
	return []option{
		{"deadline", dropped, single(func(h *Hook) *time.Duration { return &h.Deadline }, parseDeadline, time.Duration.String)},
		{"paths", noSpaces, commaList(func(h *Hook) *[]string { return &h.Paths }, addPrefixes)},
		{"to", quotedPath, repeated(func(h *Hook) *[]string { return &h.To }, addTarget)},
		{"ready", noSpaces, single(func(h *Hook) *Ready { return &h.Ready }, parseReady, Ready.String)},
		{"verify", noSpaces, singleText(func(h *Hook) *string { return &h.Verify }, parseSender)},
		{"relay", noSpaces, singleText(func(h *Hook) *string { return &h.Relay }, parseRelay)},
		{"on", quoted, commaList(func(h *Hook) *[]string { return &h.On }, addTypes)},
		{"if", quoted, repeated(func(h *Hook) *[]string { return &h.If }, addCondition)},
		{"match", quoted, repeated(func(h *Hook) *[]string { return &h.Match }, addPattern)},
		{"unless", quoted, repeated(func(h *Hook) *[]string { return &h.Unless }, addPattern)},
		{"max-age", dropped, single(func(h *Hook) *time.Duration { return &h.MaxAge }, parseDuration, durationText)},
		{"order", noSpaces, singleText(func(h *Hook) *string { return &h.Order }, parseOrder)},
		{"repeats", noSpaces, singleText(func(h *Hook) *string { return &h.Repeats }, parseRepeats)},
		{"answer", noSpaces, singleText(func(h *Hook) *string { return &h.Answer }, parseAnswer)},
		{"timeout", dropped, single(func(h *Hook) *time.Duration { return &h.Timeout }, parseDuration, durationText)},
		{"dir", quoted, singleText(func(h *Hook) *string { return &h.Dir }, parseFolder)},
		{"env", quoted, repeated(func(h *Hook) *[]string { return &h.Env }, addVariable)},
	}
})

// optionNamed returns the option with a name, in any case.
func optionNamed(name string) (option, error) {
	name = spelling.Word(name)
	if i := slices.IndexFunc(options(), func(o option) bool { return o.name == name }); i >= 0 {
		return options()[i], nil
	}
	var names []string
	for _, o := range options() {
		names = append(names, o.name)
	}
	return option{}, errors.New("unknown option; want one of " + strings.Join(names, ", "))
}

// Set sets an option of the hook as its line in the file does: Set("deadline", "3s") for deadline=3s. An option with
// several values, such as "to" or "if", adds to those that the hook has. A value has no quotes around it.
func (h *Hook) Set(option, value string) error {
	o, err := optionNamed(option)
	if err != nil {
		return err
	}
	_, isCommand := target.Command(value)
	maySpace := o.spaces != noSpaces && (o.spaces != quotedPath || isCommand && !strings.ContainsAny(value, "\t\n\r"))
	switch {
	case value == "":
		return errors.New("want a value")
	case !maySpace && strings.ContainsFunc(value, unicode.IsSpace):
		return errors.New("want a value without spaces")
	}
	return o.set(h, value)
}

// Unset removes all values of an option. The error for an unknown option lists all options.
func (h *Hook) Unset(option string) error {
	o, err := optionNamed(option)
	if err == nil {
		o.clear(h)
	}
	return err
}

// writeOptions writes the options as they are in the line of the hook, each after a space.
func (h *Hook) writeOptions(line *strings.Builder) {
	for _, o := range options() {
		for _, value := range o.values(h) {
			switch o.spaces {
			case quoted:
				value = quoteValue(value)
			case quotedPath:
				value = quoteTarget(value)
			}
			line.WriteString(" " + o.name + "=")
			line.WriteString(value)
		}
	}
}

// field reads, writes and clears a field of a Hook. Its values have no quotes.
type field struct {
	set    func(h *Hook, value string) error
	values func(h *Hook) []string
	clear  func(h *Hook)
}

// single returns a field with one value, which is omitted from the hook's line if it is zero.
func single[T comparable](at func(*Hook) *T, parse func(string) (T, error), format func(T) string) field {
	var zero T
	return field{
		set: func(h *Hook, value string) (err error) {
			*at(h), err = parse(value)
			return err
		},
		values: func(h *Hook) []string {
			if *at(h) == zero {
				return nil
			}
			return []string{format(*at(h))}
		},
		clear: func(h *Hook) { *at(h) = zero },
	}
}

func singleText(at func(*Hook) *string, parse func(string) (string, error)) field {
	return single(at, parse, func(value string) string { return value })
}

// repeated returns a field that is written as one option per value.
func repeated(at func(*Hook) *[]string, add func(values []string, value string) ([]string, error)) field {
	return field{
		set: func(h *Hook, value string) error {
			values, err := add(*at(h), value)
			if err == nil {
				*at(h) = values
			}
			return err
		},
		values: func(h *Hook) []string { return *at(h) },
		clear:  func(h *Hook) { *at(h) = nil },
	}
}

// commaList is like repeated, but the line has all values in one option.
func commaList(at func(*Hook) *[]string, add func(values []string, list string) ([]string, error)) field {
	f := repeated(at, add)
	f.values = func(h *Hook) []string {
		if len(*at(h)) < 2 {
			return *at(h)
		}
		return []string{strings.Join(*at(h), ",")}
	}
	return f
}
