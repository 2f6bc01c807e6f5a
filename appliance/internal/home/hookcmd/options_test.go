package hookcmd

import (
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// examples has a value for each option with a flag, as the hooks file has it.
func examples(t *testing.T) map[string]string {
	return map[string]string{
		"to": "http://one", "verify": "github", "on": "push", "if": "a=1", "order": "latest", "timeout": "10m",
		"deadline": "3s", "paths": "/a/", "ready": "405", "repeats": "withhold", "answer": "output",
		"dir": t.TempDir(), "env": "A=b, {c} #1", "match": "a=* *", "unless": "a=*[skip ci]*", "max-age": "2m",
	}
}

func TestTheTableTheFlagsAndTheDocsHaveTheSameOptions(t *testing.T) {
	_, list, _ := strings.Cut(new(pull.Hook).Unset("").Error(), "one of ")
	want := slices.DeleteFunc(slices.Sorted(strings.SplitSeq(list, ", ")), func(name string) bool { return name == "relay" })
	page, err := os.ReadFile("../../../../docs/webhooks-hooks.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "| flag | what it does |")
	table, _, _ = strings.Cut(table, "A hook without")
	documented := map[string]string{}
	for _, flag := range regexp.MustCompile("`--([a-z-]+) ").FindAllStringSubmatch(table, -1) {
		documented[flag[1]] = ""
	}
	for what, names := range map[string]map[string]string{"docs": documented, "examples": examples(t)} {
		if got := slices.Sorted(maps.Keys(names)); !slices.Equal(got, want) {
			t.Errorf("the %s have %q, want %q", what, got, want)
		}
	}
	if got := reflect.TypeFor[optionFlags]().NumField(); got != len(want) {
		t.Errorf("there are %d flags for the options %q", got, want)
	}
}

func TestEachFlagSetsAndUnsetsItsOption(t *testing.T) {
	for name, value := range examples(t) {
		line, args := "a id", []string{"set", "a", "--" + name, value}
		if name == "on" {
			line += " verify=github"
		}
		f := newHomeWithHooks(t, line+"\n")
		if name == "verify" {
			args = append(args, "--secret-file", f.write("secret", "one"))
		}
		f.mustRun(args...)
		f.mustRun(args...) // this replaces the value
		if strings.Contains(value, " ") {
			value = `"` + value + `"`
		}
		f.wantFile(line + " " + name + "=" + value + "\n")
		f.mustRun("set", "a", "--unset", name)
		f.wantFile(line + "\n")
	}
}

func TestAFolderIsSavedAsAFullPath(t *testing.T) {
	f, here := newHomeWithHooks(t, "a 1 to=http://server\n"), t.TempDir()
	t.Chdir(here)
	home, _ := os.UserHomeDir()
	for typed, want := range map[string]string{"my app": filepath.Join(here, "my app"), "~/app": filepath.Join(home, "app")} {
		said := stderrOf(t, func() { f.mustRun("set", "a", "--dir", typed) })
		if h, _, err := findHook(f.hooks, "a"); h.Dir != want || !strings.Contains(said, "no effect on a web server") {
			t.Errorf("--dir %s saves %q, %v, and says %q; want %s and a warning", typed, h.Dir, err, said, want)
		}
	}
}

func TestACommentIsNoTokenButATokenMayHaveAHash(t *testing.T) {
	for _, sender := range []string{"token", "hmac:X-Signature"} {
		f := newHomeWithHooks(t, "a 1\n")
		f.mustRun("set", "a", "--verify", sender, "--secret-file", f.write("secret", "#\n# for CI\n#a1 #b2\n"))
		f.wantSecret("a", "#a1 #b2")
	}
}
