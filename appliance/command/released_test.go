//go:build linux

package command

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/program"
)

// releaseFolders returns a folder for each release, with files that it wrote.
func releaseFolders(t testing.TB) []string {
	t.Helper()
	folders, err := filepath.Glob("testdata/released/[0-9a-f]*") // not write.sh or names.txt
	if err != nil || len(folders) == 0 {
		t.Fatalf("releases = %v, %v; want some", folders, err)
	}
	return folders
}

// wantReleased fails for each released name of a kind that does not exist. A line of names.txt has a
// kind and a name.
func wantReleased(t testing.TB, kind string, exists func(name string) bool) {
	t.Helper()
	text, err := os.ReadFile("testdata/released/names.txt")
	if err != nil {
		t.Fatal(err)
	}
	listed := false
	for line := range strings.SplitSeq(string(text), "\n") {
		name, ok := strings.CutPrefix(line, kind+" ")
		listed = listed || ok
		if ok && !exists(name) {
			t.Errorf("the released %q is gone: it must keep working (docs/dev/releases.md)", line)
		}
	}
	if !listed {
		t.Errorf("names.txt has no name of the kind %s", kind)
	}
}

func TestReleasedCommandsAndFlagsExist(t *testing.T) {
	all := spellings("holdmail", newParser().Model.Node)
	wantReleased(t, "command", func(name string) bool { return slices.Contains(all, name) })
}

// spellings returns a command, its arguments, flags and variables, and the same for the commands
// below it, in every spelling.
func spellings(command string, n *kong.Node) []string {
	all := []string{command}
	for i, argument := range n.Positional {
		all = append(all, fmt.Sprintf("%s <argument %d>", command, i+1))
		for word := range strings.FieldsSeq(strings.ReplaceAll(argument.Enum, ",", " ")) {
			all = append(all, command+" "+word)
		}
	}
	for _, f := range slices.Concat(n.AllFlags(false)...) {
		for _, name := range flagSpellings(f) {
			all = append(all, command+" "+name)
		}
	}
	for _, child := range n.Children {
		for _, name := range append([]string{child.Name}, child.Aliases...) {
			all = append(all, spellings(command+" "+name, child)...)
		}
	}
	if n.DefaultCmd != nil {
		all = append(all, spellings(command, n.DefaultCmd)...)
	}
	return all
}

func flagSpellings(f *kong.Flag) (all []string) {
	value := "="
	if f.IsBool() {
		value = ""
	}
	for _, name := range append([]string{f.Name}, f.Aliases...) {
		all = append(all, "--"+name+value)
	}
	if f.Short != 0 {
		all = append(all, "-"+string(f.Short))
	}
	for _, name := range f.Envs {
		all = append(all, "$"+name)
	}
	return all
}

func TestReleasedSettingsAreRead(t *testing.T) {
	const home = "HOME=/home/ann"
	usual, _, err := config.Load(config.Flags{}, []string{home})
	if err != nil {
		t.Fatal(err)
	}
	wantReleased(t, "setting", func(name string) bool {
		c, _, err := config.Load(config.Flags{}, []string{home, name + "=" + os.DevNull})
		return err != nil || !reflect.DeepEqual(c, usual)
	})
}

func TestReleasedVariablesReachAProgramOfPull(t *testing.T) {
	env, err := program.NewExec("/usr/bin/env", time.Hour, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := env.Deliver(t.Context(), pull.Delivery{Waited: true, Repeat: true, Superseded: 1,
		Request: webhook.Request{Method: "POST", Headers: [][2]string{{"Content-Type", "text/plain"}}}})
	if err != nil {
		t.Fatal(err)
	}
	wantReleased(t, "exec", func(name string) bool { return strings.Contains("\n"+string(answer.Body), "\n"+name+"=") })
}

// The installer changes the machine, so the test only reads it. A flag must be a pattern of a case
// statement, and a variable must be expanded.
func TestReleasedOptionsOfTheInstallerExist(t *testing.T) {
	script, err := os.ReadFile("../../install.sh")
	if err != nil {
		t.Fatal(err)
	}
	wantReleased(t, "installer", func(name string) bool {
		pattern := `(?m)^\s*(\S+ *\| *)*` + name + `( *\| *\S+)*\)`
		if variable, ok := strings.CutPrefix(name, "$"); ok {
			pattern = `(?m)^[^#\n]*\$\{?` + variable + `\b`
		}
		return regexp.MustCompile(pattern).Match(script)
	})
}
