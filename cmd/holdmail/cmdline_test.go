package main

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/cmdline"
)

func allCommands(command *kong.Node) []*kong.Node {
	all := []*kong.Node{command}
	for _, child := range command.Children {
		all = append(all, allCommands(child)...)
	}
	return all
}

func embedded(t reflect.Type) []reflect.StructField {
	if t.Kind() != reflect.Struct {
		return nil
	}
	return slices.DeleteFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
		_, tagged := f.Tag.Lookup("embed")
		return !tagged && !f.Anonymous
	})
}

// kong would obey these hooks and tags, and cmdline would pass over them.
func TestCommandsUseOnlyWhatCmdlineKnows(t *testing.T) {
	t.Parallel()
	known := map[string][]string{
		"BeforeReset": {"func() error"}, "BeforeResolve": {"func(*kong.Context) error"}, "CheckFlags": {"func() error"},
		"Run": {"func() error", "func(context.Context) error"}, "Validate": nil, "BeforeApply": nil, "AfterApply": nil, "AfterRun": nil,
	}
	checkHooks := func(name string, target reflect.Value) {
		for hook, forms := range known {
			if m := target.Addr().MethodByName(hook); m.IsValid() && !slices.Contains(forms, m.Type().String()) {
				t.Errorf("%s has %s as %s, which package cmdline does not call", name, hook, m.Type())
			}
		}
		for _, field := range embedded(target.Type()) {
			for hook := range known {
				if _, has := reflect.PointerTo(field.Type).MethodByName(hook); has && !target.Addr().MethodByName(hook).IsValid() {
					t.Errorf("%s does not get %s from %s", name, hook, field.Name)
				}
			}
		}
	}
	for _, command := range allCommands(newParser().Model.Node) {
		checkHooks(command.FullPath(), command.Target)
		if runs, parent := cmdline.Runner(command) != nil, len(command.Children) > 0; runs == parent {
			t.Errorf("%s needs either the method Run or sub-commands", command.FullPath())
		}
		for _, v := range command.Values() {
			if v.Name != "help" {
				checkHooks(v.Name, v.Target)
			}
			if len(v.Tag.And)+len(v.Tag.LastWins) > 0 || v.Enum != "" && v.Target.Kind() != reflect.String {
				t.Errorf("%s of %s has the tag and, lastwins, or enum without a string", v.Name, command.FullPath())
			}
		}
	}
}

func TestCmdlineJudgesLinesAsKongDoes(t *testing.T) {
	t.Parallel()
	random, parser := rand.New(rand.NewPCG(1, 2)), newParser()
	values := []string{"1", "home", "did:web:example.org", "http://127.0.0.1:1"}
	accepted, refused := 0, 0
	for _, command := range allCommands(parser.Model.Node) {
		for range 12 {
			args := strings.Fields(command.FullPath())[1:]
			for range random.IntN(len(command.Positional) + 1) {
				args = append(args, values[random.IntN(len(values))])
			}
			for _, i := range random.Perm(len(command.Flags))[:random.IntN(min(len(command.Flags), 3)+1)] {
				args = append(args, "--"+command.Flags[i].Name)
				if !command.Flags[i].IsBool() {
					args = append(args, values[random.IntN(len(values))])
				}
			}
			line, ok := filled(parser, args)
			if !ok {
				continue
			}
			got, want := cmdline.CheckTags(line), line.Validate()
			if fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("%q: %v; kong says %v", args, got, want)
			}
			if want == nil {
				accepted++
			} else {
				refused++
			}
		}
	}
	if accepted < 100 || refused < 100 {
		t.Errorf("only %d lines were accepted and %d refused", accepted, refused)
	}
}

// filled gives the commands the values of args, without the hooks, which read files and change the user.
func filled(parser *kong.Kong, args []string) (*kong.Context, bool) {
	for _, command := range allCommands(parser.Model.Node) {
		for _, v := range command.Values() {
			v.Set = false
		}
	}
	line, err := kong.Trace(parser, args)
	if err != nil || line.Error != nil || line.Reset() != nil {
		return nil, false
	}
	_, err = line.Apply()
	return line, err == nil
}
