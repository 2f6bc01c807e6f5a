//go:build linux

package command

import (
	"cmp"
	"crypto/tls"
	"errors"
	"log"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/tests/testenv"
)

// TestMain also runs as the holdmail of the scripts. Its machine is the folder that TEST_MACHINE names. Without that
// variable, it is a folder beside the temporary program, and never the real machine.
func TestMain(m *testing.M) {
	program, err := os.Executable()
	if err != nil {
		log.Fatal(err)
	}
	installed.Root = cmp.Or(os.Getenv("TEST_MACHINE"), program+"-machine")
	testscript.Main(suite{m}, map[string]func(){"holdmail": func() { Main("", "") }})
}

// suite runs the tests without the caller's settings. The holdmail of a script keeps those that the script gives it.
type suite struct{ *testing.M }

func (s suite) Run() int {
	testenv.Clear()
	return s.M.Run()
}

// These scripts need only Go and the base system.
func TestScripts(t *testing.T) { runScripts(t, "testdata/script") }

// runScripts runs the scripts in a folder. They use this program as a user does at a shell.
func runScripts(t *testing.T, folder string) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	goSettings := map[string]string{}
	for _, name := range []string{"GOCACHE", "GOMODCACHE", "GOFLAGS", "GOPROXY"} {
		goSettings[name] = goEnv(t, name)
	}
	machines := t.TempDir()
	testscript.RunT(flagChecker{t}, testscript.Params{
		Dir:                 folder,
		RequireUniqueNames:  true,
		RequireExplicitExec: true,
		Setup: func(env *testscript.Env) error {
			env.Values[proxyKey{}] = new(*proxy)
			env.Setenv("SOURCE", root)
			env.Setenv("GORACE", "atexit_sleep_ms=0") // or each command takes a second with the race detector
			env.Setenv("HOME", env.WorkDir)
			env.Setenv("TEST_MACHINE", filepath.Join(machines, filepath.Base(env.WorkDir)))
			env.Setenv("ARCHON_BIND_ADDRESS", "127.0.0.1")
			env.Setenv("ARCHON_DIDCOMM_PORT", porttest.Reserved(t))
			env.Setenv("OTHER_PORT", porttest.Reserved(t))                              // for scripts with two relays
			for _, name := range []string{"CLOSED1", "CLOSED2", "CLOSED3", "CLOSED4"} { // ports that refuse connections
				env.Setenv(name, porttest.ClosedPort(t))
			}
			for name, value := range goSettings {
				env.Setenv(name, value)
			}
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"ready": ready, "mode": mode, "sigterm": sigterm, "exits": exits, "expand": expand,
			"envelope": envelope, "holds": holds, "appears": appears, "certificate": certificate,
			"proxy": startProxy, "stalled": stalled, "program": startProgram, "hook": hook, "manager": manager,
		},
	})
}

// ready waits until the script's relay answers.
func ready(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) > 1 {
		ts.Fatalf("usage: ready [https]")
	}
	scheme := append(args, "http")[0]
	url := scheme + "://127.0.0.1:" + ts.Getenv("ARCHON_DIDCOMM_PORT") + "/health"
	anyone := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); <-tick.C {
		answer, err := anyone.Get(url)
		if err != nil {
			continue
		}
		answer.Body.Close()
		if answer.StatusCode == http.StatusOK {
			return
		}
	}
	ts.Fatalf("the relay is not ready after a minute")
}

// sigterm sends SIGTERM to all background programs, as a service manager does.
func sigterm(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 0 {
		ts.Fatalf("usage: sigterm")
	}
	for _, c := range ts.BackgroundCmds() {
		ts.Check(c.Process.Signal(syscall.SIGTERM))
	}
}

// mode checks the permissions of a file, in the form of ls.
func mode(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: mode drwx------ file")
	}
	stat, err := os.Stat(ts.MkAbs(args[1]))
	ts.Check(err)
	if got := stat.Mode().String(); got != args[0] {
		ts.Fatalf("%s is %s, want %s", args[1], got, args[0])
	}
}

// expand replaces the variables in a file by their values.
func expand(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: expand file")
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(os.Expand(ts.ReadFile(args[0]), ts.Getenv)), 0o600))
}

// exits runs a command and checks its exit code.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits code program [args...]")
	}
	code := 0
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		failed, ok := errors.AsType[*exec.ExitError](err)
		if !ok {
			ts.Fatalf("%v", err)
		}
		code = failed.ExitCode()
	}
	if strconv.Itoa(code) != args[0] {
		ts.Fatalf("ended with %d, want %s", code, args[0])
	}
}

func goEnv(t testing.TB, name string) string {
	t.Helper()
	out, err := exec.Command("go", "env", name).Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(out))
}
