package control_test

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/status"
)

// options returns options for a socket in a folder that does not exist.
func options(t testing.TB) control.Options {
	t.Helper()
	return control.Options{
		Socket: filepath.Join(t.TempDir(), "run", "s"),
		Status: func(context.Context) status.Snapshot { return status.Snapshot{Version: "v1"} },
		Log:    slog.New(slog.DiscardHandler),
	}
}

// serve serves until the test or stop ends it.
func serve(t testing.TB, o control.Options) (stop func()) {
	t.Helper()
	s, err := control.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan struct{})
	go func() { s.Serve(ctx); close(served) }()
	stop = func() { cancel(); <-served }
	t.Cleanup(stop)
	return stop
}

func TestTheOperatorGetsTheStatus(t *testing.T) {
	o := options(t)
	stop := serve(t, o)
	for range 2 {
		if got, err := control.Status(t.Context(), o.Socket); err != nil || got.Version != "v1" {
			t.Errorf("Status = %+v, %v; want that of the relay", got, err)
		}
	}
	stop()
	if _, err := control.Status(t.Context(), o.Socket); !errors.Is(err, control.ErrNotRunning) {
		t.Errorf("Status after the stop = %v, want %v", err, control.ErrNotRunning)
	}
	if _, err := os.Lstat(o.Socket); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the socket is there after the stop: %v", err)
	}
}

func TestOnlyTheOwnerCanOpenTheSocketUnlessThereIsAGroup(t *testing.T) {
	for group, want := range map[string]fs.FileMode{"": 0o600, strconv.Itoa(os.Getegid()): 0o660} {
		o := options(t)
		o.Group = group
		serve(t, o)
		info, err := os.Lstat(o.Socket)
		if err != nil {
			t.Fatal(err)
		}
		if info.Mode() != fs.ModeSocket|want {
			t.Errorf("group %q: mode %v, want %v", group, info.Mode(), want)
		}
	}
}

func TestOpenReplacesOnlyTheSocketOfADeadRelay(t *testing.T) {
	for _, tt := range []struct {
		name    string
		prepare func(t testing.TB, o control.Options)
		want    string // in the error; "" for no error
	}{
		{"a killed relay", func(t testing.TB, o control.Options) {
			l, err := net.ListenUnix("unix", &net.UnixAddr{Name: o.Socket})
			if err != nil {
				t.Fatal(err)
			}
			l.SetUnlinkOnClose(false)
			l.Close()
		}, ""},
		{"a running relay", func(t testing.TB, o control.Options) { serve(t, o) }, "another process listens on it"},
		{"a link", func(t testing.TB, o control.Options) {
			if err := os.Symlink("/etc/passwd", o.Socket); err != nil {
				t.Fatal(err)
			}
		}, "not a socket"},
		{"a link instead of the folder", func(t testing.TB, o control.Options) {
			folder := filepath.Dir(o.Socket)
			if err := errors.Join(os.Remove(folder), os.Symlink("nowhere", folder)); err != nil {
				t.Fatal(err)
			}
		}, "exists"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := options(t)
			if err := os.Mkdir(filepath.Dir(o.Socket), 0o700); err != nil {
				t.Fatal(err)
			}
			tt.prepare(t, o)
			s, err := control.Open(o)
			if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("Open = %v, want %q", err, tt.want)
			}
			if err := s.Close(); err != nil {
				t.Errorf("Close = %v", err)
			}
		})
	}
}

func TestAStopDoesNotWaitForClients(t *testing.T) {
	o := options(t)
	running := make(chan bool, 1)
	o.Status = func(ctx context.Context) status.Snapshot {
		running <- true
		<-ctx.Done()
		return status.Snapshot{}
	}
	stop := serve(t, o)
	silent, err := net.Dial("unix", o.Socket)
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	var g sync.WaitGroup
	for range 3 {
		g.Go(func() { _, _ = control.Status(t.Context(), o.Socket) }) // what it returns depends on who is first
	}
	<-running
	stop()
	g.Wait()
}

func TestSilentClientsDoNotShutOutOthers(t *testing.T) {
	t.Parallel() // waits until the relay hangs up
	o := options(t)
	serve(t, o)
	for range 20 {
		silent, err := net.Dial("unix", o.Socket)
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
	}
	if got, err := control.Status(t.Context(), o.Socket); err != nil || got.Version != "v1" {
		t.Errorf("Status = %+v, %v; want that of the relay", got, err)
	}
}

func TestAPanicDoesNotBlockTheNextClient(t *testing.T) {
	o := options(t)
	var calls atomic.Int32
	o.Status = func(context.Context) status.Snapshot {
		if calls.Add(1) == 1 {
			panic("a bug")
		}
		return status.Snapshot{Version: "v1"}
	}
	serve(t, o)
	if _, err := control.Status(t.Context(), o.Socket); err == nil {
		t.Error("Status = nil after a panic, want an error")
	}
	if got, err := control.Status(t.Context(), o.Socket); err != nil || got.Version != "v1" {
		t.Errorf("Status = %+v, %v; want that of the relay", got, err)
	}
}

func TestAnotherProgramAtTheSocket(t *testing.T) {
	for name, answer := range map[string]string{
		"an error":        "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n",
		"no JSON":         "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi",
		"no HTTP":         "hello\r\n\r\n",
		"an endless text": "HTTP/1.1 200 OK\r\n\r\n{\"version\":\"" + strings.Repeat("x", 3<<20),
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "s")
			l, err := net.Listen("unix", path)
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			go func() {
				if conn, err := l.Accept(); err == nil {
					_, _ = conn.Read(make([]byte, 1<<10))
					_, _ = io.WriteString(conn, answer) // fails once the client has read enough
					conn.Close()
				}
			}()
			if got, err := control.Status(t.Context(), path); err == nil || errors.Is(err, control.ErrNotRunning) {
				t.Errorf("Status = %+v, %v; want an error that says what is wrong", got, err)
			}
		})
	}
}

func TestNoServerDoesNothing(t *testing.T) {
	var s *control.Server
	s.Serve(t.Context())
	if err := s.Close(); err != nil {
		t.Errorf("Close = %v, want nil", err)
	}
}
