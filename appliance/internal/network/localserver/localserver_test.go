package localserver_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/internal/tests/pipetest"
	"github.com/holdmail/holdmail/storage/durable"
)

func TestASilentClientLosesItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clients := pipetest.Listen()
		var g sync.WaitGroup
		t.Cleanup(g.Wait)
		g.Go(func() { localserver.Serve(t.Context(), clients, http.NotFoundHandler(), slog.New(slog.DiscardHandler)) })
		if got := pipetest.OpenFor(clients.Send(t, "GET / HTTP/1.1\r\nHost: rel")); got != 5*time.Second {
			t.Errorf("the connection stays open for %v, want 5s", got)
		}
	})
}

func TestAStopWaitsOneSecondForARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		clients := pipetest.Listen()
		endless := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-t.Context().Done() })
		var g sync.WaitGroup
		g.Go(func() { localserver.Serve(ctx, clients, endless, slog.New(slog.DiscardHandler)) })
		conn := clients.Send(t, "GET / HTTP/1.1\r\nHost: relay\r\n\r\n")
		synctest.Wait()
		start := time.Now()
		stop()
		g.Wait()
		pipetest.OpenFor(conn)
		if took := time.Since(start); took != time.Second {
			t.Errorf("the stop took %v, want 1s", took)
		}
	})
}

func TestTheOwnerGetsAnswersAndReasons(t *testing.T) {
	folder, err := os.MkdirTemp("", "") // a short path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(folder) })
	socket := filepath.Join(folder, "s")
	if _, err := localserver.Ask(t.Context(), "the relay", socket, "GET", "/", nil); !errors.Is(err, localserver.ErrNotRunning) {
		t.Errorf("without a socket: %v, want %v", err, localserver.ErrNotRunning)
	}
	l, err := localserver.ListenUnix(socket, "")
	if err != nil {
		t.Fatal(err)
	}
	calls := http.NewServeMux()
	calls.HandleFunc("/fine", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "the answer") })
	calls.HandleFunc("/busy", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "a backup runs", http.StatusServiceUnavailable)
	})
	var g sync.WaitGroup
	t.Cleanup(g.Wait)
	g.Go(func() { localserver.Serve(t.Context(), l, calls, slog.New(slog.DiscardHandler)) })

	if stat, err := os.Stat(socket); err != nil || durable.Perm(stat) != 0o600 {
		t.Errorf("the socket is %v, %v; want the mode 0600", stat, err)
	}
	for path, want := range map[string]string{"/fine": "the answer", "/busy": "error: a backup runs", "/other": "answered 404"} {
		if got := textOf(localserver.Ask(t.Context(), "the relay", socket, "GET", path, nil)); !strings.HasSuffix(got, want) {
			t.Errorf("%s gives %q, want %q", path, got, want)
		}
	}
}

func TestNothingRunsAtAPathThatIsTooLongForASocket(t *testing.T) {
	socket := filepath.Join(t.TempDir(), strings.Repeat("s", 110))
	if _, err := localserver.Ask(t.Context(), "pull", socket, "GET", "/", nil); !errors.Is(err, localserver.ErrNotRunning) {
		t.Errorf("got %v, want %v", err, localserver.ErrNotRunning)
	}
}

func textOf(answer io.ReadCloser, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	defer answer.Close()
	text, _ := io.ReadAll(answer) // a part is a wrong text too
	return string(text)
}
