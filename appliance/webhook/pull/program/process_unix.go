//go:build unix

package program

import (
	"context"
	"io"
	"os"
	"os/exec"
	"syscall"

	"github.com/holdmail/holdmail/appliance/internal/orphans"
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

func (p *process) start() (wait func() error, err error) { return orphans.Start(p.cmd) }

func (p *process) terminate() error { return syscall.Kill(-p.cmd.Process.Pid, syscall.SIGTERM) }
func (p *process) kill() error      { return syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL) }

// Only Windows has something to do in these.

func (p *process) watch(log io.Writer) io.Writer { return log }
func (p *process) explain(failure error) error   { return failure }
func (p *process) close()                        {}
