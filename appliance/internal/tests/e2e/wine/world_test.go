//go:build wine

// Package wine tests the program for Windows under Wine, against a relay and a wallet on Linux.
// "bash .ci/run --long wine" runs it, in the network of packaging/test/wine-root.
package wine

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/poll"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
	"github.com/holdmail/holdmail/appliance/internal/tests/testenv"
)

const (
	patience       = time.Minute // for one command
	windowsProgram = `C:\Program Files\hold mail\holdmail.exe`
)

var linuxProgram string

func TestMain(m *testing.M) {
	if os.Getenv("WINE_C") == "" {
		log.Fatal("run these tests with packaging/test/wine-root")
	}
	folder, err := os.MkdirTemp("", "holdmail-wine-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(folder)
	linuxProgram = filepath.Join(folder, "holdmail")
	build("linux", linuxProgram, "-ldflags", "-X github.com/holdmail/holdmail/appliance/internal/cli/installed.Root="+folder)
	build("windows", onDriveC(windowsProgram))
	testenv.Main(m)
}

func build(system, program string, flags ...string) {
	cmd := exec.Command("go", append(append([]string{"build", "-o", program}, flags...), "../../../../../cmd/holdmail")...)
	cmd.Env = append(os.Environ(), "GOOS="+system, "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		log.Fatalf("building for %s: %v\n%s", system, err, out)
	}
}

// onDriveC returns where a path of Windows is for the tests.
func onDriveC(path string) string {
	return os.Getenv("WINE_C") + strings.ReplaceAll(strings.TrimPrefix(path, "C:"), `\`, "/")
}

// computer runs the program for one user.
type computer struct {
	t       *testing.T
	program []string
	env     []string
	folder  string                   // of holdmail, in the form of the system, with a separator at its end
	here    func(path string) string // returns where a path of the computer is for the tests
}

func newLinux(t *testing.T) computer {
	home := t.TempDir()
	return computer{t, []string{linuxProgram}, []string{"HOME=" + home}, home + "/.config/holdmail/", func(path string) string { return path }}
}

// newWindows returns the one user of Wine, without any file of holdmail. The tests therefore run one after the other.
func newWindows(t *testing.T) computer {
	c := computer{t, []string{"wine", windowsProgram}, []string{"PATH=" + os.Getenv("PATH")}, `C:\users\root\AppData\Local\holdmail\`, onDriveC}
	t.Cleanup(func() { must(t, os.RemoveAll(c.here(c.folder))) })
	return c
}

func (c computer) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, c.program[0], append(c.program[1:], args...)...)
	cmd.Env = c.env
	cmd.WaitDelay = time.Second // a program that a killed command has started may keep its output open
	return cmd
}

func (c computer) try(args ...string) (stdout, stderr string, err error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	var out, errs bytes.Buffer
	cmd := c.command(ctx, args...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	err = cmd.Run()
	return out.String(), errs.String(), err
}

// run returns the output of a command that must succeed.
func (c computer) run(args ...string) string {
	c.t.Helper()
	out, errs, err := c.try(args...)
	if err != nil {
		c.t.Fatalf("holdmail %q: %v\n%s%s", args, err, out, errs)
	}
	return strings.TrimSpace(out)
}

// runUntil kills a command shortly after a moment has come, and returns its output and whether it was still running.
func (c computer) runUntil(moment <-chan struct{}, delay time.Duration, args ...string) (output string, killed bool) {
	c.t.Helper()
	var out, errs bytes.Buffer
	cmd := c.command(c.t.Context(), args...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	must(c.t, cmd.Start())
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	var err error
	select {
	case err = <-ended:
	case <-moment:
		time.Sleep(delay)
		cmd.Process.Kill() // it may have ended
		err = <-ended
	case <-time.After(patience):
		c.t.Fatalf("holdmail %q neither ends nor gets to the moment of its kill", args)
	}
	killed = cmd.ProcessState.ExitCode() < 0
	if err != nil && !killed {
		c.t.Fatalf("holdmail %q: %v\n%s", args, err, &errs)
	}
	return out.String(), killed
}

func (c computer) write(path string, data []byte) string {
	c.t.Helper()
	must(c.t, os.MkdirAll(filepath.Dir(c.here(path)), 0o700))
	must(c.t, os.WriteFile(c.here(path), data, 0o600))
	return path
}

// relay is a relay on Linux behind a proxy, which tells a test of the calls.
type relay struct {
	url     string
	address string
	watch   atomic.Pointer[func(*http.Request)]
}

// newRelay returns a relay that has its URL, and is not running yet.
func newRelay(t *testing.T) *relay {
	r := &relay{address: "127.0.0.1:" + porttest.Reserved(t)}
	proxy := proxytest.To("http://" + r.address)
	proxy.ErrorLog = log.New(t.Output(), "", 0)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, call *http.Request) {
		if watch := r.watch.Load(); watch != nil {
			(*watch)(call)
		}
		proxy.ServeHTTP(w, call)
	}))
	t.Cleanup(server.Close)
	t.Cleanup(server.CloseClientConnections) // the connection of a killed program can stay open within a request
	r.url = server.URL
	return r
}

func (r *relay) start(t *testing.T, settings ...string) *relay {
	pi := newLinux(t)
	_, port, _ := net.SplitHostPort(r.address)
	cmd := pi.command(t.Context(), "serve")
	cmd.Env = append(append(cmd.Env, "HOLDMAIL_DATA="+t.TempDir(), "ARCHON_BIND_ADDRESS=127.0.0.1", "ARCHON_DIDCOMM_PORT="+port,
		"HOLDMAIL_PAGE=off", "HOLDMAIL_RESOLVERS=key,peer"), settings...)
	cmd.Stderr = t.Output()
	must(t, cmd.Start())
	t.Cleanup(func() { cmd.Wait() })
	poll.Until(t, patience, func() (bool, string) {
		_, errs, err := pi.try("health", "http://"+r.address)
		return err == nil, errs
	})
	return r
}

// nextCall returns a channel that gets a value when a call with such a path arrives.
func (r *relay) nextCall(path string) <-chan struct{} {
	moment := make(chan struct{}, 1)
	r.watch.Store(new(func(call *http.Request) {
		if regexp.MustCompile(path).MatchString(call.URL.Path) {
			signal(moment)
		}
	}))
	return moment
}

func signal(moment chan<- struct{}) {
	select {
	case moment <- struct{}{}:
	default:
	}
}

func seeded(t *testing.T) *rand.Rand {
	seed, _ := strconv.ParseUint(os.Getenv("RAPID_SEED"), 10, 64) // 0 if it is not set
	t.Log(fmt.Sprint("RAPID_SEED=", seed))
	return rand.New(rand.NewPCG(seed, 0))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
