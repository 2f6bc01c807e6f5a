package localserver

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestAClientWithoutThePasswordGetsNothing(t *testing.T) {
	l, err := ListenUnix(filepath.Join(t.TempDir(), "s"), "")
	if err != nil {
		t.Fatal(err)
	}
	var g sync.WaitGroup
	t.Cleanup(g.Wait)
	handler := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the request was served") })
	g.Go(func() { Serve(t.Context(), l, handler, slog.New(slog.DiscardHandler)) })
	if at := l.Addr().(*net.TCPAddr); !at.IP.IsLoopback() {
		t.Errorf("it listens on %v, want loopback", at)
	}
	for _, password := range []string{"", strings.Repeat("A", len(l.(listener).file.Client))} {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(conn, password+"GET / HTTP/1.1\r\nHost: socket\r\n\r\n")
		if answer, _ := io.ReadAll(conn); len(answer) > 0 {
			t.Errorf("the password %q gets %q", password, answer)
		}
		conn.Close()
	}
}

// leaveFile leaves the file that a killed listener would, and returns its path and a listener on its port.
func leaveFile(t *testing.T) (string, net.Listener) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	path := filepath.Join(t.TempDir(), "s")
	text, _ := json.Marshal(socketFile{uint16(l.Addr().(*net.TCPAddr).Port), "client", "server"})
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path, l
}

func TestAnotherProgramAtThePortGetsNoRequest(t *testing.T) {
	for _, answer := range []string{"HTTP/1.1 200 OK\r\n\r\n", "client", ""} {
		path, other := leaveFile(t)
		heard := make(chan []byte)
		go func() {
			conn, err := other.Accept()
			if err != nil {
				close(heard)
				return
			}
			defer conn.Close()
			io.WriteString(conn, answer)
			all, _ := io.ReadAll(conn)
			heard <- all
		}()
		if _, err := Ask(t.Context(), "pull", path, "POST", "/", strings.NewReader("question")); !errors.Is(err, ErrNotRunning) {
			t.Fatalf("after the answer %q: %v, want %v", answer, err, ErrNotRunning)
		}
		if got := <-heard; !strings.HasPrefix("client", string(got)) {
			t.Errorf("the other program has heard %q", got)
		}
	}
}

// The port of a process that is stuck accepts connections, and says no password.
func TestAListenerThatIsStuckStillCountsAsRunning(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s")
	l, err := ListenUnix(path, "")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	ctx, cancel := context.WithTimeout(t.Context(), requestTimeout+time.Second)
	defer cancel()
	if _, err := Ask(ctx, "pull", path, "GET", "/", nil); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Ask: %v, want it to wait for an answer as long as its context allows", err)
	}
	if !Listens(path) {
		t.Error("it does not count as listening")
	}
	if second, err := ListenUnix(path, ""); err == nil {
		second.Close()
		t.Error("a second listener has taken its file")
	}
}

func TestOnlyTheFileOfADeadListenerIsReplaced(t *testing.T) {
	path, dead := leaveFile(t)
	dead.Close()
	if _, err := Ask(t.Context(), "pull", path, "GET", "/", nil); !errors.Is(err, ErrNotRunning) || Listens(path) {
		t.Errorf("with a stale file: %v, want %v", err, ErrNotRunning)
	}
	l, err := ListenUnix(path, "")
	if err != nil {
		t.Fatal(err)
	}
	var g sync.WaitGroup
	g.Go(func() { Serve(t.Context(), l, http.NotFoundHandler(), slog.New(slog.DiscardHandler)) })
	t.Cleanup(func() {
		g.Wait()
		if _, err := os.Stat(path); err == nil {
			t.Error("the file exists after the end")
		}
	})
	if _, err := ListenUnix(path, ""); err == nil || !Listens(path) {
		t.Errorf("a second listener: %v, want an error, and the first to go on", err)
	}
	if err := os.WriteFile(path+"2", []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := ListenUnix(path+"2", ""); !errors.Is(err, errNoSocket) {
		t.Errorf("at another file: %v, want %v", err, errNoSocket)
	}
}
