package e2e

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// relay is one holdmail. Its data folder and port stay the same over all starts,
// stops and kills.
type relay struct {
	Dir string   // the data folder, with holdmail.db in it
	URL string   // such as http://127.0.0.1:port
	Env []string // NAME=value, read at each start; the last value of a name counts
	Run []string // the command; tests of memory replace the default with binary

	trust  *tls.Config // the trusted authorities; nil is plain HTTP
	client *http.Client
	cmd    *exec.Cmd     // the last process started
	log    *output       // what that process wrote
	exited chan struct{} // closed once it has ended
	starts int32         // number of processes so far; atomic
}

// newRelay returns a relay that is not started yet. The settings env (NAME=value)
// are added to those that every test needs.
func newRelay(t testing.TB, env ...string) *relay {
	t.Helper()
	watchSource()
	port := porttest.Reserved(t)
	r := &relay{
		Dir:    t.TempDir(),
		URL:    "http://127.0.0.1:" + port,
		Run:    []string{tested},
		client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true}},
	}
	r.Env = append([]string{
		"ARCHON_BIND_ADDRESS=127.0.0.1",
		"ARCHON_DIDCOMM_PORT=" + port,
		"ARCHON_GATEKEEPER_URL=http://" + porttest.Closed(t), // does not answer
		"HOLDMAIL_RATE_LIMIT=off",                            // all tests have the same source
	}, env...)
	return r
}

// startRelay starts a relay and returns once it accepts deposits. It ends with the
// test.
func startRelay(t testing.TB, env ...string) *relay {
	t.Helper()
	r := newRelay(t, env...)
	r.start(t)
	return r
}

// start runs the binary and returns once the relay accepts deposits.
func (r *relay) start(t testing.TB) {
	t.Helper()
	r.launch(t)
	r.await(t, http.StatusOK)
}

// launch runs the binary and returns once /health has any answer.
func (r *relay) launch(t testing.TB) {
	t.Helper()
	r.spawn(t)
	r.await(t, 0)
}

// spawn runs the binary and does not wait until it is ready.
func (r *relay) spawn(t testing.TB) {
	t.Helper()
	atomic.AddInt32(&r.starts, 1)
	r.log = &output{}
	r.cmd = exec.Command(r.Run[0], append(slices.Clone(r.Run[1:]), "serve")...)
	r.cmd.Env = append([]string{"HOLDMAIL_DATA=" + r.Dir}, r.Env...)
	r.cmd.Stdout, r.cmd.Stderr = r.log, r.log
	r.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := r.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	cmd, log, exited := r.cmd, r.log, make(chan struct{})
	go func() { cmd.Wait(); close(exited) }()
	r.exited = exited
	t.Cleanup(func() {
		cmd.Process.Kill()
		<-exited
		if strings.Contains(log.String(), "DATA RACE") {
			t.Errorf("holdmail has a data race:\n%s", log)
		}
	})
}

// await polls /health until it answers status, or anything if status is 0. It fails
// the test after a minute, or when the process ends.
func (r *relay) await(t testing.TB, status int) {
	t.Helper()
	eventually(t, time.Minute, func() (bool, string) {
		select {
		case <-r.exited:
			t.Fatalf("holdmail ended before it answered: %v\n%s", r.cmd.ProcessState, r.log)
		default:
		}
		a, err := r.call(http.MethodGet, "/health", "", nil)
		if err != nil {
			return false, fmt.Sprintf("%v\n%s", err, r.log)
		}
		return status == 0 || a.Status == status, fmt.Sprintf("/health is %d %s, want %d\n%s", a.Status, a.Body, status, r.log)
	})
}

// logs fails the test unless the log of the relay soon has text. An answer may come before what the relay
// logs about it.
func (r *relay) logs(t testing.TB, text string) {
	t.Helper()
	eventually(t, time.Minute, func() (bool, string) {
		return strings.Contains(r.log.String(), text), fmt.Sprintf("the log does not have %q:\n%s", text, r.log)
	})
}

// stop sends SIGTERM and fails the test unless the relay exits with 0 within half a
// minute. The relay allows running requests eight seconds.
func (r *relay) stop(t testing.TB) {
	t.Helper()
	r.client.CloseIdleConnections()
	if err := r.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatalf("stopping: %v\n%s", err, r.log)
	}
	select {
	case <-r.exited:
	case <-time.After(30 * time.Second):
		t.Fatalf("still running half a minute after SIGTERM\n%s", r.log)
	}
	if code := r.cmd.ProcessState.ExitCode(); code != 0 {
		t.Fatalf("ended with %d after SIGTERM, want 0\n%s", code, r.log)
	}
}

// kill kills the relay and returns once the process has ended.
func (r *relay) kill(t testing.TB) {
	t.Helper()
	if err := r.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		t.Fatalf("killing: %v\n%s", err, r.log)
	}
	<-r.exited
	r.client.CloseIdleConnections()
}

// command runs a command of holdmail for the relay on its machine.
func (r *relay) command(args ...string) *exec.Cmd {
	all := append(slices.Clone(r.Run), args...)
	cmd := exec.Command(all[0], all[1:]...)
	cmd.Env = append(append(os.Environ(), "HOLDMAIL_DATA="+r.Dir), r.Env...)
	return cmd
}

func mustRun(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd.Args, err, out)
	}
	return string(out)
}
