package hookcmd

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// run parses and runs a command below hook, for the files of the folder.
func (f hookFolder) run(args ...string) error {
	var commands Hooks
	line, err := kong.Must(&commands, cli.Spellings(), kong.Vars(HelpVariables())).Parse(append(args, "--hooks", f.hooks, "--state", filepath.Dir(f.hooks)))
	if err != nil {
		return err
	}
	line.BindTo(f.t.Context(), (*context.Context)(nil))
	return line.Run()
}

func (f hookFolder) mustRun(args ...string) {
	f.t.Helper()
	if err := f.run(args...); err != nil {
		f.t.Fatalf("%q: %v", args, err)
	}
}

func (f hookFolder) wantFile(want string) {
	f.t.Helper()
	if got, err := os.ReadFile(f.hooks); err != nil || string(got) != want {
		f.t.Errorf("the file has %q, %v\nwant %q", got, err, want)
	}
}

// newHomeWithHooks returns a folder with a hooks file, and keeps the settings of the user from the test.
func newHomeWithHooks(t *testing.T, text string) hookFolder {
	installedtest.SetHome(t.Setenv, t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", "")
	return newHookFolder(t, text)
}

func TestSetChangesOnlyWhatItNames(t *testing.T) {
	const before, after = "# mine\n  a id ", "  # my \"note\"\nb   other DEADLINE=3s"
	f := newHomeWithHooks(t, before+"to=http://one to=http://two verify=github if=x=1 if=y=2"+after)
	for _, step := range []struct{ args, want string }{
		{"--timeout|10m|--on|push,release|--on|ping", "to=http://one to=http://two verify=github on=push,release,ping if=x=1 if=y=2 timeout=10m"},
		{"--to|3000|--on|push|--if|a.b=x,y #1|--if|c=é", `to=http://127.0.0.1:3000 verify=github on=push if="a.b=x,y #1" if=c=é timeout=10m`},
		{"--unset|if,Timeout|--unset|to|--order|strict", "verify=github on=push order=strict"},
		{"--deadline|3s|--paths|/a/|--ready|405|--unset|on,verify,order", "deadline=3s paths=/a/ ready=405"},
		{"--unset|deadline,ready|--paths|/b/", "paths=/b/"},
	} {
		f.mustRun(append([]string{"set", "a"}, strings.Split(step.args, "|")...)...)
		f.wantFile(before + step.want + after)
	}
}

func TestARefusedChangeLeavesTheFileAndTheSecret(t *testing.T) {
	const text = "a id verify=github on=push\n"
	f := newHomeWithHooks(t, text)
	f.mustRun("secret", "a", "--secret-file", f.write("first", "one"))
	t.Chdir(filepath.Dir(f.write("second", "two")))
	for args, want := range map[string]string{
		"set a": "want an option", "set b --order latest": "has no hook", "remove b": "has no hook", "set a --order newest": "strict or latest",
		"set a --unset colour": "unknown option", "set a --unset on --on ping": "leave out --unset", "set a --unset verify": "--on needs --verify",
		"set a --verify twilio --secret-file second": "--on cannot be used with twilio, which names no type", "secret a --verify twilio --secret-file second": "names no type",
		"set a --verify gitlab --secret-file missing": "missing", "set a --if ref": "--if: want a field", "set a --timeout 10": "--timeout",
		"set a --unset on,verify --secret-file second": "needs --verify", "new c --on push": "--on needs --verify",
		"new a --verify github --secret-file second": "already has", "secret a --relay https://relay..example --secret-file second": "--relay: want a URL",
		"set a --relay https://relay..example": "--relay: want a URL", "new c --relay https://relay..example": "--relay: want a URL",
	} {
		if err := f.run(strings.Fields(args)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", args, err, want)
		}
		f.wantFile(text)
		f.wantSecret("a", "one")
	}
}

func TestAReplayNeedsEitherIDsOrASelection(t *testing.T) {
	one := []string{"1"}
	for _, r := range []hookReplay{{}, {Hook: "a"}, {IDs: one, Failed: true}, {IDs: one, Hook: "a"}} {
		if err := r.Validate(); err == nil || !strings.Contains(err.Error(), "want ids of deliveries") {
			t.Errorf("ids %q, hook %q, failed = %v: got %v, want an error", r.IDs, r.Hook, r.Failed, err)
		}
	}
}

func TestOnlyANewSenderNeedsANewSecret(t *testing.T) {
	f := newHomeWithHooks(t, "a id\n")
	f.mustRun("set", "a", "--verify", "github", "--secret-file", f.write("secret", "one"))
	f.mustRun("set", "a", "--verify", "GitHub", "--order", "latest")
	f.wantSecret("a", "one")
	f.mustRun("set", "a", "--verify", "twilio", "--relay", "https://relay.example", "--secret-file", f.write("secret", "two"))
	f.wantSecret("a", "two")
	f.wantFile("a id verify=twilio relay=https://relay.example order=latest\n")
}

func TestSetAndRemoveKeepTheEncoding(t *testing.T) {
	utf16LE := func(text string) string { return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00" }
	for _, save := range []func(string) string{
		func(text string) string { return "# caf\xe9\r\n" + text },
		func(text string) string { return "\ufeff" + text },
		utf16LE,
		func(text string) string { return "\xfe\xff\x00" + strings.Join(strings.Split(text, ""), "\x00") },
	} {
		f := newHomeWithHooks(t, save("a 1 # one\r\n# between\r\nb 2 # two\r\n"))
		f.mustRun("set", "a", "--order", "strict")
		f.mustRun("remove", "b")
		f.wantFile(save("a 1 order=strict # one\r\n# between\r\n"))
	}
}

func TestRemoveTakesOnlyItsOwnSecret(t *testing.T) {
	f := newHomeWithHooks(t, "a 1\nb 2\n")
	if err := errors.Join(f.setSecret("a", "one"), f.setSecret("b", "two")); err != nil {
		t.Fatal(err)
	}
	f.mustRun("remove", "a")
	f.wantFile("b 2 verify=github\n")
	f.wantSecret("b", "two")
	if paths.Exists(hookfile.SecretsFile(f.hooks, pull.Hook{Name: "a"})) {
		t.Error("the secret of the removed hook is still there")
	}
}

func TestCommandsAtTheSameTimeLoseNoChange(t *testing.T) {
	f := newHomeWithHooks(t, "a 1\n")
	var g sync.WaitGroup
	for i := range 8 {
		name := "h" + strconv.Itoa(i/2) // two commands want each name, and one gets it
		g.Go(func() { _ = f.run("new", name) })
	}
	for _, flag := range []string{"--order=strict", "--timeout=1m", "--deadline=3s", "--if=a=b"} {
		g.Go(func() {
			if err := f.run("set", "a", flag); err != nil {
				t.Error(err)
			}
		})
	}
	g.Wait()
	hooks, err := hookfile.Read(f.hooks)
	if err != nil || len(hooks) != 5 || hooks[0].Line() != "a 1 deadline=3s if=a=b order=strict timeout=1m" {
		t.Errorf("read %+v, %v; want a with four options, and four more hooks", hooks, err)
	}
}

// stderrOf returns what run writes to standard error.
func stderrOf(t *testing.T, run func()) string {
	t.Helper()
	f, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	defer func(before *os.File) { os.Stderr = before }(os.Stderr)
	os.Stderr = f
	run()
	text, err := os.ReadFile(f.Name())
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestAFilterWithSeveralValuesIsFound(t *testing.T) {
	for options, want := range map[string]string{
		"on=push if=ref=main if=a=b": "", `if=a,b=c\,d`: "", "on=push,release": "--on push,release", "on=issue*": "--on issue*",
		"on=push if=a=b if=ref=main,dev": "--if ref=main,dev", `if=a=b\\,c`: `--if a=b\\,c`,
	} {
		hooks, err := pull.ParseHooks(strings.NewReader("a 1 verify=github " + options))
		if err != nil {
			t.Fatal(err)
		}
		if got := wideFilter(hooks[0]); got != want {
			t.Errorf("%s: got %q, want %q", options, got, want)
		}
	}
}

func TestTheOptionsAreShownWithoutPasswords(t *testing.T) {
	h := pull.Hook{Name: "a", ID: "id", To: []string{"http://ann:secret@nas/{hook}"}, Order: "latest"}
	if got, want := optionsText(h), "to=http://ann:xxxxx@nas/{hook} order=latest"; got != want || !strings.Contains(h.To[0], "secret") {
		t.Errorf("got %s, and the hook has %s; want %s", got, h.To, want)
	}
}

func TestLikelyTyposInAFilterAreFound(t *testing.T) {
	for options, want := range map[string]string{
		"on=push if=ref=main,dev if=a=b=c order=latest": "", `if="a=b\, c"`: "", "order=strict": "",
		"order=latest": "no filter", `on="push release"`: "with commas", "if=ref=refs/heads/*": "use --match", "if=a==b": "one equals sign",
		"if=a=1,b=2": "repeat --if", `if="a=b, c"`: "begins with a space", "if=a=1 if=a=2": "names a field again",
		"on=push match=ref=v* unless=a=1 unless=a=2 order=latest": "", "match=a=v* match=a=w*": "names a field again", "unless=a=1,b=2": "repeat --unless",
		"unless=ref=^main$": "regular expression", "match=ref=refs/tags/v.*": "regular expression", "match=ref=refs/tags/v1.*": "",
	} {
		hooks, err := pull.ParseHooks(strings.NewReader("a 1 verify=github " + options))
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(doubtsOfFilter(hooks[0]), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", options, got, want)
		}
	}
}
