package hookcmd

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// hookFolder is a folder with a hooks file, for the commands that change it.
type hookFolder struct {
	t     *testing.T
	hooks string
}

func newHookFolder(t *testing.T, text string) hookFolder {
	f := hookFolder{t: t, hooks: filepath.Join(t.TempDir(), "hooks")}
	f.write("hooks", text)
	return f
}

func (f hookFolder) write(name, text string) (path string) {
	path = filepath.Join(filepath.Dir(f.hooks), name)
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		f.t.Fatal(err)
	}
	return path
}

func (f hookFolder) flags() changeFlags {
	return changeFlags{Hooks: f.hooks, State: filepath.Dir(f.hooks)}
}

func (f hookFolder) secret(text string) secretFlag { return secretFlag{f.write("secret", text)} }

func (f hookFolder) add(name, secret string, to ...string) error {
	return hookNew{Name: name, To: to, Verify: "github", secretFlag: f.secret(secret), changeFlags: f.flags()}.Run(f.t.Context())
}

func (f hookFolder) setSecret(name, secret string) error {
	return hookSecret{Name: name, Verify: "github", secretFlag: f.secret(secret), changeFlags: f.flags()}.Run(f.t.Context())
}

// wantSecret fails the test unless the file of a hook has this secret.
func (f hookFolder) wantSecret(name, want string) {
	f.t.Helper()
	if got, err := hookfile.ReadSecrets(f.hooks, pull.Hook{Name: name, Verify: "github"}); err != nil || !slices.Equal(got, []string{want}) {
		f.t.Errorf("the secrets of %s are %q, %v; want %q", name, got, err, want)
	}
}

func TestAPathWithSpacesIsAProgramOnlyIfItExists(t *testing.T) {
	f := newHookFolder(t, "first id")
	to := "exec:" + f.write("on push #1, é.bat", "")
	if err := f.add("a", "one", to+" --with arguments"); err == nil || !strings.Contains(err.Error(), "no arguments") {
		t.Errorf("with arguments: %v", err)
	}
	if err := (hookReplay{Failed: true, To: to + " --with arguments"}).Validate(); err == nil {
		t.Error("hook replay takes arguments")
	}
	if err := errors.Join(f.add("a", "one", to), hookReplay{Failed: true, To: to}.Validate()); err != nil {
		t.Fatal(err)
	}
	if hooks, err := hookfile.Read(f.hooks); err != nil || len(hooks) != 2 || !slices.Equal(hooks[1].To, []string{to}) {
		t.Errorf("read %+v, %v", hooks, err)
	}
}

func TestAChangedLineKeepsItsPathAndItsComment(t *testing.T) {
	line := `  a id to=exec:"` + filepath.Join(t.TempDir(), "b #1 #2") + `"`
	f := newHookFolder(t, line+"  # mine # too\n")
	if err := f.setSecret("a", "one"); err != nil {
		t.Fatal(err)
	}
	if got, _ := os.ReadFile(f.hooks); string(got) != line+" verify=github  # mine # too\n" {
		t.Errorf("the file has %q", got)
	}
}

func TestASecretArrivesAsPowerShellSavesIt(t *testing.T) {
	for _, saved := range []string{"é1\r\n", "\ufeffé1\r\n", "\xff\xfe\xe9\x001\x00\r\x00\n\x00"} {
		f := newHookFolder(t, "")
		if err := f.add("a", saved); err != nil {
			t.Fatal(err)
		}
		f.wantSecret("a", "é1")
	}
}
