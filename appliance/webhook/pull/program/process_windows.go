package program

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/windows"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/hooks/runnable"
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
	p.setLimits(windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE) // the program must not finish an old event after the next pull has run a newer one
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

// explain adds the cause to a failure if it is the execution policy. It still counts as a failed try, since a script
// that echoes its input could print the same text.
func (p *process) explain(failure error) error {
	if p.kind == runnable.PowerShell && p.policy.refused.Load() {
		return fmt.Errorf("%w: the execution policy of PowerShell refuses the script; %s", failure, runnable.AllowScripts)
	}
	return failure
}

// policyWatcher looks for the help page that PowerShell names, in each language, when it refuses a script.
type policyWatcher struct {
	text    []byte // it has no white space, since PowerShell wraps its lines within a word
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

const (
	variablesIgnoreCase = true
	maxVariableChars    = 32767 // the limit includes the zero at the end
)

// command returns the command that runs a file for a delivery. It takes interpreters from the system's own folder,
// whatever PATH and COMSPEC say.
func command(ctx context.Context, file string, kind runnable.Kind, d pull.Delivery) (*exec.Cmd, error) {
	system, err := windows.GetSystemDirectory()
	if err != nil {
		return nil, err
	}
	var cmd *exec.Cmd
	attributes, variables := &syscall.SysProcAttr{}, environment(d)
	switch kind {
	case runnable.Binary:
		cmd = exec.CommandContext(ctx, file)
	case runnable.PowerShell:
		cmd = exec.CommandContext(ctx, filepath.Join(system, `WindowsPowerShell\v1.0\powershell.exe`), "-NoProfile", "-NonInteractive", "-File", file)
	default:
		// No quoting protects a % in the path, but cmd does not expand what comes out of a variable. /d leaves out the commands in
		// the registry, /q keeps the lines of the file out of the response, and /v:off keeps ! literal.
		cmd = exec.CommandContext(ctx, filepath.Join(system, "cmd.exe"))
		attributes.CmdLine = `cmd.exe /d /q /v:off /s /c ""%HOLDMAIL_BATCH_FILE%""`
		variables = append(slices.DeleteFunc(variables, isUnsafeForBatch), "HOLDMAIL_BATCH_FILE="+file)
	}
	if slices.ContainsFunc(variables, func(variable string) bool { return len(variable) >= maxVariableChars }) {
		return nil, syscall.E2BIG
	}
	cmd.SysProcAttr, cmd.Env = attributes, append(withoutModulesOfPwsh(ownEnvironment(os.Environ())), variables...)
	return cmd, nil
}

var (
	// pwshHome matches the modules of PowerShell 7 itself, where its installer or the Store puts them.
	pwshHome = lazy.Regexp(`(?i)\\(PowerShell\\\d[^\\]*|Microsoft\.PowerShell[^\\]*)\\Modules\\?$`)
	// pwshAddOns matches the modules that a user or an administrator has installed for PowerShell 7.
	pwshAddOns = lazy.Regexp(`(?i)\\PowerShell\\Modules\\?$`)
)

// withoutModulesOfPwsh takes the folders out of PSModulePath that PowerShell 7 adds for the programs that it starts.
// Windows PowerShell would find those modules before its own, and cannot load them. PowerShell 7 adds them again by itself.
func withoutModulesOfPwsh(variables []string) []string {
	for i, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		folders := strings.Split(value, ";")
		if !strings.EqualFold(name, "PSModulePath") || !slices.ContainsFunc(folders, isPwshHome) {
			continue
		}
		folders = slices.DeleteFunc(folders, func(folder string) bool { return isPwshHome(folder) || pwshAddOns().MatchString(folder) })
		if len(folders) == 0 {
			return slices.Delete(variables, i, i+1)
		}
		variables[i] = name + "=" + strings.Join(folders, ";")
	}
	return variables
}

func isPwshHome(modules string) bool {
	if pwshHome().MatchString(modules) {
		return true
	}
	if len(filepath.VolumeName(modules)) != len("C:") {
		return false // a share that is offline would delay each delivery
	}
	_, err := os.Stat(filepath.Join(modules, `..\pwsh.dll`)) // an archive can be unpacked anywhere
	return err == nil
}

// plainValue has no character with a meaning for cmd.
var plainValue = lazy.Regexp(`^[\w.:~-]+$`)

// isUnsafeForBatch reports whether a variable may contain untrusted input. cmd puts a variable into a line before it
// parses the line, so a value such as x&ver runs a command. The id comes from the relay, so values are checked too.
func isUnsafeForBatch(variable string) bool {
	name, value, _ := strings.Cut(variable, "=")
	own := []string{"HOLDMAIL_HOOK", "HOLDMAIL_DELIVERY_ID", "HOLDMAIL_RECEIVED_AT", "HOLDMAIL_REPEAT", "HOLDMAIL_SUPERSEDED"}
	return !slices.Contains(own, name) || !plainValue().MatchString(value)
}
