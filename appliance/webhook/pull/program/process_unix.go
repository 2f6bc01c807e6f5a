//go:build unix

package program

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"

	"github.com/holdmail/holdmail/appliance/internal/base/orphans"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

const variablesIgnoreCase = false

// process is a program in a process group of its own.
type process struct{ cmd *exec.Cmd }

// newProcess returns the process that runs the program at path for a delivery. The caller calls close.
func newProcess(ctx context.Context, path string, d pull.Delivery) (*process, error) {
	cmd := exec.CommandContext(ctx, path)
	cmd.Env = append(ownEnvironment(os.Environ()), environment(d)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return &process{cmd}, nil
}

func (p *process) start() (wait func() error, err error) {
	guard, dismiss := startGuard()
	waitForProgram, err := orphans.Start(p.cmd)
	if err != nil {
		dismiss()
		return nil, err
	}
	fmt.Fprintln(guard, p.cmd.Process.Pid)
	return func() error {
		defer dismiss()
		defer fmt.Fprintln(guard, "ended")
		return waitForProgram()
	}, nil
}

// guardScript reads the id of a process group, and ends that group if its input ends before a second line.
const guardScript = `read -r group || exit; read -r _ && exit; kill -s TERM -- "-$group" && sleep 1 && kill -s KILL -- "-$group"`

// startGuard starts a shell that ends a program if this process is killed. The program would otherwise finish an old
// event after the next pull has run a newer one. Without a shell there is no guard.
func startGuard() (input io.Writer, dismiss func()) {
	guard := exec.Command("/bin/sh", "-c", guardScript)
	guard.Dir, guard.SysProcAttr = "/", &syscall.SysProcAttr{Setsid: true}
	pipe, err := guard.StdinPipe()
	if err != nil {
		return io.Discard, func() {}
	}
	wait, err := orphans.Start(guard)
	if err != nil {
		return io.Discard, func() {}
	}
	return pipe, func() {
		pipe.Close()
		_ = wait() // its exit code says nothing
	}
}

func (p *process) terminate() error { return syscall.Kill(-p.cmd.Process.Pid, syscall.SIGTERM) }
func (p *process) kill() error      { return syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL) }

// The methods watch, explain and close do something only on Windows.

func (p *process) watch(log io.Writer) io.Writer { return log }
func (p *process) explain(failure error) error   { return failure }
func (p *process) close()                        {}
