package config

import (
	"cmp"
	"fmt"
	"reflect"

	"github.com/alecthomas/kong"
)

// Flags has a flag for every setting. Embed it in a kong command. All flags are strings, and
// Load parses them, because kong would report only the first invalid value.
type Flags struct{ kong.Plugins }

// NewFlags returns the flags. All are unset until kong has parsed the arguments.
func NewFlags() Flags {
	var fields []reflect.StructField
	for _, g := range groups(new(Config)) {
		for _, s := range g.settings {
			fields = append(fields, reflect.StructField{
				Name: fmt.Sprintf("Setting%d", len(fields)),
				Type: reflect.TypeFor[*string](),
				Tag: reflect.StructTag(fmt.Sprintf("name:%q group:%q placeholder:%q help:%q secrecy:%q",
					s.flag, g.title, cmp.Or(s.defaultValue, "..."), s.help+" ("+s.env+")", s.secrecy())),
			})
		}
	}
	return Flags{kong.Plugins{reflect.New(reflect.StructOf(fields)).Interface()}}
}

// secrecy returns the tag by which the commands learn from a flag which part of its setting is secret.
func (s setting) secrecy() string {
	switch {
	case s.holds.has(secret):
		return "secret"
	case s.holds.has(password):
		return "password"
	case s.holds.has(codes):
		return "codes"
	}
	return ""
}

// value returns the text of the flag for the setting with index i, and whether it is set.
func (f Flags) value(i int) (text string, ok bool) {
	if len(f.Plugins) == 0 {
		return "", false
	}
	value := reflect.ValueOf(f.Plugins[0]).Elem().Field(i).Interface().(*string)
	if value == nil {
		return "", false
	}
	return *value, true
}

// HelpGroups returns the headings of the settings in the output of --help.
func HelpGroups() kong.Option {
	var all []kong.Group
	for _, g := range groups(new(Config)) {
		description := g.when
		if g.page != "" {
			description += " See docs/" + g.page + "."
		}
		all = append(all, kong.Group{Key: g.title, Title: g.title + ":", Description: description})
	}
	return kong.ExplicitGroups(all)
}
