package program

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"runtime"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/windows"

	"github.com/holdmail/holdmail/appliance/internal/runnable"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// resumeProcess stands in for ResumeThread, because package os keeps no handle of the first thread.
var resumeProcess = windows.NewLazySystemDLL("ntdll.dll").NewProc("NtResumeProcess")

// process is a program in a job object of its own, which also gets all that the program starts.
type process struct {
	cmd    *exec.Cmd
	kind   runnable.Kind
	job    windows.Handle
	policy policyWatcher
}

// newProcess returns the process that runs the program at path for a delivery. The caller calls close.
func newProcess(ctx context.Context, path string, d pull.Delivery) (*process, error) {
	file, kind, err := runnable.Find(path)
	if err != nil {
		return nil, err
	}
	cmd, err := command(ctx, file, kind, d)
	if err != nil {
		return nil, err
	}
	// With a hidden console of its own, the program opens no window, and a Ctrl-C for pull does not reach it.
	cmd.SysProcAttr.CreationFlags = windows.CREATE_NO_WINDOW | windows.CREATE_SUSPENDED
	job, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return nil, err
	}
	p := &process{cmd: cmd, kind: kind, job: job}
	if d.Hook.Order != "" { // the program must not finish an old event after the next pull has run a newer one
		p.setLimits(windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE)
	}
	return p, nil
}

func (p *process) setLimits(flags uint32) {
	var limits windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION
	limits.BasicLimitInformation.LimitFlags = flags
	var pin runtime.Pinner // the call takes the address as a number
	pin.Pin(&limits)
	defer pin.Unpin()
	// This fails only for a wrong handle.
	_, _ = windows.SetInformationJobObject(p.job, windows.JobObjectExtendedLimitInformation, uintptr(unsafe.Pointer(&limits)), uint32(unsafe.Sizeof(limits)))
}

// start lets the program run only when it is in the job, so that none of its processes is outside.
func (p *process) start() (wait func() error, err error) {
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	var errJoin error
	errHandle := p.cmd.Process.WithHandle(func(handle uintptr) { errJoin = p.join(handle) })
	if err := errors.Join(errHandle, errJoin); err != nil {
		_ = p.cmd.Process.Kill() // it has not run
		_ = p.cmd.Wait()
		return nil, err
	}
	return p.cmd.Wait, nil
}

func (p *process) join(handle uintptr) error {
	if err := windows.AssignProcessToJobObject(p.job, windows.Handle(handle)); err != nil {
		return err
	}
	if status, _, _ := resumeProcess.Call(handle); uint32(status) != 0 {
		return windows.NTStatus(status)
	}
	return nil
}

// terminate is kill: Windows has no signal that asks a program to end.
func (p *process) terminate() error { return p.kill() }

func (p *process) kill() error { return windows.TerminateJobObject(p.job, 1) }

// close leaves the processes in the job running.
func (p *process) close() {
	p.setLimits(0)
	_ = windows.CloseHandle(p.job)
}

// watch returns where the standard error of the program goes.
func (p *process) watch(log io.Writer) io.Writer { return io.MultiWriter(&p.policy, log) }

// explain adds the cause to a failure if it is the execution policy. That remains a failed try, since a script that
// quotes its sender can print the same words.
func (p *process) explain(failure error) error {
	if p.kind == runnable.PowerShell && p.policy.refused.Load() {
		return fmt.Errorf("%w: the execution policy of PowerShell refuses the script; %s", failure, runnable.AllowScripts)
	}
	return failure
}

// policyWatcher looks for the help page that PowerShell names, in each language, when it refuses a script.
type policyWatcher struct {
	text    []byte // without white space, since PowerShell wraps its lines within a word
	refused atomic.Bool
}

func (w *policyWatcher) Write(p []byte) (int, error) {
	const enough = 2 << 10 // the refusal comes first
	if len(w.text) < enough {
		w.text = append(w.text, bytes.Join(bytes.Fields(p), nil)...)
		w.refused.Store(bytes.Contains(w.text, []byte("about_Execution_Policies")))
	}
	return len(p), nil
}
