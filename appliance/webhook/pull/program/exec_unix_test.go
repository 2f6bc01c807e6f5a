//go:build unix

package program_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/eventfilter"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/program"
)

// newExec returns an Exec that runs a shell script, and what the script writes to its standard error.
func newExec(t testing.TB, script string, timeout time.Duration) (*program.Exec, *bytes.Buffer) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "program")
	syscall.ForkLock.RLock() // a child of a parallel test would inherit the open file: "text file busy"
	err := os.WriteFile(path, []byte("#!/bin/sh\n"+script), 0o700)
	syscall.ForkLock.RUnlock()
	if err != nil {
		t.Fatal(err)
	}
	log := &bytes.Buffer{}
	e, err := program.NewExec(path, timeout, log)
	if err != nil {
		t.Fatal(err)
	}
	return e, log
}

func TestExecPassesTheRequest(t *testing.T) {
	t.Setenv("HOLDMAIL_PULL_TO", "http://inherited")
	t.Setenv("NOTIFY_SOCKET", "/run/inherited")
	e, _ := newExec(t, `export LC_ALL=C; cat; echo; env | grep -a -e '^HOLDMAIL_' -e '^NOTIFY_' -e '^LD_' | sort; echo "arguments: $#"`, time.Minute)
	answer, err := e.Deliver(t.Context(), newDelivery(func(d *pull.Delivery) {
		d.Waited, d.Repeat, d.Path, d.Superseded = true, true, "/orders/7", 2
		d.Request.Body = []byte("$(reboot) \x00\xff")
		d.Request.Headers = [][2]string{
			{"X-Hub-Signature-256", "sha256=1"}, {"X-Twice", "1"}, {"X-Twice", "2"}, {"X-Name", "Ren\xe9; `reboot`"},
			{"Ld-Preload", "/tmp/evil.so"}, {"Proxy", "http://evil.example"}, {"Holdmail-Delivery-Id", "forged"}, {"Pull_To", "b"}, {"Pull-To", "a"},
			{"Holdmail_Hook", "forged"}, {"Holdmail-Superseded", "9"},
		}
	}))
	want := "$(reboot) \x00\xff\n" + `HOLDMAIL_DELIVERY_ID=d1
HOLDMAIL_HEADER_LD_PRELOAD=/tmp/evil.so
HOLDMAIL_HEADER_PULL_TO=a, b
HOLDMAIL_HEADER_X_HUB_SIGNATURE_256=sha256=1
HOLDMAIL_HEADER_X_NAME=Ren` + "\xe9" + "; `reboot`" + `
HOLDMAIL_HEADER_X_TWICE=1, 2
HOLDMAIL_HOOK=app
HOLDMAIL_METHOD=POST
HOLDMAIL_ORIGINAL_URL=https://relay.example/hooks/secret-id?a=%2f+b;c
HOLDMAIL_PATH=/orders/7
HOLDMAIL_QUERY=a=%2f+b;c
HOLDMAIL_RECEIVED_AT=2025-10-09T08:53:20.123Z
HOLDMAIL_REPEAT=true
HOLDMAIL_SUPERSEDED=2
arguments: 0
`
	if err != nil || answer.Status != 200 || string(answer.Body) != want {
		t.Errorf("answered %d, %v:\n%q\nwant\n%q", answer.Status, err, answer.Body, want)
	}
}

func TestExitCodesAreAnswers(t *testing.T) {
	for _, tt := range []struct {
		name, script string
		status       int // 0 for an error
		body, kind   string
	}{
		{"success", "exit 0", 200, "", ""},
		{"text", "echo hello", 200, "hello\n", "text/plain; charset=utf-8"},
		{"JSON", `echo '{"a":1}'`, 200, "{\"a\":1}\n", "application/json"},
		{"XML", `echo '<?xml version="1.0"?><Response/>'`, 200, "<?xml version=\"1.0\"?><Response/>\n", "text/xml"},
		{"a script of the sender", `echo '<script>'`, 200, "<script>\n", "text/plain; charset=utf-8"},
		{"a body that is too long", "head -c 1048577 /dev/zero; exit 0", 200, "", ""},
		{"a refusal", "echo no; exit 65", 400, "no\n", "text/plain; charset=utf-8"},
		{"not now", "echo busy; exit 75", 503, "", ""},
		{"a failure", "echo secret; exit 1", 0, "", ""},
		{"a signal", "kill -9 $$", 0, "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			e, _ := newExec(t, tt.script, time.Minute)
			got, err := e.Deliver(t.Context(), newDelivery(func(*pull.Delivery) {}))
			kind := ""
			for _, header := range got.Headers {
				kind += header[1]
			}
			if got.Status != tt.status || string(got.Body) != tt.body || kind != tt.kind || (err == nil) != (tt.status > 0) {
				t.Errorf("answered %d %s %q, %v; want %d %s %q", got.Status, kind, got.Body, err, tt.status, tt.kind, tt.body)
			}
			if errors.Is(err, pull.ErrUnreachable) {
				t.Errorf("%v: want no ErrUnreachable, since the program ran", err)
			}
		})
	}
}

// A program need not read its input, and may write more errors than anybody wants to read.
func TestExecLimitsWhatAProgramWrites(t *testing.T) {
	e, log := newExec(t, "head -c 10000000 /dev/zero >&2", time.Minute)
	got, err := e.Deliver(t.Context(), newDelivery(func(d *pull.Delivery) { d.Request.Body = make([]byte, 1<<20) }))
	if err != nil || got.Status != 200 || log.Len() != 64<<10 {
		t.Errorf("answered %d, %v, with %d bytes of errors; want 200 and 65536", got.Status, err, log.Len())
	}
}

func TestTheDeliveryGetsAllOfTheStandardError(t *testing.T) {
	for _, end := range []string{"exit 0", "exit 1", "exit 65", "exit 75", "kill -9 $$"} {
		e, _ := newExec(t, "head -c 100000 /dev/zero >&2; echo why >&2; "+end, time.Minute)
		var stderr bytes.Buffer
		_, _ = e.Deliver(t.Context(), newDelivery(func(d *pull.Delivery) { d.Stderr = &stderr }))
		if stderr.Len() != 100004 || !strings.HasSuffix(stderr.String(), "why\n") {
			t.Errorf("%s: it has %d bytes, want 100004 with the last words", end, stderr.Len())
		}
	}
}

func TestAHookGivesItsScriptMoreTime(t *testing.T) {
	e, _ := newExec(t, "sleep 0.1", time.Millisecond)
	if got, err := e.Deliver(t.Context(), newDelivery(func(d *pull.Delivery) { d.Hook.Timeout = time.Hour })); err != nil || got.Status != 200 {
		t.Errorf("answered %d, %v; want 200", got.Status, err)
	}
}

func TestTheEndOfAScriptByItsTimeoutNamesTheOption(t *testing.T) {
	t.Parallel()
	const words = "the program did not end within %v; to allow more, run holdmail hook set app --timeout 10m"
	for _, code := range []string{"1", "0"} {
		e, _ := newExec(t, "trap 'echo interrupted >&2; exit "+code+"' TERM; sleep 600 & wait", time.Hour)
		var stderr bytes.Buffer
		var err error
		timeout := 50 * time.Millisecond
		for !strings.Contains(stderr.String(), "interrupted") && timeout < time.Minute { // a busy computer needs longer to set the trap
			timeout *= 2
			_, err = e.Deliver(t.Context(), newDelivery(func(d *pull.Delivery) { d.Hook.Timeout, d.Stderr = timeout, &stderr }))
		}
		if got := fmt.Sprint(&stderr, err); (err == nil) != (code == "0") || !strings.Contains(got, "interrupted\n") || !strings.Contains(got, fmt.Sprintf(words, timeout)) {
			t.Errorf("exit code %s: got %q", code, got)
		}
	}
}

// stopper ends a context at the first words of a program.
type stopper context.CancelFunc

func (stop stopper) Write(p []byte) (int, error) {
	stop()
	return len(p), nil
}

func TestAStopIsNoTimeout(t *testing.T) {
	e, _ := newExec(t, "echo running >&2; exec sleep 600", time.Hour)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	if _, err := e.Deliver(ctx, newDelivery(func(d *pull.Delivery) { d.Stderr = stopper(stop) })); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the error of the context", err)
	}
}

// When the time is over, the processes that the program has started end too.
func TestExecEndsTheWholeProgram(t *testing.T) {
	t.Parallel()
	held := filepath.Join(t.TempDir(), "held")
	e, _ := newExec(t, "mkfifo "+held+"; sleep 600 <>"+held+" & sleep 600", time.Second)
	began := time.Now()
	_, err := e.Deliver(t.Context(), newDelivery(func(*pull.Delivery) {}))
	if err == nil || !strings.HasPrefix(err.Error(), "the program did not end within 1s") || time.Since(began) > time.Minute {
		t.Errorf("%v after %v, want a timeout after a second", err, time.Since(began))
	}
	// Without a process that reads it, the pipe cannot be opened for writing.
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
		f, err := os.OpenFile(held, os.O_WRONLY|syscall.O_NONBLOCK, 0)
		if err != nil {
			break
		}
		f.Close()
		if time.Now().After(deadline) {
			t.Fatal("a process of the program is still running")
		}
	}
}

func TestProgramThatCannotStartIsUnreachable(t *testing.T) {
	e, _ := newExec(t, "", time.Minute)
	if err := os.Remove(e.String()); err != nil {
		t.Fatal(err)
	}
	if _, err := e.Deliver(t.Context(), newDelivery(func(*pull.Delivery) {})); !errors.Is(err, pull.ErrUnreachable) {
		t.Errorf("the program was deleted: %v, want ErrUnreachable", err)
	}
}

// Linux refuses a variable above 128 KiB, and macOS an environment above 1 MiB. Such a request
// fails alone: it must neither be lost nor stop those behind it.
func TestHeadersThatAreTooLongAreAFailure(t *testing.T) {
	e, _ := newExec(t, "", time.Minute)
	_, err := e.Deliver(t.Context(), newDelivery(func(d *pull.Delivery) {
		d.Request.Headers = [][2]string{{"X-Long", strings.Repeat("x", 2<<20)}}
	}))
	if err == nil || errors.Is(err, pull.ErrUnreachable) || !strings.Contains(err.Error(), "headers are too long") {
		t.Errorf("%v, want an error that says why", err)
	}
}

// lines is a log that a test can wait for.
type lines chan string

func (l lines) Write(p []byte) (int, error) {
	if len(p) > 0 {
		l <- string(p)
	}
	return len(p), nil
}

// jobScript returns a script that starts a job and answers. The job waits for release, prints more than a pipe holds, and
// then says "built" on its standard error and in the file done.
func jobScript(t *testing.T) (path, done string, release func()) {
	dir := t.TempDir()
	path, done = filepath.Join(dir, "program"), filepath.Join(dir, "done")
	script := "#!/bin/sh\ncd " + dir + `
sh -ec 'trap "" HUP; while [ ! -e go ]; do sleep 0.05; done; head -c 200000 /dev/zero; echo built >&2; touch done' &
echo started`
	if err := os.WriteFile(path, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return path, done, func() {
		if err := os.WriteFile(filepath.Join(dir, "go"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func awaitFile(t *testing.T, path string) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		if _, err := os.Stat(path); err == nil {
			return
		} else if time.Now().After(deadline) {
			t.Fatalf("the job has not ended: %v", err)
		}
	}
}

func startJob(t *testing.T, path string, log lines) {
	t.Helper()
	e, err := program.NewExec(path, time.Minute, log)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := e.Deliver(t.Context(), newDelivery(func(*pull.Delivery) {})); err != nil || string(got.Body) != "started\n" {
		t.Fatalf("answered %q, %v", got.Body, err)
	}
}

func TestAJobInTheBackgroundRunsToItsEnd(t *testing.T) {
	path, done, release := jobScript(t)
	log := make(lines, 9)
	startJob(t, path, log)
	release()
	awaitFile(t, done)
	if got := <-log; got != "built\n" {
		t.Errorf("the log has %q", got)
	}
}

func TestAJobOutlivesTheProcessThatStartedIt(t *testing.T) {
	if path := os.Getenv("TEST_JOB"); path != "" {
		startJob(t, path, make(lines, 9))
		return
	}
	path, done, release := jobScript(t)
	starter := exec.Command(os.Args[0], "-test.run", t.Name())
	starter.Env = append(os.Environ(), "TEST_JOB="+path)
	if out, err := starter.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	release()
	awaitFile(t, done)
}

// The build ignores SIGTERM, and holds a named pipe open for as long as it lives.
func TestAProgramEndsWhenItsStarterIsKilled(t *testing.T) {
	if path := os.Getenv("TEST_JOB"); path != "" {
		startJob(t, path, make(lines, 9))
		return
	}
	alive := filepath.Join(t.TempDir(), "alive")
	if err := syscall.Mkfifo(alive, 0o600); err != nil {
		t.Fatal(err)
	}
	e, _ := newExec(t, "trap '' TERM; cat >/dev/null; (sleep 30; echo deployed) >"+alive, time.Minute)
	starter := exec.Command(os.Args[0], "-test.run", t.Name())
	starter.Env = append(os.Environ(), "TEST_JOB="+e.String())
	if err := starter.Start(); err != nil {
		t.Fatal(err)
	}
	build, err := os.Open(alive)
	if err := errors.Join(err, starter.Process.Kill()); err != nil {
		t.Fatal(err)
	}
	defer build.Close()
	_ = starter.Wait() // it was killed
	if got, err := io.ReadAll(build); err != nil || len(got) > 0 {
		t.Errorf("the build went on, and printed %q, %v", got, err)
	}
}

func TestAScriptThatCannotStartIsUnreachableForItsCause(t *testing.T) {
	for script, want := range map[string]string{
		"#!/bin/sh\r\n": "CRLF", "true\n": "does not begin with #!", "#!/usr/bin/env no-such-shell\n": `no "no-such-shell"`,
	} {
		path := filepath.Join(t.TempDir(), "script")
		if err := os.WriteFile(path, []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
		e, err := program.NewExec(path, time.Minute, &bytes.Buffer{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := e.Deliver(t.Context(), newDelivery(func(*pull.Delivery) {})); !errors.Is(err, pull.ErrUnreachable) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want ErrUnreachable with %q", script, err, want)
		}
	}
}

func TestAScriptWaitsForItsFolder(t *testing.T) {
	e, _ := newExec(t, "pwd", time.Minute)
	d := newDelivery(func(d *pull.Delivery) { d.Hook.Dir = filepath.Join(t.TempDir(), "my app") })
	if _, err := e.Deliver(t.Context(), d); !errors.Is(err, pull.ErrUnreachable) || !strings.Contains(err.Error(), "my app is missing") || e.CheckStart(d.Hook) == nil {
		t.Errorf("got %v, want the missing folder", err)
	}
	if err := os.Symlink(t.TempDir(), d.Hook.Dir); err != nil {
		t.Fatal(err)
	}
	if answer, err := e.Deliver(t.Context(), d); err != nil || string(answer.Body) != d.Hook.Dir+"\n" {
		t.Errorf("it ran in %q, %v; want %s", answer.Body, err, d.Hook.Dir)
	}
}

func TestAScriptGetsTheVariablesOfItsHook(t *testing.T) {
	t.Setenv("TAG", "inherited")
	e, _ := newExec(t, `printf %s "$TAG|$A"`, time.Minute)
	for body, want := range map[string]string{
		`{"ref":"v2$(id)"}`: "v2$(id)|a / b;c", "text": "|a / b;c", `{"ref":"x","type":"url_verification"}`: "|a ", `{"ref":"\u0000"}`: "",
	} {
		answer, err := e.Deliver(t.Context(), newDelivery(func(d *pull.Delivery) {
			d.Hook.Env, d.Request.Body = []string{"TAG={ref}", "A=a {?a}"}, []byte(body)
		}))
		if string(answer.Body) != want || errors.Is(err, eventfilter.ErrVariable) != (want == "") || errors.Is(err, pull.ErrUnreachable) {
			t.Errorf("%s: got %q, %v; want %q", body, answer.Body, err, want)
		}
	}
}

func TestAnInterpreterIsFoundInThePathOfTheHook(t *testing.T) {
	e, _ := newExec(t, "", time.Minute)
	folder := t.TempDir()
	if err := errors.Join(os.WriteFile(e.String(), []byte("#!/usr/bin/env own-sh\n"), 0o700), os.Symlink("/bin/sh", folder+"/own-sh")); err != nil {
		t.Fatal(err)
	}
	if with, without := e.CheckStart(pull.Hook{Env: []string{"PATH=" + folder}}), e.CheckStart(pull.Hook{}); with != nil || without == nil {
		t.Errorf("with the PATH: %v; without it: %v", with, without)
	}
}

func TestAScriptWithoutATimeoutHasTheDefault(t *testing.T) {
	e, _ := newExec(t, "sleep 0.1; echo done", 0)
	if answer, err := e.Deliver(t.Context(), pull.Delivery{}); err != nil || string(answer.Body) != "done\n" {
		t.Errorf("got %q, %v; want done", answer.Body, err)
	}
}
