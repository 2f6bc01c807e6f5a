//go:build slow

package tornet

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/poll"
)

// Process is a running Tor process.
type Process struct {
	Dir  string // its folder, with torrc and log in it
	cmd  *exec.Cmd
	done chan struct{} // closed once the process has ended
}

// Run runs a Tor in the folder dir with the lines torrc.
func Run(dir, torrc string) (*Process, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "torrc")
	if err := os.WriteFile(file, []byte(torrc+"Log notice file "+filepath.Join(dir, "log")+"\n"), 0o600); err != nil {
		return nil, err
	}
	return RunFile(file)
}

// RunFile runs a Tor with an existing torrc, in the folder of that file.
func RunFile(file string) (*Process, error) {
	r := &Process{Dir: filepath.Dir(file), done: make(chan struct{})}
	r.cmd = exec.Command("tor", torArgs(file)...)
	r.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := r.cmd.Start(); err != nil {
		return nil, err
	}
	go func() { r.cmd.Wait(); close(r.done) }()
	return r, nil
}

// torArgs returns the arguments that make Tor read file and ignore the settings of
// the machine's own Tor.
func torArgs(file string) []string {
	return []string{"--quiet", "--ignore-missing-torrc", "--defaults-torrc", file + ".none", "-f", file}
}

// Stop kills this Tor process.
func (r *Process) Stop() {
	r.cmd.Process.Kill()
	<-r.done
}

// Log returns the log of the process.
func (r *Process) Log() string {
	text, err := os.ReadFile(filepath.Join(r.Dir, "log"))
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// AwaitHost returns the name of the onion service in a folder, once Tor has joined
// the network.
func (r *Process) AwaitHost(t testing.TB, service string) (host string) {
	t.Helper()
	poll.Until(t, 3*time.Minute, func() (bool, string) {
		select {
		case <-r.done:
			t.Fatalf("tor ended: %v\n%s", r.cmd.ProcessState, r.Log())
		default:
		}
		name, err := os.ReadFile(filepath.Join(service, "hostname"))
		host = strings.TrimSpace(string(name))
		return err == nil && strings.Contains(r.Log(), "Bootstrapped 100%"), r.Log()
	})
	return host
}
