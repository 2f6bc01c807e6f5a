package program

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/runnable"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/appliance/internal/hooks/timelimit"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// Exit codes of a program that Exec runs, from sysexits.h. Each other code above 0 is a failure.
const (
	exitRefused = 65 // EX_DATAERR: the request is wrong, and another try would not help
	exitNotNow  = 75 // EX_TEMPFAIL
)

// Exit codes of env if it cannot start an interpreter.
const (
	exitCannotRun = 126
	exitNotFound  = 127
)

const (
	maxStderrBytes = 64 << 10        // how much of a program's standard error goes to the log for one delivery
	endGrace       = 5 * time.Second // how long a program has to end after SIGTERM
	// outputGrace is how long a process such as tee has to pass on the last output of a program that has ended.
	outputGrace = 250 * time.Millisecond
)

// Exec is a Handler that runs a program for each delivery.
type Exec struct {
	path    string
	timeout time.Duration
	log     io.Writer
}

// NewExec returns a Handler that runs the program at path, without arguments and without a shell. The
// program may take as long as timeout, unless its hook has another; 0 means DefaultTimeout. What it writes to its
// standard error goes to log, and to the Stderr of the delivery.
//
// On Windows, cmd runs a .bat or .cmd file, and Windows PowerShell a .ps1 file.
func NewExec(path string, timeout time.Duration, log io.Writer) (*Exec, error) {
	if err := target.CheckCommand(path); err != nil {
		return nil, err
	}
	return &Exec{path: path, timeout: timeout, log: log}, nil
}

// String returns the path of the program.
func (e *Exec) String() string { return e.path }

// CheckStart returns an error with the cause if the program's file shows that it cannot start with the folder and the
// variables of a hook. It does not run the file. The error is errors.ErrUnsupported if this kind of program does not
// support them.
func (e *Exec) CheckStart(h pull.Hook) error {
	searchPath := cmp.Or(runnable.SearchPathIn(h.Env), runnable.SearchPath())
	return cmp.Or(runnable.WithRemedy(runnable.CheckOptions(e.path, h.Dir, h.Env)), runnable.WithRemedy(runnable.Check(e.path, searchPath)))
}

// Deliver runs the program with the body as its standard input, and the rest of the request in its environment. Its exit
// code becomes the status of the response, and its standard output the body. A pull.Pull passes that body on to the sender
// only as pull.Hook.Answer says.
//
// When the time is over, or ctx ends, all processes of the program's group get SIGTERM, and five seconds later SIGKILL. If
// the program exits in time, its background processes keep running. Time in which the computer sleeps does not count.
// The processes also end when this one is killed while the program runs.
//
// On Windows the processes are killed at once. A batch file gets nothing of the request in its environment, since cmd runs
// what a variable contains.
func (e *Exec) Deliver(ctx context.Context, d pull.Delivery) (webhook.Response, error) {
	timeout := cmp.Or(d.Hook.Timeout, e.timeout, DefaultTimeout(target.OfCommand(e.path), d.Hook))
	ctx, stop := timelimit.Start(ctx, timeout)
	defer stop()
	output := &bytes.Buffer{}
	variables, err := e.variables(d)
	if err != nil {
		return webhook.Response{}, err
	}
	p, err := newProcess(ctx, e.path, d)
	if err != nil {
		return webhook.Response{}, startError(cmp.Or(e.CheckStart(d.Hook), err))
	}
	defer p.close()
	cmd := p.cmd
	cmd.Dir, cmd.Env, cmd.WaitDelay = d.Hook.Dir, append(cmd.Env, variables...), endGrace
	streams, err := newStreams(cmd, tee(output, maxAnswerBytes+1, d.Stdout), p.watch(e.stderr(d)))
	if err != nil {
		return webhook.Response{}, startError(err)
	}
	var stopped time.Time
	cmd.Cancel = func() error {
		stopped = time.Now()
		return p.terminate()
	}
	wait, err := p.start()
	if err != nil {
		streams.close()
		if timelimit.IsOver(ctx) {
			return webhook.Response{}, timelimit.Error("start", timeout, d.Hook.Name)
		}
		return webhook.Response{}, startError(cmp.Or(e.CheckStart(d.Hook), err))
	}
	streams.begin(d.Request.Body)
	err = wait()
	if stopped.IsZero() {
		streams.end(outputGrace)
	} else {
		streams.end(endGrace - time.Since(stopped))
		_ = p.kill() // this ends the processes that have ignored SIGTERM
	}
	timedOut := !stopped.IsZero() && timelimit.IsOver(ctx)
	code := cmd.ProcessState.ExitCode()
	if d.Exited != nil && code >= 0 && stopped.IsZero() {
		d.Exited(code)
	}
	switch {
	case code == 0:
		if timedOut {
			fmt.Fprintf(e.stderr(d), "holdmail: exit code 0 after SIGTERM counts as accepted, but %v\n", timelimit.Error("end", timeout, d.Hook.Name))
		}
		return programAnswer(http.StatusOK, output.Bytes()), nil
	case timedOut:
		return webhook.Response{}, timelimit.Error("end", timeout, d.Hook.Name)
	case !stopped.IsZero():
		return webhook.Response{}, fmt.Errorf("the program was stopped: %w", ctx.Err())
	case code == exitRefused:
		return programAnswer(http.StatusBadRequest, output.Bytes()), nil
	case code == exitNotNow:
		return webhook.Response{Status: http.StatusServiceUnavailable}, nil
	default:
		return webhook.Response{}, e.exitError(d.Hook, code, p.explain(err))
	}
}

// variables returns the variables that the hook sets for a delivery, if the program can start with them.
func (e *Exec) variables(d pull.Delivery) ([]string, error) {
	if err := runnable.WithRemedy(runnable.CheckOptions(e.path, d.Hook.Dir, d.Hook.Env)); err != nil {
		return nil, startError(err)
	}
	return hookEnvironment(d.Hook, d.Request)
}

// stderr returns where the standard error of a program goes. The log gets its start, and the delivery all of it.
func (e *Exec) stderr(d pull.Delivery) io.Writer { return tee(e.log, maxStderrBytes, d.Stderr) }

// tee returns a writer that passes the first bytes on to start, and all bytes to whole, unless that is nil.
func tee(start io.Writer, bytes int64, whole io.Writer) io.Writer {
	limited := &limitedWriter{to: start, left: bytes}
	if whole == nil {
		return limited
	}
	return io.MultiWriter(&limitedWriter{to: whole, left: math.MaxInt64}, limited)
}

// exitError returns the error for a program that has failed. The failure may come from env, or from the interpreter.
func (e *Exec) exitError(h pull.Hook, code int, err error) error {
	cause := e.CheckStart(h)
	switch {
	case cause == nil:
		return fmt.Errorf("the program failed: %w", err)
	case code == exitCannotRun || code == exitNotFound:
		return startError(cause)
	}
	return fmt.Errorf("the program failed: %w: %w", err, cause)
}

// startError returns the error for a program that did not start. The system limits the size of an environment, so a
// request with very long headers fails only that delivery. Any other cause counts as an unreachable program.
func startError(err error) error {
	if errors.Is(err, syscall.E2BIG) {
		return fmt.Errorf("the variables and headers are too long for the environment of a program: %w", err)
	}
	return fmt.Errorf("%w: %w", pull.ErrUnreachable, err)
}

// programAnswer returns the response with a program's output. It leaves out a body over 1 MiB.
func programAnswer(status int, output []byte) webhook.Response {
	if len(output) == 0 || len(output) > maxAnswerBytes {
		return webhook.Response{Status: status}
	}
	return webhook.Response{Status: status, Headers: [][2]string{{"Content-Type", mediaType(output)}}, Body: output}
}

// limitedWriter passes on the first bytes, and discards the rest so that the program can go on.
type limitedWriter struct {
	to   io.Writer
	left int64
}

func (w *limitedWriter) Write(p []byte) (int, error) {
	n := min(int64(len(p)), w.left)
	w.left -= n
	_, _ = w.to.Write(p[:n]) // a log that fails must not end the program
	return len(p), nil
}

// mediaType returns the type of a program's output. It is never HTML, in which echoed input could run as a script.
func mediaType(output []byte) string {
	switch text := bytes.TrimSpace(output); {
	case bytes.HasPrefix(text, []byte("<?xml")):
		return "text/xml"
	case bytes.HasPrefix(text, []byte("{")) && json.Valid(text), bytes.HasPrefix(text, []byte("[")) && json.Valid(text):
		return "application/json"
	default:
		return "text/plain; charset=utf-8"
	}
}
