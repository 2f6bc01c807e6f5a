package settings

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

// newHome gives the test a home folder as its current one, with a text in pull.env.
func newHome(t *testing.T, settings string) (home string) {
	t.Helper()
	home = t.TempDir()
	installedtest.SetHome(t.Setenv, home)
	t.Setenv("XDG_CONFIG_HOME", "")
	t.Chdir(home)
	path, err := Settings{}.SettingsFile()
	if err == nil {
		err = errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(settings), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	return home
}

// command has the flags of holdmail pull that these tests set.
type command struct {
	Settings
	Relay string `env:"HOLDMAIL_PULL_RELAY"`
	Key   string `placeholder:"FILE" env:"HOLDMAIL_PULL_KEY"`
	State string `placeholder:"FOLDER" env:"HOLDMAIL_PULL_STATE"`
}

// parsePull returns a command with the settings of the home folder.
func parsePull(t *testing.T) (command, error) {
	var c command
	_, err := kong.Must(&c, cli.Spellings()).Parse([]string{"--relay", "https://relay.example"})
	return c, err
}

func TestAPathOfAnotherSystemStartsNoNewLedger(t *testing.T) {
	refused := 0
	for _, path := range []string{`C:\Users\ann\state`, `'C:\Users\ann'`, `C:/state`, `'\\nas\share\state'`, "/home/ann/state"} {
		newHome(t, "HOLDMAIL_PULL_STATE="+path+"\n")
		switch c, err := parsePull(t); {
		case err == nil && filepath.IsAbs(c.State):
		case err != nil && strings.Contains(err.Error(), "line 1") && strings.Contains(err.Error(), "another system"):
			refused++
		default:
			t.Errorf("%s: the folder is %s, %v; want a full path, or a refusal", path, c.State, err)
		}
	}
	if refused == 0 {
		t.Error("no path is refused")
	}
}

func TestCertificateVariablesWithoutEffectAreNamed(t *testing.T) {
	newHome(t, "SSL_CERT_FILE=~/ca.pem\n")
	t.Setenv("SSL_CERT_FILE", "") // for its cleanup
	os.Unsetenv("SSL_CERT_FILE")
	c, err := parsePull(t)
	if err != nil || (len(c.file.problems) == 0) != readsCertificateVariables {
		t.Errorf("problems: %v, %v", c.file.problems, err)
	}
}

func TestANameInTheEnvironmentIsReadLikeOneInTheFile(t *testing.T) {
	const name = "Https_Proxy"
	if got, want := []string{systemName(name) + "=a"}, envfile.Variables(name+"=a\n"); !slices.Equal(got, want) {
		t.Errorf("the environment has %q, want %q as from a file", got, want)
	}
}
