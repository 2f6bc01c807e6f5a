package config

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
)

func TestNamesOfSettingsAreUnique(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range settings(new(Config)) {
		if seen[s.env] || seen[s.flag] {
			t.Errorf("%s is in the table twice", s)
		}
		seen[s.env], seen[s.flag] = true, true
	}
	if got, want := reflect.TypeOf(NewFlags().Plugins[0]).Elem().NumField(), len(settings(new(Config))); got != want {
		t.Errorf("%d flags, want %d", got, want)
	}
}

var update = flag.Bool("update", false, "write the settings to docs/settings.md")

// docs/settings.md contains the settings between two marks. The test keeps them equal to the
// program's.
func TestDocs(t *testing.T) {
	const file, begin, end = "../../docs/settings.md", "<!-- settings -->\n", "<!-- end of settings -->\n"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, found := strings.Cut(string(text), begin)
	got, after, ended := strings.Cut(rest, end)
	if !found || !ended {
		t.Fatalf("docs/settings.md does not contain the marks %q and %q", begin, end)
	}
	want := markdown()
	if *update {
		if err := os.WriteFile(file, []byte(before+begin+want+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if got != want {
		t.Errorf("docs/settings.md differs from the program's settings. To update it, run\n\tgo test ./appliance/config -run TestDocs -update\nIt must contain\n%s", want)
	}
}

// systemd/holdmail.env is installed as the settings file of the service. If it changed, dpkg would stop each upgrade of a
// relay with settings of its own, and offer to replace them. Its lines behind a # must stay true.
func TestTheInstalledSettingsFileStaysAsItWasReleased(t *testing.T) {
	text, err := os.ReadFile("../../systemd/holdmail.env")
	if sum := fmt.Sprintf("%x", sha256.Sum256(text)); err != nil || sum != "a03f2897e642f97161e7e91b282aaf0a942ee761de138f8d73ed5981031c534a" {
		t.Errorf("the file has the SHA-256 %s (%v), not that of d9ae65e", sum, err)
	}
	for _, variable := range Variables(strings.ReplaceAll(string(text), "\n#ARCHON", "\nARCHON")) {
		name, value, _ := strings.Cut(variable, "=")
		if s, _ := find(name); s.defaultValue != value {
			t.Errorf("the file has %s, but the default is %q", variable, s.defaultValue)
		}
	}
}

// markdown returns a section with a table for each group of settings.
func markdown() string {
	var b strings.Builder
	for _, g := range groups(new(Config)) {
		fmt.Fprintf(&b, "\n## %s\n\n%s", g.title, g.when)
		if g.page != "" {
			fmt.Fprintf(&b, " See [%s](%s).", g.page, g.page)
		}
		b.WriteString("\n\n| variable and flag | default | meaning | values |\n|---|---|---|---|\n")
		for _, s := range g.settings {
			defaultValue := ""
			if s.defaultValue != "" {
				defaultValue = "`" + s.defaultValue + "`"
			}
			fmt.Fprintf(&b, "| `%s` `--%s` | %s | %s | %s |\n", s.env, s.flag, defaultValue, s.help, s.want)
		}
	}
	b.WriteString("\n")
	return b.String()
}
