package program_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/program"
)

// TestMain lets this binary play a program, in the role that TEST_ROLE names.
func TestMain(m *testing.M) {
	switch os.Getenv("TEST_ROLE") {
	case "":
		os.Exit(m.Run())
	case "report":
		_, _ = io.Copy(os.Stdout, os.Stdin)
		for _, variable := range slices.Sorted(slices.Values(os.Environ())) {
			if strings.HasPrefix(strings.ToUpper(variable), "HOLDMAIL_") {
				fmt.Print("\n", variable)
			}
		}
	case "starter":
		job := exec.Command(os.Args[0])
		job.Env, job.Stdin, job.Stdout, job.Stderr = append(os.Environ(), "TEST_ROLE=job"), os.Stdin, os.Stdout, os.Stderr
		fmt.Print("started", job.Start())
		if os.Getenv("TEST_WAITS") != "" {
			_ = job.Wait()
		}
	case "pull":
		os.Setenv("TEST_ROLE", "job")
		path, _ := os.Executable() // the test has started it by that path
		_, _ = deliver(context.Background(), path, func(*pull.Delivery) {})
	case "job": // goes on when the test has written a byte
		if conn, err := net.Dial("tcp", os.Getenv("TEST_ADDRESS")); err == nil {
			_, _ = conn.Read(make([]byte, 1))
			_, err := os.Stdout.Write(make([]byte, 200_000))
			fmt.Fprint(conn, "built", err)
		}
	}
}

// batchFile returns the path of a new batch file, in a folder whose name has all that cmd takes for something else.
func batchFile(t *testing.T, name string, lines ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "Ann Lée & (x) ^ %OS% !OS!,;=", name)
	if err := errors.Join(os.Mkdir(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(strings.Join(lines, "\r\n")+"\r\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	return path
}

func self(t *testing.T, role string) string {
	t.Helper()
	t.Setenv("TEST_ROLE", role)
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func deliver(ctx context.Context, path string, change func(*pull.Delivery)) (webhook.Response, error) {
	e, err := program.NewExec(path, time.Minute, io.Discard)
	if err != nil {
		return webhook.Response{}, err
	}
	return e.Deliver(ctx, newDelivery(change))
}

func unchanged(*pull.Delivery) {}

func withCommands(d *pull.Delivery) {
	d.Waited, d.Repeat, d.Path, d.Superseded = true, true, "/a&ver", 2
	d.Request.URL, d.Request.Body = "https://relay.example/hooks/id?x=1&ver", []byte("&ver\x00\xff")
	d.Request.Headers = [][2]string{{"Content-Type", "a&ver"}, {"x-plain", "ver"}, {"holdmail_hook", "ver"}}
}

func TestABinaryGetsTheRequest(t *testing.T) {
	t.Setenv("Holdmail_Pull_To", "http://inherited")
	got, err := deliver(t.Context(), self(t, "report"), withCommands)
	want := "&ver\x00\xff" + `
HOLDMAIL_DELIVERY_ID=d1
HOLDMAIL_HEADER_CONTENT_TYPE=a&ver
HOLDMAIL_HEADER_X_PLAIN=ver
HOLDMAIL_HOOK=app
HOLDMAIL_METHOD=POST
HOLDMAIL_ORIGINAL_URL=https://relay.example/hooks/id?x=1&ver
HOLDMAIL_PATH=/a&ver
HOLDMAIL_QUERY=x=1&ver
HOLDMAIL_RECEIVED_AT=2025-10-09T08:53:20.123Z
HOLDMAIL_REPEAT=true
HOLDMAIL_SUPERSEDED=2`
	if err != nil || string(got.Body) != want {
		t.Errorf("answered %q, %v; want %q", got.Body, err, want)
	}
}

func TestABatchFileGetsTheBodyAndNoOtherWordsOfTheSender(t *testing.T) {
	t.Setenv("holdmail_query", "inherited")
	path := batchFile(t, "on event.Bat", "set HOLDMAIL_BATCH_FILE=", "echo [%HOLDMAIL_QUERY%]", `"`+self(t, "report")+`"`)
	want := "[]\r\n&ver\x00\xff\nHOLDMAIL_HOOK=app\nHOLDMAIL_RECEIVED_AT=2025-10-09T08:53:20.123Z\nHOLDMAIL_REPEAT=true\nHOLDMAIL_SUPERSEDED=2"
	for _, spelt := range []string{path, path + ". ", strings.TrimSuffix(path, ".Bat")} {
		got, err := deliver(t.Context(), spelt, func(d *pull.Delivery) { withCommands(d); d.ID = "1&ver" })
		if err != nil || string(got.Body) != want {
			t.Errorf("%s answered %q, %v; want %q", spelt, got.Body, err, want)
		}
	}
}

func TestExitCodesOfABatchFileAreAnswers(t *testing.T) {
	for code, want := range map[string]int{"0": 200, "65": 400, "75": 503, "1": 0} {
		got, err := deliver(t.Context(), batchFile(t, "a.cmd", "exit /b "+code), unchanged)
		if got.Status != want || (err == nil) != (want > 0) || errors.Is(err, pull.ErrUnreachable) {
			t.Errorf("exit code %s: answered %d, %v; want %d", code, got.Status, err, want)
		}
	}
}

func TestABatchFileWithAMarkRuns(t *testing.T) {
	if got, err := deliver(t.Context(), batchFile(t, "a.bat", "\ufeff@echo off", "exit /b 0"), unchanged); err != nil || got.Status != 200 {
		t.Errorf("answered %d, %v; want 200", got.Status, err)
	}
	_, err := deliver(t.Context(), batchFile(t, "a.bat", "\ufeff@echo off", "exit /b 127"), unchanged)
	if err == nil || errors.Is(err, pull.ErrUnreachable) {
		t.Errorf("got %v, want a failed try", err)
	}
}

func TestAFileOfAnotherKindIsUnreachable(t *testing.T) {
	_, err := deliver(t.Context(), batchFile(t, "a.py", "exit /b 0"), unchanged)
	if !errors.Is(err, pull.ErrUnreachable) || !strings.Contains(err.Error(), "name a .ps1 or .bat file") {
		t.Errorf("got %v, want ErrUnreachable with advice", err)
	}
}

func TestAVariableThatIsTooLongIsAFailure(t *testing.T) {
	_, err := deliver(t.Context(), self(t, "report"), func(d *pull.Delivery) {
		d.Request.Headers = [][2]string{{"X-Long", strings.Repeat("x", 32<<10)}}
	})
	if err == nil || errors.Is(err, pull.ErrUnreachable) || !strings.Contains(err.Error(), "headers are too long") {
		t.Errorf("%v, want an error that says why", err)
	}
}

// awaitJob returns a channel that gets the connection of the job that a starter starts.
func awaitJob(t *testing.T) <-chan net.Conn {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	t.Setenv("TEST_ADDRESS", l.Addr().String())
	job := make(chan net.Conn, 1)
	go func() {
		if conn, err := l.Accept(); err == nil {
			job <- conn
		}
	}()
	return job
}

// release lets a job go on, and returns what it says then.
func release(job net.Conn) string {
	defer job.Close()
	_, _ = job.Write([]byte{0}) // it may have ended
	said, _ := io.ReadAll(job)
	return string(said)
}

func TestAJobLivesOnAndDoesNotHoldUpTheAnswer(t *testing.T) {
	job := awaitJob(t)
	got, err := deliver(t.Context(), self(t, "starter"), func(d *pull.Delivery) { d.Request.Body = make([]byte, 1<<20) })
	if err != nil || string(got.Body) != "started<nil>" {
		t.Fatalf("answered %q, %v", got.Body, err)
	}
	if said := release(<-job); said != "built<nil>" {
		t.Errorf("the job said %q", said)
	}
}

func TestAJobEndsWithAProgramThatIsStopped(t *testing.T) {
	t.Setenv("TEST_WAITS", "yes")
	jobs, path := awaitJob(t), batchFile(t, "a.bat", `"`+self(t, "starter")+`"`)
	ctx, stop := context.WithCancel(t.Context())
	failed := make(chan error)
	go func() {
		_, err := deliver(ctx, path, unchanged)
		failed <- err
	}()
	job := <-jobs
	stop()
	if err := <-failed; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the error of the context", err)
	}
	if said := release(job); said != "" {
		t.Errorf("the job still ran, and said %q", said)
	}
}

func TestAProgramEndsWhenItsStarterIsKilled(t *testing.T) {
	jobs, starter := awaitJob(t), exec.Command(self(t, "pull"))
	if err := starter.Start(); err != nil {
		t.Fatal(err)
	}
	job := <-jobs
	defer job.Close()
	if err := errors.Join(starter.Process.Kill(), job.SetReadDeadline(time.Now().Add(time.Minute))); err != nil {
		t.Fatal(err)
	}
	_ = starter.Wait() // it was killed
	if _, err := io.ReadAll(job); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the program still runs")
	}
}

func TestABatchFileGetsItsFolderAndOnlyFixedVariables(t *testing.T) {
	path, folder := batchFile(t, "a.cmd", "echo %STAGE%>out"), t.TempDir()
	for _, hook := range []pull.Hook{{Dir: folder, Env: []string{"STAGE={a}"}}, {Dir: folder, Env: []string{"STAGE={?a}"}}, {Dir: `\\localhost\share`}} {
		_, err := deliver(t.Context(), strings.TrimSuffix(path, ".cmd"), func(d *pull.Delivery) { d.Hook = hook })
		if !errors.Is(err, pull.ErrUnreachable) || !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("%s: got %v, want a refusal", hook.Line(), err)
		}
	}
	_, err := deliver(t.Context(), path, func(d *pull.Delivery) { d.Hook.Dir, d.Hook.Env = folder, []string{"STAGE={{live"} })
	if got, _ := os.ReadFile(filepath.Join(folder, "out")); err != nil || string(got) != "{live\r\n" {
		t.Errorf("it wrote %q, %v", got, err)
	}
}
