//go:build !linux

package homecmd

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
	"github.com/holdmail/holdmail/appliance/internal/home/pullcmd"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
)

func TestSetupWritesOnlyAServiceThatCanStart(t *testing.T) {
	newHome(t)
	wantSetup := func(want string) {
		t.Helper()
		var commands struct {
			Setup Setup        `cmd:""`
			Pull  pullcmd.Pull `cmd:""`
		}
		line, err := kong.Must(&commands, cli.Spellings(), kong.Vars{"state": settings.ShownState}).Parse([]string{"setup", "--pull"})
		if err == nil {
			err = line.Run()
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) || service.IsDefined() != (err == nil) {
			t.Fatalf("got %v, and a definition = %v; want %q", err, service.IsDefined(), want)
		}
		if strings.HasSuffix(service.RestartCommand(), "setup --pull") == (err == nil) {
			t.Errorf("the advice is %s", service.RestartCommand())
		}
	}
	t.Setenv(settings.RelayVariable, "https://relay.example")
	wantSetup(settings.RelayVariable)
	if err := (Pair{}).saveRelay("https://relay.example"); err != nil {
		t.Fatal(err)
	}
	wantSetup("holdmail pair")
	if err := (Pair{}).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	wantSetup("holdmail hook new")
	hooks, _ := settings.Settings{}.HooksFile("")
	if err := os.WriteFile(hooks, []byte("app secret-id\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	wantSetup("")
	if file, _ := service.File(); !strings.Contains(service.RestartCommand(), service.TurnOnCommand(file)) {
		t.Errorf("%s does not start a service that was never turned on", service.RestartCommand())
	}
}

func TestTheServiceLogsItsLastError(t *testing.T) {
	newHome(t)
	code := AsService(t.Context(), func(context.Context) int { return cli.Fail(errors.New("a wrong setting")) })
	log, _ := serviceLog()
	if text, err := os.ReadFile(string(log)); code != cli.ExitFailed || !strings.HasSuffix(string(text), "a wrong setting\n") {
		t.Errorf("exit code %d, and the log is %q, %v", code, text, err)
	}
}

// newHome gives the test an empty home folder as its current one.
func newHome(t *testing.T) {
	home := t.TempDir()
	installedtest.SetHome(t.Setenv, home)
	t.Setenv("XDG_CONFIG_HOME", "")
	t.Chdir(home)
}
