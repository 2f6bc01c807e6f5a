package e2e

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// process is a program that a test starts, kills and starts again.
type process struct {
	command func() *exec.Cmd // returns a new one for each start

	cmd    *exec.Cmd
	log    *output       // of the last start
	exited chan struct{} // closed once the process has ended
}

// spawn starts the program and does not wait until it is ready. The program ends
// with the test.
func (p *process) spawn(t testing.TB) {
	t.Helper()
	p.cmd, p.log = p.command(), &output{}
	p.cmd.Stdout, p.cmd.Stderr = p.log, p.log
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	cmd, log, exited := p.cmd, p.log, make(chan struct{})
	go func() { cmd.Wait(); close(exited) }()
	p.exited = exited
	t.Cleanup(func() {
		cmd.Process.Kill()
		<-exited
		if strings.Contains(log.String(), "DATA RACE") {
			t.Errorf("a data race:\n%s", log)
		}
	})
}

// kill kills the program.
func (p *process) kill(t testing.TB) {
	t.Helper()
	if err := p.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		t.Fatalf("killing: %v\n%s", err, p.log)
	}
	<-p.exited
}

// stop sends SIGTERM and fails the test unless the program exits with 0 within half
// a minute.
func (p *process) stop(t testing.TB) {
	t.Helper()
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatalf("stopping: %v\n%s", err, p.log)
	}
	select {
	case <-p.exited:
	case <-time.After(30 * time.Second):
		t.Fatalf("still running half a minute after SIGTERM\n%s", p.log)
	}
	if code := p.cmd.ProcessState.ExitCode(); code != 0 {
		t.Fatalf("ended with %d after SIGTERM, want 0\n%s", code, p.log)
	}
}

// alive fails the test if the program has ended.
func (p *process) alive(t testing.TB) {
	t.Helper()
	select {
	case <-p.exited:
		t.Fatalf("ended by itself: %v\n%s", p.cmd.ProcessState, p.log)
	default:
	}
}

// writeProgram writes a file that can be run at once. A child that a parallel test forked meanwhile would hold it open
// for writing until its exec, and running it would fail with "text file busy".
func writeProgram(path string, content []byte) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return os.WriteFile(path, content, 0o755)
}
